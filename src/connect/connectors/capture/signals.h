// Debezium's signals, and the queue of incremental snapshots that they control.
#pragma once

#include <cstddef>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/log.h"
#include "common/foundation/json/json.h"
#include "connect/connectors/capture/gaps.h"
#include "connect/connectors/capture/table.h"

namespace highwater::connect::capture {

struct Signal {
  std::string id;  // for the log
  std::string type;
  Json data;
};

// From a row of the signal table.
Signal signal_of_row(std::string_view id, std::string_view type, std::string_view data);
// From SourceContext::take_signal().
Signal signal_of_json(const Json& given);

// The rows that a signal asks for. Those that do not exist get a delete event.
struct KeyList {
  static constexpr std::size_t max_keys = 1000;

  // The place in `columns` of each of these, which must be the same names.
  Result<std::vector<std::size_t>> places_of(std::span<const Column> key) const;
  bool operator==(const KeyList&) const = default;

  std::vector<std::string> columns;              // empty: no list
  std::vector<std::vector<std::string>> values;  // the server's text for each column, and bytes as in \x00ff
};

struct SnapshotRequest {
  std::string table;          // SCHEMA.TABLE or DATABASE.TABLE
  std::string condition;      // in SQL; empty for all rows
  std::string surrogate_key;  // the column that orders the rows instead of the table's key
  bool is_required = false;   // no signal has asked for it: the table has rows without events
  KeyList keys;
  bool replaces = false;  // a required request for all rows, after which consumers remove the others
  std::string repair;     // the sink whose repair has asked for it
  bool refills = false;   // events of these rows lack values that compaction will remove

  bool reads_all_rows() const { return condition.empty() && keys.columns.empty(); }
  bool operator==(const SnapshotRequest&) const = default;
};

// How far the first request is delivered. The values are the database's text for each of the columns.
struct SnapshotProgress {
  std::vector<std::string> columns;
  std::vector<std::string> last;  // empty before the first chunk
  std::vector<std::string> end;   // of the last row when the table was started; the stream has later ones
  std::string definition;  // of the columns; after a change of their type or collation, the rows have another order
};

struct SnapshotQueue {
  static constexpr std::size_t max_bytes = 256 << 10;  // of the requests, so that an offset fits into a record

  // Also from Debezium's offset, whose tables start again.
  static SnapshotQueue from_offset(const Json& offset);
  void add_to(Json& offset) const;

  // For execute-snapshot, stop-snapshot, pause-snapshot and resume-snapshot. `tables` are the captured ones. An error
  // changes nothing.
  Result<void> apply(const Signal& signal, std::span<const std::string> tables);
  // The same for any signal, also close-gaps, with the outcome in the log: a wrong one would come again after a
  // failure. False for those that are not about the queue.
  bool receive(const Signal& signal, std::span<const std::string> tables, Gaps& gaps);
  // Adds a required request for a decision's reread; with a condition, Reread::add sends only those rows. True if the
  // first request is another or starts again, so that a chunk of it is void.
  TaskResult<bool> require(const std::string& table, Reread read, Gaps& gaps, const std::string& condition = {});
  // Removes the required requests of a table that was dropped. True if the first was one of them.
  bool cancel(const std::string& table);
  // All rows of the first request are sent.
  void complete_first(Gaps& gaps);
  void finish_first();
  // The first table cannot be read. For a required request that is a gap, which may fail the task. A signal never does.
  TaskResult<> give_up(const TaskError& error, Gaps& gaps);
  // The first table no longer exists, or is no longer captured.
  void skip_first(const Logger& log);
  bool has_work() const { return !requests.empty() && !is_paused; }
  // Whether to take a further signal from the worker.
  bool has_room() const;

  std::deque<SnapshotRequest> requests;
  SnapshotProgress progress;
  std::string replacement;  // the id of the first request, once RereadMarks has begun it
  bool is_paused = false;
  std::string refusal;  // the last one since the last signal, for the task's status
};

}  // namespace highwater::connect::capture
