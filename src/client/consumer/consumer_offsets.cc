// A consumer's offsets: initial positions, commits, and lookups on behalf of the application.
#include <fmt/format.h>

#include <utility>

#include "client/consumer/consumer.h"

namespace highwater::client {
namespace {

std::unexpected<ConsumerError> no_group_error() {
  return std::unexpected(ConsumerError::usage("Committed offsets belong to a group: set group.id"));
}

ConsumerError offset_fetch_error(const ClientError& error, const std::string& group) {
  return ConsumerError::of(error, fmt::format("Fetching the committed offsets of group '{}'", group));
}

}  // namespace

io::Task<void> Consumer::position_loop() {
  for (;;) {
    while (unpositioned_.empty()) {
      transient_errors_.erase(Activity::positions);
      co_await changed_.wait();
    }
    const GroupPartitions partitions = unpositioned_;
    const std::uint64_t version = assignment_version_;
    ClientResult<CommittedOffsets> offsets;
    if (coordinator_ != nullptr) offsets = co_await coordinator_->committed(MemberIdentity(), partitions);
    // A partition that went and came back may have had another owner since the request.
    if (version != assignment_version_) continue;
    for (const GroupPartition& partition : partitions)
      if (unpositioned_.contains(partition))
        start_at(partition,
                 offsets ? (*offsets)[partition] : ClientResult<CommittedOffset>(std::unexpected(offsets.error())));
    publish();
    if (!unpositioned_.empty()) co_await back_off();
  }
}

// Only a definite "never committed" applies the reset policy. After any error the partition is looked up again.
void Consumer::start_at(const GroupPartition& partition, const ClientResult<CommittedOffset>& committed) {
  if (!committed) {
    const ConsumerError error = offset_fetch_error(committed.error(), coordinator_->group());
    transient_errors_[Activity::positions] = error;
    if (!is_retriable(classify(api::ApiKey::offset_fetch, committed.error()))) buffer_.push_error(partition, error);
  } else if (committed->offset != no_offset) {
    const FetchPosition position{committed->offset, committed->leader_epoch};
    buffer_.seek(partition, position);
    if (member_ != nullptr) buffer_.mark_committed(partition, position.offset);  // see on_committed()
    fetch_from(partition, position);
  } else if (options_.fetch.reset == FetchOptions::Reset::none) {
    buffer_.push_error(
        partition,
        {.kind = ConsumerError::Kind::no_offset,
         .text = to_text(partition) +
                 " has no committed offset, and auto.offset.reset=none: seek to where reading should begin"});
  } else {
    fetch_from(partition, {});
  }
}

io::Task<ConsumerResult<Offset>> Consumer::position(GroupPartition partition) {
  for (const Instant deadline = now() + options_.call_timeout;;) {
    if (const auto assigned = check_assigned({partition}); !assigned) co_return std::unexpected(assigned.error());
    if (const auto offset = buffer_.position(partition); !offset || *offset != no_offset) co_return offset;
    if (now() >= deadline) break;
    co_await ready_.wait(deadline);
  }
  co_return std::unexpected(ConsumerError{
      .kind = ConsumerError::Kind::timed_out,
      .text = fmt::format("{} has no position after {} ms", to_text(partition), options_.call_timeout.ms())});
}

io::Future<ConsumerResult<void>> Consumer::commit(OffsetsToCommit offsets) {
  if (commits_ == nullptr) return io::Future<ConsumerResult<void>>::ready(no_group_error());
  for (auto& [partition, offset] : offsets) {
    if (offset.leader_epoch == no_epoch) offset.leader_epoch = buffer_.epoch_at(partition, offset.offset);
    // The next automatic commit would otherwise overwrite this one with an older offset.
    buffer_.mark_processed(partition, {offset.offset, offset.leader_epoch});
  }
  return commits_->commit(std::move(offsets), now() + options_.call_timeout, CommitQueue::UnknownTopic::retry);
}

io::Task<ConsumerResult<void>> Consumer::auto_commit() {
  if (commits_ == nullptr) co_return ConsumerResult<void>{};
  buffer_.mark_processed();
  OffsetsToCommit offsets = options_.auto_commit ? buffer_.uncommitted() : OffsetsToCommit();
  // Retrying for a deleted topic would hold up the whole group's rebalance.
  ConsumerResult<void> result =
      co_await commits_->commit(std::move(offsets), now() + options_.call_timeout, CommitQueue::UnknownTopic::skip);
  co_return result;
}

io::Task<void> Consumer::auto_commit_loop() {
  for (;;) {
    co_await reactor_->sleep_until(now() + options_.auto_commit_interval);
    // One attempt, since the next interval has newer offsets.
    const ConsumerResult<void> result =
        co_await commits_->commit(buffer_.uncommitted(), now(), CommitQueue::UnknownTopic::skip);
    if (!result) transient_errors_[Activity::commit] = result.error();
  }
}

// The generation or epoch advances in the background. That must not fail the commit of a partition that stays ours.
bool Consumer::may_retry_commit(const GroupPartition& partition, const MemberIdentity& sent_as) const {
  if (member_ == nullptr || !buffer_.contains(partition)) return false;
  const MemberIdentity& current = member_->identity();
  if (current.member_id != sent_as.member_id || current.generation <= 0) return false;
  return is_stepping_ || current.generation != sent_as.generation;
}

void Consumer::on_committed(const GroupPartition& partition, Offset offset) {
  // Without a member, an offset expires unless it is committed again (offsets.retention.minutes).
  if (member_ != nullptr) buffer_.mark_committed(partition, offset);
  transient_errors_.erase(Activity::commit);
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
        co_return std::unexpected(ConsumerError::of(error, "Looking for an offset in " + to_text(partition)));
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
