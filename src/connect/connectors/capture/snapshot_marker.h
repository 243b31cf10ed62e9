// Sets source.snapshot in the events of a snapshot: first, true, last and the bounds of each table. Also marks the
// bounds of a table that the snapshot replaces; see reread_marks.h.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connect/api/record.h"

namespace highwater::connect::capture {

// An event says whether its row is the last, so each waits here for the next.
class SnapshotMarker {
 public:
  void start_table() { starts_table_ = true; }
  // After start_table(), once the table has proved readable and its truncate event was appended.
  void begin_replacement(std::vector<Record>& records);
  bool is_table_empty() const { return starts_table_; }
  // After the table's last row.
  void end_table(std::vector<Record>& records);
  // After the event of a row was appended: exchanges it for the previous one.
  void hold_last(std::vector<Record>& records);
  // Appends the last event, if there was any.
  void finish(std::vector<Record>& records);

 private:
  std::optional<Record> held_;
  std::string_view held_mark_;
  bool starts_table_ = false;
  std::string replacement_;         // the id of the open one
  std::optional<Record> truncate_;  // that ends it if the table is empty
};

}  // namespace highwater::connect::capture
