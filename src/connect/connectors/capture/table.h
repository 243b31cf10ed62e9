// A captured table, and its changes as records in Debezium's envelope. The database supplies the schemas of the
// columns, the values of the cells and the source block.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "connect/api/capture_task.h"
#include "connect/connectors/capture/envelope.h"
#include "connect/connectors/capture/options.h"
#include "serde/cdc/column_ids.h"

namespace highwater::connect::capture {

// A poll ends after about this many bytes of rows, each with the overhead.
inline constexpr std::size_t batch_bytes = 512 << 10;
inline constexpr std::size_t event_overhead_bytes = 512;

struct ColumnInfo {
  std::string name;
  std::string type_name;         // for messages
  std::optional<Schema> schema;  // with optionality and default; nothing for a type that is left out
  std::optional<int> key_position;
  bool is_plain = false;                  // one string of characters, or of bytes, that may be truncated
  std::optional<Schema> key_schema = {};  // if it differs in the key
  std::string stated_type = {};           // for cdc::column_types_header; empty for most types
  std::string collation = {};             // the same; empty if it is the database's, or unknown
};

struct Column {
  std::string name;
  std::size_t cell = 0;  // its place among the columns that the table was created with
  serde::Field field;
  Value mask;                         // replaces every value, unless it is null
  std::size_t max_length = SIZE_MAX;  // in characters or bytes
};

// Both are null if the change has no such row. The key is also null if the table has none, or if it is unknown.
struct Row {
  Value key;
  Value value;
};

struct Change {
  char operation = 'r';  // or c, u, d, t
  Row before;
  Row after;
  bool is_before_partial = false;  // an update then shows it only if the key has changed
};

class Table {
  struct Never {
    bool operator()(const Column& /*column*/) const { return false; }
  };

 public:
  // `name` is SCHEMA.TABLE or DATABASE.TABLE. Applies the column lists, masks, truncations and name adjustments; see
  // Options::key_cells() and Options::describes() for the rest. A key with a hidden column is an error. The options
  // must outlive the table.
  static Result<Table> create(std::string name, std::span<const ColumnInfo> columns, Schema source_schema,
                              const Options& options, const Logger& log, std::string_view database_collation = {},
                              const cdc::OtherIds& ids = {});

  const std::string& full_name() const { return name_; }
  const std::string& topic() const { return topic_; }
  std::span<const Column> value_columns() const { return value_columns_; }
  std::span<const Column> key_columns() const { return key_columns_; }
  const Schema& key_schema() const { return key_schema_; }
  // Whether events need this cell of a row.
  bool uses(std::size_t cell) const;
  // False if the column is masked, truncated or left out. Its values must then reach no offset or message either.
  bool shows_whole(std::string_view column) const;

  // Makes the fields optional for which `is_null(cell)`, where a row may be older than a NOT NULL constraint.
  template <class IsNull>
  void admit_nulls(const IsNull& is_null) {
    for (auto cell = std::ranges::find_if(required_cells_, is_null); cell != required_cells_.end();
         cell = std::ranges::find_if(required_cells_, is_null))
      make_optional(*cell);
  }

  // `read(const Column&)` gives the Result<Value> of a cell, in the column's schema. It is called in the order of the
  // cells for the value, then again for the columns of the key, and never for a masked column.
  template <class Read>
  Result<Row> read_row(const Read& read) const {
    HW_ASSIGN(Value value, read_value(read));
    HW_ASSIGN(Value key, read_key(read));
    return Row{std::move(key), std::move(value)};
  }
  // A value for which `keeps_whole(column)`, such as a placeholder, is not truncated.
  template <class Read, class KeepsWhole = Never>
  Result<Value> read_value(const Read& read, const KeepsWhole& keeps_whole = {}) const {
    return read_columns(value_columns_, read, keeps_whole);
  }
  template <class Read>
  Result<Value> read_key(const Read& read) const {
    return key_columns_.empty() ? Value() : read_columns(key_columns_, read, Never());
  }

  // Appends the event, and a tombstone after a delete. A new key gives a delete and a create, with headers. The caller
  // applies skipped.operations, except to those two.
  void append_events(Change change, Value source, std::int64_t now_us, std::vector<Record>& records) const;
  // Turns the table's truncate event into a record that is never sent: the worker only registers its schemas and
  // creates its topic. So a declared copy's table can be read by SQL before it has a row.
  void keep_schemas_only(Record& truncate) const;
  // `truncate` is a truncate event of the table.
  std::shared_ptr<const TableShape> shape(std::string schema, std::string table, Record truncate) const;

 private:
  Table(std::string name, Schema source_schema, const Options& options);

  template <class Read, class KeepsWhole>
  static Result<Value> read_columns(const std::vector<Column>& columns, const Read& read,
                                    const KeepsWhole& keeps_whole) {
    Value row = Value::container(Type::structure, columns.size());
    Value* field = row.mutable_items().data();
    for (const Column& column : columns) {
      if (column.mask.is_null()) {
        HW_ASSIGN(*field, read(column));
        if (column.max_length != SIZE_MAX && !keeps_whole(column)) truncate(*field, column.max_length);
      } else {
        *field = column.mask;
      }
      ++field;
    }
    return row;
  }
  static void truncate(Value& value, std::size_t length);

  void shorten(Column& column, const ColumnInfo& info, const Logger& log) const;
  void make_schemas();
  void make_optional(std::size_t cell);
  void append_record(std::vector<Record>& records, Value key, Value value, std::vector<Header> headers = {}) const;

  const Options* options_;
  std::string name_;
  std::string topic_;
  Schema source_schema_;
  std::vector<Column> key_columns_;
  std::vector<Column> value_columns_;
  TypedValue stated_types_;  // the header of each record; null if it would be empty
  // These three follow from the columns' fields.
  std::vector<std::size_t> required_cells_;
  Schema key_schema_;
  Schema envelope_schema_;
};

// For a key of message.key.columns that no unique index covers. With the remedy.
std::string describe_shared_key(const std::string& table);

// Is the same for two fields if a value in one means the same in the other. Widths of integers, lengths, defaults and
// labels do not count. Offsets have hashes of it.
std::string form_of(const Schema& field);
// Is the same for two keys if equal values have equal bytes, by which partitions and compaction go.
std::string form_of_key(const Schema& key);

// Applies schema.name.adjustment.mode.
std::string schema_name(std::string_view name, const Options& options);

// Applies errors.tolerance and event.processing.failure.handling.mode to a row that has no event. If it is skipped,
// the table has a gap.
TaskResult<> reject_row(const std::string& table, const std::string& reason, Gaps& gaps, SourceContext& context);

}  // namespace highwater::connect::capture
