// Sends offset commits in order and retries them. Commits that queue up behind a request are merged into the next one,
// so committing often costs one request per round trip, and a retry never overwrites a later commit.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>

#include "client/consumer/consumer_error.h"
#include "client/consumer/group_coordinator.h"

namespace highwater::client {

class CommitQueue {
 public:
  static constexpr std::size_t pending_max = 10'000;

  // A topic that the coordinator does not know is either very new or deleted.
  enum class UnknownTopic : std::uint8_t { retry, skip };

  class Owner {
   public:
    virtual MemberIdentity identity() const = 0;
    // Whether a commit that was rejected because of the generation or epoch in `sent_as` may be sent again.
    virtual bool may_retry_commit(const GroupPartition& partition, const MemberIdentity& sent_as) const = 0;
    // Called when the coordinator does not know the topic. Returns whether the offset's topic is known to be deleted.
    virtual bool confirm_deletion(const GroupPartition& partition, const OffsetToCommit& offset) = 0;
    // Also for an offset that was dropped with its topic.
    virtual void on_committed(const GroupPartition& partition, const OffsetToCommit& offset) = 0;

   protected:
    ~Owner() = default;
  };

  // The coordinator and the owner must outlive it.
  CommitQueue(GroupCoordinator& coordinator, Owner& owner, Duration backoff);

  // Futures complete in the order of the calls, so an empty commit waits for all earlier ones. No retry starts after
  // the deadline. With `refusal`, the commit ends with that error although its offsets are sent.
  io::Future<ConsumerResult<void>> commit(OffsetsToCommit offsets, Instant deadline, UnknownTopic unknown_topic,
                                          std::optional<ConsumerError> refusal = {});
  // Nothing that is queued now will be sent again.
  void fail_pending(const ClientError& error);

 private:
  struct Commit {
    OffsetsToCommit remaining;
    Instant deadline;
    UnknownTopic unknown_topic;
    std::optional<ClientError> error;
    std::optional<ConsumerError> refusal;
    io::Promise<ConsumerResult<void>> promise;
  };

  io::Task<void> run();
  // Returns whether something has to be retried.
  io::Task<bool> send();
  void complete_finished();

  io::Reactor* reactor_;
  GroupCoordinator* coordinator_;
  Owner* owner_;
  Duration backoff_;
  std::deque<Commit> pending_;
  io::TaskGroup sender_;  // last: its frame uses all of the above
};

}  // namespace highwater::client
