// A captured table, and its changes as records in Debezium's envelope.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "services/connectors/postgres_source/options.h"
#include "services/connectors/postgres_source/pgoutput.h"

namespace highwater::connect::postgres_source {

struct ColumnInfo {
  std::string name;
  TypeInfo type;
  bool is_required = false;
  std::optional<int> key_position;
  std::string default_expression;
  bool is_identity = false;  // a part of the replica identity
};

// Where a change happened.
struct Origin {
  std::int64_t time_us = 0;
  std::int64_t now_us = 0;
  std::int64_t transaction = 0;  // zero in an incremental snapshot
  Lsn lsn = 0;
  Lsn last_commit = 0;        // zero if unknown
  std::string_view snapshot;  // the row's place in one; empty for a change
};

struct Change {
  char operation = 'r';  // or c, u, d, t
  const Tuple* before = nullptr;
  const Tuple* after = nullptr;
  bool is_before_partial = false;  // it has only the columns of the replica identity
};

class Table {
 public:
  // `columns` are those of a tuple. The options must outlive the table.
  static Result<Table> create(std::string schema, std::string name, const std::vector<ColumnInfo>& columns,
                              const Options& options, const Logger& log);

  std::string full_name() const { return schema_name_ + "." + name_; }
  // Whether events need this cell of a tuple.
  bool uses(std::size_t cell) const;
  // Appends the records of the change. An error appends none.
  Result<void> append_events(const Change& change, const Origin& origin, std::vector<Record>& records);

 private:
  struct Column {
    std::string name;
    std::string type_name;
    std::size_t cell = 0;
    bool is_identity = false;
    ColumnType type;
    serde::Field field;
    Value mask;                         // replaces every value, unless it is null
    std::size_t max_length = SIZE_MAX;  // in characters or bytes
  };
  using Columns = std::vector<Column>;

  Table(std::string schema, std::string name, std::size_t cell_count, const Options& options);

  std::optional<Column> make_column(const ColumnInfo& info, std::size_t cell) const;
  void shorten(Column& column, const Logger& log) const;
  void make_schemas();
  void admit_nulls(const Tuple& tuple);
  Result<Value> read_cell(const Column& column, const Cell& cell) const;
  Result<Value> read_row(const Columns& columns, const Tuple* tuple, const Tuple* previous) const;
  Result<std::pair<Value, Value>> read_keys(const Change& change) const;
  Value envelope(char operation, Value before, Value after, const Origin& origin) const;
  void append_record(std::vector<Record>& records, const Value& key, Value value,
                     std::vector<Header> headers = {}) const;

  const Options* options_;
  std::string schema_name_;
  std::string name_;
  std::string topic_;
  std::size_t cell_count_;
  Columns key_columns_;
  Columns value_columns_;
  // These three follow from the columns' fields.
  std::vector<std::size_t> required_cells_;
  Schema key_schema_;
  Schema envelope_schema_;
  Value source_;  // with the fields that never change
};

inline constexpr std::size_t transaction_field = 3;  // of an event

// Applies errors.tolerance and event.processing.failure.handling.mode to a row that has no event.
TaskResult<> reject_row(const Options& options, SourceContext& context, const std::string& reason);

}  // namespace highwater::connect::postgres_source
