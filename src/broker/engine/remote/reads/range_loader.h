// Serves fetches below the local start from ranges of checked batches, which it loads in the background and keeps for a
// few seconds. A fetch never waits here: it is parked like one at the end of the log, and woken when its range is
// loaded. While memory is plentiful, the range behind the one that was served is loaded at once.
//
//   next ── queued ── loading ─┬─ ready
//              └─── retrying ──┴─ failed
//
// Kafka: DelayedRemoteFetch, RemoteLogReader.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "broker/engine/remote/reads/failed_reads.h"
#include "broker/engine/remote/reads/fetch_quota.h"
#include "broker/engine/remote/reads/read_counters.h"
#include "broker/engine/remote/reads/remote_log.h"
#include "broker/engine/replication/partition/remote_reader.h"

namespace highwater::engine {

// Logs each distinct failure of a read once a minute.
class FaultLog {
 public:
  FaultLog(io::Reactor& reactor, Logger logger, const HostedPartitions& partitions)
      : reactor_(reactor), logger_(std::move(logger)), partitions_(partitions) {}
  void add(const TopicPartition& partition, const RemoteFault& fault);

 private:
  io::Reactor& reactor_;
  Logger logger_;
  const HostedPartitions& partitions_;
  std::set<std::string> logged_;
  Instant forget_at_;
};

class RangeLoader {
 public:
  struct Deps {
    io::Reactor& reactor;
    HostedPartitions& partitions;
    RemoteLog& log;
    FaultLog& faults;
    FailedReads& failed;
    RemoteFetchQuota& quota;
    RemoteReadCounters& counters;
  };
  // Of this core, except for the rate.
  struct Limits {
    std::size_t memory_bytes = 0;  // exceeded only by a batch that is larger than what was asked for
    std::size_t loads = 1;
    std::size_t waiting_loads = 1;
    std::int64_t bytes_per_second = INT64_MAX;
  };

  explicit RangeLoader(const Deps& deps) : deps_(deps), tasks_(deps.reactor.ready()) {}

  void configure(const Limits& limits) { limits_ = limits; }
  // As RemoteReader::try_read.
  Result<RemoteRead, ErrorCode> try_read(const Partition& partition, const ReadLimits& limits, Isolation isolation);

 private:
  struct Key {
    TopicPartition partition;
    Isolation isolation = Isolation::read_uncommitted;
    Offset from = 0;

    auto operator<=>(const Key&) const = default;
  };
  struct Entry {
    enum class State : std::uint8_t { next, queued, loading, ready, failed, retrying };
    enum class Use : std::uint8_t { to_its_end, partly, not_yet };  // in the order of eviction
    State state = State::next;
    RangeRequest request;
    bool is_awaited = false;  // a reader has asked for it before it was ready
    Instant used;             // when it was created, loaded or served; of a failure, when a reader first got it
    std::size_t memory = 0;   // its part of RemoteReadCounters::memory_bytes
    RemoteRange range = {};
    Use use = Use::not_yet;
    ErrorCode error = ErrorCode::none;
    bool was_reported = false;
  };
  using Entries = std::map<Key, Entry>;
  using State = Entry::State;

  Entries::iterator find_ready(const Key& key, const LogVersion& version);
  Entries::iterator find_or_add(const Key& key, const LogVersion& version, std::size_t wanted_bytes);
  Result<RemoteRead, ErrorCode> demand(const Key& key, const LogVersion& version, std::size_t wanted_bytes);
  bool serve(Entry& entry, ReadLimits& rest, RemoteRead& read, std::vector<Offset>& later_markers);
  void drop_consumed_before(Entries::iterator served);
  void read_ahead(const Entry& served, std::size_t wanted_bytes);
  void start_queued();
  bool make_room(std::size_t bytes);
  bool evict_one();
  void start(Entries::iterator at);
  io::Task<void> load(Entries::iterator at);
  void count(const Uuid& topic, const RemoteFetches& fetch);
  void set_memory(Entry& entry, std::size_t bytes);
  Entries::iterator erase(Entries::iterator at);
  io::Task<void> sweep();

  Deps deps_;
  Limits limits_;
  Entries entries_;                      // one that is queued or loading is erased only by its load
  std::deque<Entries::iterator> queue_;  // exactly the queued entries
  std::size_t loading_ = 0;
  bool is_sweeping_ = false;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
