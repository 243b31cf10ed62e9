// The rows of a captured table as its own query stores and publishes them, and as its views read them
// (docs/dev/decisions/0048-captured-tables-once.md). The formats are in docs/dev/formats/sql.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "serde/cdc/gap.h"
#include "sql/execution/keyed_state.h"
#include "sql/execution/relational_operators.h"
#include "streams/operators/task_context.h"

namespace highwater::sql {

class FaultLedger;

inline constexpr std::string_view shared_store_name = "table";
// Compaction spares the records of this age. A reader relies on a third of it, which allows for the brokers' clocks.
inline constexpr std::int64_t shared_rows_lag_ms = 30'000;
inline constexpr std::int64_t shared_tombstone_ms = std::int64_t{7} * 86'400'000;
inline constexpr std::size_t max_shared_record_bytes = 8 << 20;
inline constexpr std::string_view omitted_value_text =
    "An update event omits a large value that did not change; the column is unknown until the query reads an event "
    "that contains the value";

// A stored row has the table's columns, and then the topic id, the partition and the offset of its last event.
inline constexpr std::size_t row_origin_width = 3;

// Such a record of the topic is no row, and is never deleted.
inline bool is_control_key(std::string_view key) { return key.size() > 1 && key[0] == '\0'; }
// The key of the record that must follow tombstones. Its value is not null.
std::string deletion_notice_key(std::int64_t now_ms);

// A reader takes only the values of a column whose type has this text too. Collations and labels change no value.
std::string shared_form_of(const Type& type);

struct ValueFailure {
  std::string text;
  std::string place;  // see input_place()
};
// Whether a value of a stored row stands for one that has failed or was not sent.
bool is_unusable(const Value& value);
// For such a value of the row `stored`, which has `width` columns.
ValueFailure failure_of(const Value& value, std::string_view stored, std::size_t width, std::string_view topic);

struct GeneratedColumn {
  std::size_t index = 0;
  BoundExpr value;
  std::vector<std::size_t> inputs;
};
SqlResult<std::vector<GeneratedColumn>> bind_generated_columns(const Source& table);

// The store of one task. It forwards the records of the topic, as bytes, and only the last version of each commit.
class SharedRowStore {
 public:
  // `notes` has a key open, and must outlive the object.
  SharedRowStore(streams::TaskContext& context, const Source& table, std::vector<GeneratedColumn> generated,
                 KeyedState& notes);

  // Keys are rows in the internal format. Returns false if the row is missing.
  bool load(std::string_view key, Row& row);
  // Null deletes. It computes the generated columns.
  void put(std::string_view key, Row* row, std::int64_t timestamp);
  // Returns false if it must be called again, because the task wants to commit.
  bool remove_rows(const std::function<bool(const Row&)>& is_removed, std::int64_t timestamp);
  void publish(const cdc::Replacement& replacement);

 private:
  void flush();
  void send(std::string_view key, std::optional<std::string_view> value, std::int64_t timestamp);

  streams::TaskContext& context_;
  streams::Store& store_;
  KeyedState& notes_;
  std::vector<GeneratedColumn> generated_;
  std::size_t width_;
  std::string shape_;
  std::string shape_id_;
  bool has_written_;  // a row, and with it the shape
  std::optional<streams::Cursor> removal_;
  std::string bytes_;
  Row row_;
};

struct SharedRead {
  ReadStep read;
  std::string store;
  std::uint64_t revision = 0;           // if set, each stored row is also emitted once; see Graph::repeat_rows()
  std::shared_ptr<FaultLedger> faults;  // may be null
};
// Turns the records of the topic, in bytes_format(), into changes of the columns that are read. They have no key.
streams::NodeId add_shared_read(const SharedRead& shared, streams::NodeId records, const OperatorContext& context);

}  // namespace highwater::sql
