// Sets source.snapshot in the events of a snapshot: first, true, last and the bounds of each table.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "connect/api/record.h"

namespace highwater::connect::capture {

// An event says whether its row is the last, so each waits here for the next.
class SnapshotMarker {
 public:
  void start_table() { starts_table_ = true; }
  // After the event of a row was appended: exchanges it for the previous one.
  void hold_last(std::vector<Record>& records);
  // Appends the last event, if there was any.
  void finish(std::vector<Record>& records);

 private:
  std::optional<Record> held_;
  std::string_view held_mark_;
  bool starts_table_ = false;
};

}  // namespace highwater::connect::capture
