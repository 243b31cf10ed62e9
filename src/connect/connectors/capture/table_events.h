// What an event means for a captured table: what to send, what to read again, and whether a gap remains. Pure.
//
// A source first heals. Where it cannot, it stops only if a copy is declared; see docs/dev/decisions/0030.
#pragma once

#include <cstdint>

namespace highwater::connect::capture {

// The numbers are stored in offsets.
enum class TableEvent : std::uint8_t {
  truncated = 0,        // the log has a TRUNCATE
  dropped = 1,          // the name no longer leads to a table
  replaced = 2,         // another table has taken the name, with its rows
  gained_rows = 3,      // it has rows without events and has lost none, as after a rename to an unused name
  lost_rows = 4,        // some rows have left together, as with a partition
  changed_rows = 5,     // any rows may have come, changed or left without events
  unlogged_write = 6,   // the same by an ordinary write, which may recur at any rate
  cascaded = 7,         // such a write by a foreign key
  altered_values = 8,   // ALTER TABLE has changed values outside the key
  altered_columns = 9,  // ALTER TABLE has changed columns, but no values that the source knows of
  lost_log = 10,        // a snapshot of all its rows replaces a part of the log
  unrecoverable = 11,   // reading it again would not help
  // These never stop a connector.
  unsent = 12,         // an event was left out or changed, as it would be again in a reread
  repeated_rows = 13,  // events may be sent a second time
  doubtful_rows = 14,  // rows may have changed or left without events, but more likely have not
  rebuilt = 15,        // the same where a migration has copied the rows into a new table or file
  skipped = 16,        // skipped.operations leaves out inserts, updates or deletes
};

// Whether a key identifies and orders its rows. Otherwise a row that is sent twice is a second row.
enum class HasKey : bool { no, yes };

// What the settings say about one table.
struct TablePolicy {
  enum class Altered : std::uint8_t { by_default, listed, unlisted };

  bool is_copy = false;          // highwater.copy
  bool accepts_gaps = false;     // highwater.incomplete.tables
  bool sends_truncates = false;  // skipped.operations
  bool is_merged = false;        // highwater.merged.tables: a consumer would apply a truncate to other tables' rows
  bool wants_old_rows = true;    // false if the topic has only the changes
  Altered altered = Altered::by_default;  // highwater.snapshot.altered.tables
};

enum class Reread : std::uint8_t {
  none,
  add,      // send all rows
  replace,  // also have consumers remove the others; see reread_marks.h
  // As replace, but a replacement that has begun ends first. Otherwise frequent events would keep it from ending.
  replace_next,
};

// With `stops`, the rest is false; `truncates` excludes the rest too.
struct Decision {
  bool truncates = false;  // send a truncate event now
  Reread reread = Reread::none;
  bool is_gap = false;  // consumers miss changes, even after the reread
  bool stops = false;

  bool operator==(const Decision&) const = default;
};

Decision decide(TableEvent event, HasKey key, const TablePolicy& policy);

// Whether a complete read of this kind makes up for the gap that the event has left.
bool closes_gap(Reread read, TableEvent event);

}  // namespace highwater::connect::capture
