// A consumer's offsets: initial positions, commits, and lookups on behalf of the application.
#include <fmt/format.h>

#include <iterator>
#include <utility>

#include "client/consumer/consumer.h"

namespace highwater::client {
namespace {

// Without a member, an offset expires unless it is committed again (offsets.retention.minutes).
constexpr Duration recommit_interval = Duration::from_seconds(300);

std::unexpected<ConsumerError> no_group_error() {
  return std::unexpected(ConsumerError::usage("Committed offsets belong to a group: set group.id"));
}

ConsumerError offset_fetch_error(const ClientError& error, const std::string& group) {
  return ConsumerError::of(error, fmt::format("Fetching the committed offsets of group '{}'", group));
}

}  // namespace

ConsumerError outdated_offset_error(const GroupPartition& partition, Offset offset) {
  return ConsumerError::of(
      ClientError::of(api::ErrorCode::unknown_topic_id),
      fmt::format("Committing offset {} of {}, which was read from a topic that has since been deleted", offset,
                  to_text(partition)));
}

GroupPartitions Consumer::partitions_to_position() const {
  GroupPartitions partitions;
  for (const auto& [partition, state] : assigned_) {
    if (state.stage != Stage::unpositioned) continue;
    const TopicWatch& topic = topics_.at(partition.topic);
    const Uuid id = buffer_.delivered(partition).topic_id;
    const bool is_verified = topic.id().is_zero() || id == topic.id() || topic.is_replaced(id);
    if (topic.is_settled() && topic.has_partition(partition.index) && is_verified) partitions.insert(partition);
  }
  return partitions;
}

io::Task<void> Consumer::position_loop() {
  for (;;) {
    const GroupPartitions partitions = partitions_to_position();
    if (partitions.empty()) {
      if (transient_errors_.erase(Activity::positions) > 0) publish();
      co_await changed_.wait();
      continue;
    }
    TopicIds ids;
    for (const GroupPartition& partition : partitions) ids[partition.topic] = topics_.at(partition.topic).id();
    const std::uint64_t version = assignment_version_;
    ClientResult<CommittedOffsets> offsets;
    if (coordinator_ != nullptr) offsets = co_await coordinator_->committed_by_id(partitions, ids);
    // A partition that went and came back may have had another owner since the request.
    if (version != assignment_version_) continue;
    for (const GroupPartition& partition : partitions_to_position()) {
      if (!partitions.contains(partition) || ids.at(partition.topic) != topics_.at(partition.topic).id()) continue;
      const auto committed =
          offsets ? (*offsets)[partition] : ClientResult<CommittedOffset>(std::unexpected(offsets.error()));
      if (committed) {
        start_at(partition, *committed);
      } else {
        report_lookup_failure(partition, committed.error());
      }
    }
    publish();
    if (!partitions_to_position().empty()) co_await back_off();
  }
}

// After any error the partition is looked up again.
void Consumer::report_lookup_failure(const GroupPartition& partition, const ClientError& cause) {
  const ConsumerError error = offset_fetch_error(cause, coordinator_->group());
  transient_errors_[Activity::positions] = error;
  const ErrorAction action = classify(api::ApiKey::offset_fetch, cause);
  if (action == ErrorAction::refresh_metadata) request_topic_check();
  if (!is_retriable(action)) buffer_.push_error(partition, error);
}

io::Task<ConsumerResult<Offset>> Consumer::position(GroupPartition partition) {
  for (const Instant deadline = now() + options_.call_timeout;;) {
    if (const auto assigned = check_assigned({partition}); !assigned) co_return std::unexpected(assigned.error());
    if (const auto offset = buffer_.position(partition); !offset || *offset != no_offset) co_return offset;
    if (deciding_ && deciding_->partition == partition && deciding_->has_next()) co_return deciding_->next.offset;
    const Stage stage = assigned_.at(partition).stage;
    if (stage == Stage::announced || stage == Stage::deciding || stage == Stage::halted)
      co_return std::unexpected(
          ConsumerError{.kind = ConsumerError::Kind::no_offset, .text = to_text(partition) + " has no position"});
    if (now() >= deadline) break;
    co_await ready_.wait(deadline);
  }
  co_return std::unexpected(ConsumerError{
      .kind = ConsumerError::Kind::timed_out,
      .text = fmt::format("{} has no position after {} ms", to_text(partition), options_.call_timeout.ms())});
}

FetchPosition Consumer::commit_limit(const GroupPartition& partition) const {
  FetchPosition position = buffer_.delivered(partition);
  if (const auto released = released_.find(partition);
      position.offset == no_offset && released != released_.end() && !released->second.position.topic_id.is_zero())
    position = released->second.position;
  // The application may still hold offsets of the deleted topic, and those ahead of the position would skip records.
  const auto old_end = old_ends_.find(partition);
  if (old_end == old_ends_.end() || position.offset >= old_end->second) position.offset = INT64_MAX;
  return position;
}

io::Future<ConsumerResult<void>> Consumer::commit(OffsetsToCommit offsets) {
  if (commits_ == nullptr) return io::Future<ConsumerResult<void>>::ready(no_group_error());
  std::optional<ConsumerError> refusal;
  for (auto each = offsets.begin(); each != offsets.end();) {
    auto& [partition, offset] = *each;
    const FetchPosition limit =
        offset.topic_id.is_zero() ? commit_limit(partition) : FetchPosition{INT64_MAX, no_epoch, offset.topic_id};
    offset.topic_id = limit.topic_id;
    const bool is_outdated = offset.offset > limit.offset;
    if (is_outdated) refusal = outdated_offset_error(partition, offset.offset);
    each = is_outdated ? offsets.erase(each) : std::next(each);
  }
  for (auto& [partition, offset] : offsets) {
    const FetchPosition position = buffer_.delivered(partition);
    if (offset.leader_epoch == no_epoch && offset.offset == position.offset) offset.leader_epoch = position.epoch;
    // The next automatic commit would otherwise overwrite this one with an older offset.
    buffer_.mark_processed(partition, {offset.offset, offset.leader_epoch, offset.topic_id});
  }
  ready_.notify();
  return commits_->commit(std::move(offsets), now() + options_.call_timeout, CommitQueue::UnknownTopic::retry,
                          std::move(refusal));
}

io::Task<ConsumerResult<void>> Consumer::auto_commit() {
  if (commits_ == nullptr) co_return ConsumerResult<void>{};
  buffer_.mark_processed();
  if (member_ == nullptr) buffer_.forget_commits();
  OffsetsToCommit offsets = options_.auto_commit ? buffer_.uncommitted() : OffsetsToCommit();
  // Retrying for a deleted topic would hold up the whole group's rebalance.
  ConsumerResult<void> result =
      co_await commits_->commit(std::move(offsets), now() + options_.call_timeout, CommitQueue::UnknownTopic::skip);
  co_return result;
}

io::Task<void> Consumer::auto_commit_loop() {
  for (Instant recommit_at = now() + recommit_interval;;) {
    while (!buffer_.may_need_commit() && now() < recommit_at) co_await ready_.wait(recommit_at);
    co_await reactor_->sleep_until(now() + options_.auto_commit_interval);
    if (now() >= recommit_at) {
      recommit_at = now() + recommit_interval;
      if (member_ == nullptr) buffer_.forget_commits();
    }
    // One attempt, since the next interval has newer offsets.
    const ConsumerResult<void> result =
        co_await commits_->commit(buffer_.uncommitted(), now(), CommitQueue::UnknownTopic::skip);
    if (!result) {
      const api::ErrorCode code = result.error().cause.code;
      const bool is_denied = code == api::ErrorCode::group_authorization_failed ||
                             code == api::ErrorCode::topic_authorization_failed ||
                             code == api::ErrorCode::sasl_authentication_failed;
      report(Activity::commit, is_denied ? ErrorAction::fail : ErrorAction::retry, result.error());
    } else {
      transient_errors_.erase(Activity::commit);
    }
    publish();
  }
}

// The generation or epoch advances in the background. That must not fail the commit of a partition that stays ours.
bool Consumer::may_retry_commit(const GroupPartition& partition, const MemberIdentity& sent_as) const {
  if (member_ == nullptr || !buffer_.contains(partition)) return false;
  const MemberIdentity& current = member_->identity();
  if (current.member_id != sent_as.member_id || current.generation <= 0) return false;
  return is_stepping_ || current.generation != sent_as.generation;
}

bool Consumer::confirm_deletion(const GroupPartition& partition, const OffsetToCommit& offset) {
  const auto found = topics_.find(partition.topic);
  if (found == topics_.end() || offset.topic_id.is_zero()) return false;
  const TopicWatch& topic = found->second;
  if (topic.state() == TopicWatch::State::missing || topic.is_replaced(offset.topic_id)) return true;
  // The position at which a partition waits that the new topic lacks.
  if (topic.was_recreated() && offset.offset == 0 && !topic.has_partition(partition.index)) return true;
  request_topic_check();
  return false;
}

void Consumer::on_committed(const GroupPartition& partition, const OffsetToCommit& offset) {
  buffer_.mark_committed(partition, {.offset = offset.offset, .topic_id = offset.topic_id});
  if (transient_errors_.erase(Activity::commit) > 0) publish();
}

io::Task<ConsumerResult<PartitionOffsets>> Consumer::committed(GroupPartitions partitions) {
  if (coordinator_ == nullptr) co_return no_group_error();
  PartitionOffsets offsets;
  for (const Instant deadline = now() + options_.call_timeout; !partitions.empty();) {
    const auto response = co_await coordinator_->committed(MemberIdentity(), partitions);
    for (const GroupPartition& partition : std::exchange(partitions, {})) {
      const auto result =
          response ? response->at(partition) : ClientResult<CommittedOffset>(std::unexpected(response.error()));
      if (result && result->offset != no_offset) offsets[partition] = result->offset;
      if (result) continue;
      if (!is_retriable(classify(api::ApiKey::offset_fetch, result.error())) || now() >= deadline)
        co_return std::unexpected(offset_fetch_error(result.error(), coordinator_->group()));
      partitions.insert(partition);
    }
    if (!partitions.empty()) co_await back_off();
  }
  co_return offsets;
}

io::Task<ConsumerResult<PartitionOffsets>> Consumer::offsets_for(GroupPartitions partitions, std::int64_t timestamp) {
  PartitionOffsets offsets;
  for (const Instant deadline = now() + options_.call_timeout; !partitions.empty();) {
    const ClientResult<void> refreshed = co_await cluster_->refresh(topics_of(partitions));
    const ListedOffsets listed = co_await list_offsets(*cluster_, partitions, timestamp, options_.fetch.isolation);
    for (const auto& [partition, offset] : listed) {
      if (offset) {
        if (*offset != no_offset) offsets[partition] = *offset;
        partitions.erase(partition);
        continue;
      }
      const ClientError& error = refreshed ? offset.error() : refreshed.error();
      if (!is_retriable(classify(api::ApiKey::list_offsets, error)) || now() >= deadline)
        co_return std::unexpected(ConsumerError::of(error, "Looking up an offset in " + to_text(partition)));
    }
    if (!partitions.empty()) co_await back_off();
  }
  co_return offsets;
}

io::Task<ConsumerResult<std::int32_t>> Consumer::partition_count(std::string topic) {
  const std::string attempted = fmt::format("Looking for topic '{}'", topic);
  const std::vector<std::string> wanted(1, topic);
  const ClientResult<void> refreshed = co_await cluster_->refresh(wanted);
  if (!refreshed) co_return std::unexpected(ConsumerError::of(refreshed.error(), attempted));
  const TopicFacts* const facts = cluster_->topic(topic);
  const api::ErrorCode code = facts == nullptr ? api::ErrorCode::unknown_topic_or_partition : facts->error;
  if (code != api::ErrorCode::none) co_return std::unexpected(ConsumerError::of(ClientError::of(code), attempted));
  co_return static_cast<std::int32_t>(facts->partitions.size());
}

}  // namespace highwater::client
