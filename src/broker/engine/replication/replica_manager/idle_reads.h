// The partitions of fetch sessions that have nothing to read, on the core that owns them. A session's requests leave
// them out, so the cost of a fetch follows the partitions that change. An entry is idle until its partition changes;
// then the session's next read takes it out. There is at most one entry for each partition of each fetch session.
// Kafka has no counterpart: it reads every partition of a session in every fetch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/engine/replication/partition/outcomes.h"
#include "broker/engine/replication/partition/partition.h"
#include "broker/engine/replication/replica_manager/core_read.h"
#include "broker/engine/replication/replica_manager/session_watch.h"
#include "common/foundation/base/counted_hash_map.h"

namespace highwater::engine {

// Of one session.
class IdleReads {
 public:
  IdleReads(ReadSessionId id, std::shared_ptr<SessionWatch> watch, CoreIndex core)
      : id_(id), watch_(std::move(watch)), core_(core) {}

  // A fetch stands for all idle partitions too.
  void note_fetch(const ReadOptions& options, Instant now);
  NodeId replica() const { return replica_; }
  const std::shared_ptr<SessionWatch>& watch() const { return watch_; }
  // Replaces an entry of the same partition.
  void add(const ReadPart& part, const SeenPartition& seen);
  void remove(const TopicPartition& id);
  // Whether a change of the partition is one that this session's consumer cannot see, such as an uncommitted append.
  bool may_ignore_change(const Partition& partition) const;
  // The caller removes the session from Partition::idle_sessions.
  void on_change(Partition& partition);
  // As if every partition had changed.
  void change_all();
  // Makes the session's current or next fetch read on this core.
  void report() const;

  // Moves the changed entries into `parts`, which are and stay ordered by rank.
  void take_changed(std::vector<ReadPart>& parts);
  // The next changed entry that this has not returned yet, or null. Its partition may have been destroyed.
  const SeenPartition* next_changed();

  std::uint64_t watch_id = 0;  // of the fetch that waits on this core; maintained by ReadProcessor

 private:
  struct Entry {
    ReadPart part;
    SeenPartition seen;
    Offset high_watermark = no_offset;
    Offset log_start = no_offset;
    bool is_changed = false;  // if not, seen.partition exists and lists this session in idle_sessions
  };

  void note_repeated_fetch(const Entry& entry) const;

  ReadSessionId id_;
  std::shared_ptr<SessionWatch> watch_;  // may be null
  CoreIndex core_;
  NodeId replica_ = no_node;
  bool has_rack_ = false;
  Instant fetched_at_;
  CountedHashMap<StateKind::fetch_sessions, TopicPartition, Entry, TopicPartitionHash> entries_;
  std::vector<TopicPartition> changed_;  // may name entries that were removed since
  std::size_t returned_ = 0;             // of changed_, by next_changed()
};

// All sessions with partitions on one core. Calls for an unknown session do nothing.
class ReadSessions {
 public:
  // `core` is this one.
  void begin(ReadSessionId id, std::shared_ptr<SessionWatch> watch, CoreIndex core) {
    sessions_.try_emplace(id, id, std::move(watch), core);
  }
  void forget(ReadSessionId id, const std::vector<TopicPartition>& partitions);
  void end(ReadSessionId id);
  void report_all() const;
  IdleReads* find(ReadSessionId id);
  std::size_t size() const { return sessions_.size(); }

 private:
  CountedMap<StateKind::fetch_sessions, ReadSessionId, IdleReads> sessions_;
};

}  // namespace highwater::engine
