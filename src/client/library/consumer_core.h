// The consumer's side of the loop: fetches ahead of the program, keeps the membership in the group, commits, and asks
// brokers what the program wants to know.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/cluster/cluster.h"
#include "client/consumer/consumer.h"
#include "client/consumer/group_member.h"
#include "client/library/intake.h"
#include "client/library/settings.h"
#include "io/reactor.h"
#include "io/task.h"

namespace highwater::kafka {

class ConsumerCore {
 public:
  ConsumerCore(io::Reactor& reactor, const ConsumerSettings& settings, Intake& intake);
  ConsumerCore(const ConsumerCore&) = delete;
  ConsumerCore& operator=(const ConsumerCore&) = delete;

  // Begins the membership; partitions come through the intake.
  void join(std::vector<std::string> topics);
  // Ends it, and reads nothing any more.
  io::Task<Result<void>> leave();
  // Reads these, from where the group has come to; after leave().
  void read(Partitions partitions);
  void seek(const Partition& partition, Offset offset);
  // `earliest` or `latest`.
  io::Task<Result<void>> seek_to_end(Partition partition, std::int64_t which);
  // What the intake holds of a paused partition is fetched anew later.
  void pause(const Partitions& partitions);
  void resume(const Partitions& partitions);
  const Partitions& paused() const { return paused_; }
  io::Task<Result<void>> commit(Offsets offsets);
  io::Task<Result<Offsets>> committed(Partitions partitions);
  Membership membership() const;
  io::Task<Result<Offsets>> offsets_for(Partitions partitions, std::int64_t timestamp);
  io::Task<Result<std::int32_t>> count_partitions(std::string topic);
  // There is room in the intake, the program has heard of a change, or something else is worth a look.
  void ring();

 private:
  io::Task<void> fetch();
  io::Task<void> commit_now_and_then();
  io::Task<void> keep_membership();
  io::Task<void> carry_out(client::GroupChange change);
  // Reads them from where the group has come to, unless the program has sought another place meanwhile.
  io::Task<void> begin(Partitions partitions);
  // Until the program has heard of the change; false when it has not called poll() for too long.
  io::Task<bool> heard();
  io::Task<void> give_up_membership();
  io::Task<void> rung_or_after(Duration pause);
  io::Task<void> ring_after(Duration pause);
  void end(const Partition& partition);
  void look_at(const client::PollResult& result);
  bool was_polled();
  client::MemberIdentity committer() const;

  io::Reactor* reactor_;
  const ConsumerSettings* settings_;
  Intake* intake_;
  client::Cluster cluster_;
  client::Consumer consumer_;
  std::unique_ptr<client::GroupMember> member_;
  // A join may wait for minutes on the member's own connection.
  std::unique_ptr<client::GroupCoordinator> offsets_;
  Partitions told_;  // those that the program knows to be its own
  Partitions paused_;
  std::uint64_t polls_seen_ = 0;
  Instant polled_at_;
  std::vector<io::Promise<io::Done>> waiters_;
  std::unique_ptr<io::TaskGroup> membership_;
  io::TaskGroup tasks_;  // last: its frames use all of the above
};

}  // namespace highwater::kafka
