// The SQL for records of one topic and one pair of schemas. Names are always quoted and values are parameters.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "services/connect/api/record.h"
#include "services/connectors/postgres_sink/column_values.h"

namespace highwater::connect::postgres_sink {

struct Column {
  enum class Source : std::uint8_t { key, key_field, value_field, topic, partition, offset };

  std::string name;
  Schema schema;
  Source source = Source::value_field;
  std::size_t field = 0;
  Value unavailable;  // what stands for an unchanged TOAST value; null if nothing does

  // `row` is the value that the statement was planned for.
  Value value_in(const Record& record, const Value& row) const;
};

struct Statement {
  enum class Action : std::uint8_t {
    write,
    amend,  // an upsert that lacks columns, so it can only update
    remove,
    truncate,
  };

  // `row` is needed to write, and to remove with a key from the value.
  static Result<Statement> plan(Action action, std::string table, const Record& record, const Schema& row,
                                const Options& options);
  // Updates the row, but not the columns with these ascending indexes.
  Statement without(std::span<const std::size_t> omitted, const Options& options) const;

  Action action = Action::write;
  std::string table;            // quoted
  std::vector<Column> columns;  // the parameters, keys first
  std::size_t key_count = 0;
  std::string sql;
  const Statement* complete = nullptr;  // the one that without() made this from, and which outlives it
};

// A record with its statement. All three outlive the change.
struct Change {
  const Record* record = nullptr;
  const Value* row = nullptr;
  const Statement* statement = nullptr;
};

// Quoted.
Result<std::string> table_of(const Record& record, const Options& options);

std::string create_table_sql(const Statement& statement, const Options& options);
// The column admits null, because the table may have rows.
std::string add_column_sql(const Statement& statement, const Column& column, const Options& options);

// Each is followed by a zero byte in `text`.
struct Parameters {
  std::string text;
  std::vector<std::optional<std::size_t>> starts;  // nothing for null
};
// `targets` are those of the statement's columns.
Result<void> append_parameters(Parameters& parameters, const Change& change, std::span<const Target> targets,
                               const Options& options);

}  // namespace highwater::connect::postgres_sink
