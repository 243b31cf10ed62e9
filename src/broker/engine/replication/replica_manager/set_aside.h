// Copies records to a file in the root of the log directory before a follower drops them, and removes such files when
// they expire. One per core; it writes one file at a time. Format and limits: docs/storage/set-aside.md.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "broker/engine/replication/partition/hosted_partitions.h"
#include "common/foundation/base/log.h"

namespace highwater::engine {

class SetAside {
 public:
  struct Options {
    Duration retention;                          // highwater.set.aside.retention.ms; 0: nothing is set aside
    std::vector<std::string> swept_directories;  // whose expired files this core removes
  };
  struct Counters {
    std::uint64_t truncations = 0;  // below the high watermark, with the records set aside
    std::uint64_t failures = 0;     // attempts for such truncations
  };
  // diverged: the leader lacks the records. deleted: they lie below its log start offset, which is usually no loss.
  // outdated: a compacted log is copied again, which is a loss only if the leader's log turns out to be damaged.
  // mirrored: a mirror continues the leader's log from before them.
  enum class Reason : std::uint8_t { diverged, deleted, outdated, mirrored };

  SetAside(io::Reactor& reactor, Logger logger, HostedPartitions& partitions, Options options);

  bool is_enabled() const { return options_.retention > Duration{}; }
  // Whether dropping the records from `from` on would drop committed ones of a follower.
  bool is_needed(const Partition& partition, Offset from) const;
  // True if the records from `from` to the log end may be dropped now, still in that epoch. False if the copy takes
  // longer than a fetcher should wait, or has failed: call again later.
  io::Task<bool> secure(TopicPartition id, Epoch leader_epoch, Offset from, Reason reason);

  const Counters& counters() const { return counters_; }

 private:
  struct Copy {
    enum class State : std::uint8_t { pending, done, failed };
    Offset from = 0;
    Offset end = 0;
    Epoch leader_epoch = no_epoch;  // the log does not change while this and its end stay
    Reason reason = Reason::diverged;
    State state = State::pending;
    Instant finished = {};
    bool is_optional = false;  // the records are dropped even if it fails
  };

  bool is_current(const TopicPartition& id, const Copy& copy) const;
  bool take_if_done(const TopicPartition& id, Offset from);
  io::Task<void> work();
  io::Task<void> run(HostedPartition& hosted, Copy& copy);
  io::Task<Result<std::uint64_t>> write_file(HostedPartition& hosted, Copy copy, std::string path);
  io::Task<Result<std::uint64_t>> write_batches(HostedPartition& hosted, Copy copy, io::File& file);
  io::Task<void> sweep();

  io::Reactor& reactor_;
  Logger logger_;
  HostedPartitions& partitions_;
  Options options_;
  Counters counters_;
  std::map<TopicPartition, Copy> copies_;  // a pending one is in queue_, and is not erased
  std::deque<TopicPartition> queue_;       // the first is being written
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
