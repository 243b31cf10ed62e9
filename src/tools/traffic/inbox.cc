#include "tools/traffic/inbox.h"

#include <utility>

#include "link/call.h"
#include "protocol/messages/metadata_request.h"
#include "protocol/messages/metadata_response.h"

namespace highwater::tools {

Inbox::Inbox(Session& session, InboxOptions options)
    : session_(&session),
      options_(std::move(options)),
      consumer_(session.cluster(), options_.consumer),
      next_commit_(session.reactor().now() + options_.commit_interval) {}

// Without a group: everything that is there, and later what came since.
io::Task<void> Inbox::look_for_partitions() {
  client::Cluster& cluster = session_->cluster();
  const Instant now = cluster.reactor().now();
  if (now < next_look_) co_return;
  std::vector<std::string> topics;
  if (options_.topic) {
    topics.push_back(*options_.topic);
  } else {
    topics = co_await matching_topics();
  }
  const client::ClientResult<void> refreshed = co_await cluster.refresh(topics);
  if (!refreshed) session_->tell_trouble(no_node, refreshed.error().link);
  bool found = false;
  for (const std::string& name : topics) {
    const client::TopicFacts* facts = cluster.topic(name);
    if (facts == nullptr || facts->error != api::ErrorCode::none) continue;
    for (std::size_t index = 0; index < facts->partitions.size(); ++index) {
      const PartitionName partition{name, static_cast<std::int32_t>(index)};
      if (options_.partition && *options_.partition != partition.index) continue;
      found = true;
      if (assigned_.insert(partition).second) consumer_.assign(name, partition.index, options_.offset);
    }
  }
  // A topic that is not there may be on its way.
  next_look_ = now + (found ? options_.metadata_age_max : options_.consumer.backoff);
}

io::Task<std::vector<std::string>> Inbox::matching_topics() {
  std::vector<std::string> names;
  auto channel = co_await session_->cluster().any_channel();
  if (!channel) {
    session_->tell_trouble(no_node, channel.error().link);
    co_return names;
  }
  messages::MetadataRequest request;
  request.topics.reset();
  const link::CallOptions call_options;
  auto answer = co_await link::call<messages::MetadataResponse>(*channel, std::move(request), call_options);
  if (!answer) co_return names;
  for (const auto& topic : answer->value.topics)
    if (topic.name && !topic.is_internal && options_.filter->takes(topic.name->view()).value_or(false))
      names.push_back(topic.name->str());
  co_return names;
}

io::Task<void> Inbox::join() {
  if (member_ != nullptr) co_return;
  client::GroupOptions group = *options_.group;
  if (options_.topic) {
    group.topics.push_back(*options_.topic);
  } else {
    group.topics = co_await matching_topics();
  }
  member_ = client::make_group_member(session_->cluster(), std::move(group));
}

io::Task<void> Inbox::begin(client::GroupPartitions added) {
  if (added.empty()) co_return;
  const auto committed = co_await member_->committed(added);
  for (const client::GroupPartition& partition : added) {
    Offset offset = no_offset;
    if (committed)
      if (const auto found = committed->find(partition); found != committed->end() && found->second)
        offset = found->second->offset;
    consumer_.assign(partition.topic, partition.index, offset);
  }
}

io::Task<void> Inbox::keep_membership(client::GroupChange& change) {
  co_await join();
  if (session_->reactor().now() < member_->next_step()) co_return;
  change = co_await member_->step();
  if (change.trouble && change.trouble->origin == client::ClientError::Origin::link)
    session_->tell_trouble(no_node, change.trouble->link);
  for (const client::GroupPartition& partition : change.revoked) consumer_.unassign(partition.topic, partition.index);
  if (!change.revoked.empty() && options_.commits) co_await commit();
  for (const client::GroupPartitions& gone : {change.revoked, change.lost})
    for (const client::GroupPartition& partition : gone) {
      consumer_.unassign(partition.topic, partition.index);
      taken_.erase({partition.topic, partition.index});
      committed_.erase({partition.topic, partition.index});
    }
  co_await begin(change.added);
}

io::Task<Inbox::Polled> Inbox::poll() {
  Polled polled;
  if (options_.group) {
    co_await keep_membership(polled.change);
  } else {
    co_await look_for_partitions();
  }
  if (options_.group && options_.commits && session_->reactor().now() >= next_commit_) {
    next_commit_ = session_->reactor().now() + options_.commit_interval;
    co_await commit();
  }
  polled.result = co_await consumer_.poll();
  for (const client::PollResult::Trouble& trouble : polled.result.troubles)
    if (trouble.kind == client::PollResult::Trouble::Kind::link) session_->tell_trouble(no_node, trouble.link);
  co_return polled;
}

io::Task<client::ClientResult<Inbox::Committed>> Inbox::commit() {
  std::map<client::GroupPartition, client::OffsetToCommit> offsets;
  for (const auto& [partition, offset] : taken_) {
    const auto before = committed_.find(partition);
    if (before == committed_.end() || before->second != offset)
      offsets[{partition.topic, partition.index}] = {.offset = offset, .metadata = {}};
  }
  Committed codes;
  if (offsets.empty() || member_ == nullptr) co_return client::ClientResult<Committed>(std::move(codes));
  const auto committed = co_await member_->commit(offsets);
  if (!committed) co_return std::unexpected(committed.error());
  for (const auto& [partition, code] : *committed) {
    const PartitionName name{partition.topic, partition.index};
    codes[name] = code;
    if (code == api::ErrorCode::none) committed_[name] = offsets[partition].offset;
  }
  co_return client::ClientResult<Committed>(std::move(codes));
}

io::Task<bool> Inbox::close() {
  if (member_ == nullptr) co_return true;
  if (options_.commits) co_await commit();
  const client::ClientResult<void> left = co_await member_->leave();
  co_return left.has_value();
}

}  // namespace highwater::tools
