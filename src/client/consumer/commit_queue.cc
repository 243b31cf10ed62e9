#include "client/consumer/commit_queue.h"

#include <fmt/format.h>

#include <utility>

namespace highwater::client {

CommitQueue::CommitQueue(GroupCoordinator& coordinator, Owner& owner, Duration backoff)
    : reactor_(&coordinator.cluster().reactor()),
      coordinator_(&coordinator),
      owner_(&owner),
      backoff_(backoff),
      sender_(reactor_->ready()) {}

io::Future<ConsumerResult<void>> CommitQueue::commit(OffsetsToCommit offsets, Instant deadline,
                                                     UnknownTopic unknown_topic, std::optional<ConsumerError> refusal) {
  auto [promise, future] = reactor_->make_future<ConsumerResult<void>>();
  if (pending_.size() >= pending_max && !offsets.empty()) {
    promise.complete(std::unexpected(ConsumerError::of(ClientError::of(link::LinkError::busy), "Committing offsets")));
  } else {
    pending_.push_back({.remaining = std::move(offsets),
                        .deadline = deadline,
                        .unknown_topic = unknown_topic,
                        .refusal = std::move(refusal),
                        .promise = std::move(promise)});
    if (sender_.size() == 0) sender_.spawn(run());
  }
  return std::move(future);
}

void CommitQueue::fail_pending(const ClientError& error) {
  for (Commit& commit : pending_) {
    if (!commit.remaining.empty()) commit.error = error;
    commit.remaining.clear();
  }
}

io::Task<void> CommitQueue::run() {
  for (complete_finished(); !pending_.empty(); complete_finished()) {
    const bool must_retry = co_await send();
    if (must_retry) co_await reactor_->sleep_until(reactor_->now() + backoff_);
  }
}

io::Task<bool> CommitQueue::send() {
  OffsetsToCommit merged;
  for (const Commit& commit : pending_)
    for (const auto& [partition, offset] : commit.remaining) merged[partition] = offset;
  const std::size_t included = pending_.size();
  const MemberIdentity identity = owner_->identity();
  const auto codes = co_await coordinator_->commit(identity, merged);
  bool must_retry = false;
  for (std::size_t index = 0; index < included; ++index) {
    Commit& commit = pending_[index];
    std::erase_if(commit.remaining, [&](const auto& entry) {
      const GroupPartition& partition = entry.first;
      const ClientError error = codes ? ClientError::of(codes->at(partition)) : codes.error();
      const ErrorAction action = classify(api::ApiKey::offset_commit, error);
      const bool is_unknown =
          error.is(api::ErrorCode::unknown_topic_or_partition) || error.is(api::ErrorCode::unknown_topic_id);
      // A deletion removes the topic's offsets, so the result is the same as if the commit had come first.
      if (action == ErrorAction::none || (is_unknown && owner_->confirm_deletion(partition, merged.at(partition)))) {
        owner_->on_committed(partition, merged.at(partition));
        return true;
      }
      if (commit.unknown_topic == UnknownTopic::skip && is_unknown) return true;
      const bool may_retry =
          is_retriable(action) || (action == ErrorAction::rejoin && owner_->may_retry_commit(partition, identity));
      if (may_retry && reactor_->now() < commit.deadline) return false;
      commit.error = error;
      return true;
    });
    must_retry = must_retry || !commit.remaining.empty();
  }
  co_return must_retry;
}

void CommitQueue::complete_finished() {
  for (; !pending_.empty() && pending_.front().remaining.empty(); pending_.pop_front()) {
    Commit& commit = pending_.front();
    ConsumerResult<void> result;
    if (commit.refusal) result = std::unexpected(*commit.refusal);
    if (commit.error)
      result = std::unexpected(
          ConsumerError::of(*commit.error, fmt::format("Committing offsets of group '{}'", coordinator_->group())));
    commit.promise.complete(std::move(result));
  }
}

}  // namespace highwater::client
