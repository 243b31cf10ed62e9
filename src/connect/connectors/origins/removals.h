// The truncate events that a task has yet to apply. One that begins a re-read is applied when that ends. If its topic
// has several partitions, it is applied once more when all tasks have committed the rows that precede it. Offsets stay
// at the event until then, so nothing of this is stored.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>

#include "connect/connectors/origins/sweep.h"
#include "connect/connectors/origins/table_gaps.h"

namespace highwater::connect::origins {

inline kafka::Partition partition_of(const Record& record) {
  return {std::string(record.origin->topic), record.origin->partition};
}
// Gives the record a copy of its bytes, so that it no longer keeps a fetch response in memory. Returns their number.
std::size_t detach(Record& record);

class Removals {
 public:
  using Clock = std::function<std::int64_t()>;  // steady, in milliseconds

  // Both outlive it.
  Removals(TableSinkContext& context, RemovalTargets& targets, Clock clock)
      : context_(context), targets_(targets), clock_(std::move(clock)) {}

  enum class Timing : std::uint8_t {
    next,   // the table has no later record of the partition, and gets none before run() has succeeded
    later,  // it may have some
    now,    // as `next`, and the table cannot take later records while it has the old rows
  };
  // These two may be repeated. The first fails if it is unknown which records precede the event; `remedy` ends the
  // error.
  TaskResult<> add_truncate(const Record& event, const std::string& table, Timing timing, std::string_view remedy);
  // For any record.
  void add_reread_end(const Record& record);

  // Within put(). After a repeatable error, the next call continues.
  TaskResult<> run();
  Milliseconds idle_limit() const;
  bool empty() const { return entries_.empty(); }
  // Empty unless other rows keep a removal waiting.
  std::string obstacle() const;

  TableGaps& gaps() { return gaps_; }

  void hold_back(kafka::Offsets& offsets) const;
  void close(const kafka::Partitions& removed);

 private:
  // Looks for the begin of a re-read, backwards in ranges that double.
  struct Search {
    std::string id;
    std::int64_t start = -1;  // of partition 0; -1 before the first range
    std::int64_t from = 0, next = 0, end = 0;
    bool has_seen_id = false;  // even if a transform drops the event
    bool begins_with_truncate = false;
  };
  struct Entry {
    kafka::Partition partition;
    std::int64_t offset = 0;       // of the record that has made it due
    std::optional<Search> search;  // the others are set when it has ended
    Truncation truncation;
    bool may_wait = true;
    std::int64_t due_ms = 0;
    std::int64_t pause_ms = 0;
    bool has_run = false;   // only the run after the other tasks' commits is missing
    bool is_final = false;  // that of `sweep`
    std::string obstacle;
    std::unique_ptr<Sweep> sweep;
  };
  using Entries = std::list<Entry>;

  TaskResult<TopicReader*> reader();
  // Nothing if the event does not tell.
  TaskResult<std::optional<std::vector<std::int64_t>>> boundary_of(const Record& event);
  void add(Entry entry);
  // These return whether the entry is finished.
  TaskResult<bool> search(Entry& entry);
  TaskResult<bool> on_begin_found(const Entry& entry, const Record& event);
  TaskResult<bool> sweep(Entry& entry);
  TaskResult<bool> on_swept(Entry& entry, const Sweep::Result& result);
  TaskResult<bool> is_committed_everywhere(const Truncation& truncation);
  void pause(Entry& entry, std::int64_t longest_ms);

  TableSinkContext& context_;
  RemovalTargets& targets_;
  Clock clock_;
  std::unique_ptr<TopicReader> reader_;  // while run() needs one
  Entries entries_;                      // one for each table, topic and origin, or search
  TableGaps gaps_{context_};
};

}  // namespace highwater::connect::origins
