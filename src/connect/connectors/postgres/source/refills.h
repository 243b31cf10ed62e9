// The rows whose last event has a placeholder for an unchanged large value. Compaction will remove the event that has
// the value, so they are read again. They wait a little, so that one read serves many updates. No I/O.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "connect/api/capture_task.h"
#include "connect/connectors/capture/snapshot_machine.h"
#include "connect/connectors/postgres/source/table.h"

namespace highwater::connect::postgres_source {

class Refills {
 public:
  using Time = capture::SnapshotMachine::Time;
  // Of the keys that wait while the machine's queue is full. Beyond it, all rows of a table are read.
  static constexpr std::size_t max_bytes = 64 << 10;

  explicit Refills(const Json& offset);
  void add_to(Json& offset) const;

  void follow_compaction(CaptureTask::CompactionLag lag) { lag_ = std::move(lag); }
  // After the events of the update were appended.
  void on_update(const Table& table, const Change& change, Time now);
  // After each batch.
  void hand_over(capture::SnapshotMachine& machine, Time now);

 private:
  struct Rows {
    std::vector<std::string> columns;  // empty: all rows
    std::set<std::vector<std::string>> keys;
  };

  void add(const std::string& table, const std::vector<std::string>& columns, std::vector<std::string> key);

  CaptureTask::CompactionLag lag_;
  std::map<std::string, Rows> tables_;
  std::size_t bytes_ = 0;
  Time due_;
};

}  // namespace highwater::connect::postgres_source
