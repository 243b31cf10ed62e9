#include "connect/connectors/jdbc/sink/dialect.h"

#include <fmt/core.h>
#include <highwater/serde/codec.h>

#include "connect/api/change_headers.h"

namespace highwater::connect::jdbc_sink {

TaskResult<> prepare_statements(std::span<const Change> changes,
                                const std::function<TaskResult<>(const Statement&)>& prepare) {
  for (const bool removals : {false, true}) {
    std::set<const Statement*> seen;
    for (const Change& change : changes) {
      if (change.statement->removes() != removals || !seen.insert(change.statement).second) continue;
      if (auto done = prepare(*change.statement); !done) return done;
    }
  }
  return {};
}

std::string naming_advice(const Options& options) {
  return fmt::format("set {} to the name of the table, or remove the topic's dots with the transform RegexRouter",
                     options.is_debezium ? "collection.name.format" : "table.name.format");
}

Value column_default(const Schema& schema) {
  for (const auto& [name, text] : schema.parameters())
    if (name == default_parameter)
      return serde::json_decoder(schema, {.decimals_as_base64 = true})->decode(text).value_or(Value());
  return schema.default_value();
}

std::unexpected<TaskError> missing_table(const Statement& statement) {
  if (statement.is_internal) return retriable(fmt::format("the table {} was dropped", statement.table));
  return fatal(fmt::format("the table {} does not exist, and creating tables is disabled", statement.table));
}

std::unexpected<TaskError> missing_key_column(const Statement& statement, std::string_view quoted) {
  return fatal(fmt::format("the table {} has no column {} for the primary key", statement.table, quoted));
}

std::unexpected<TaskError> missing_column(const Statement& statement, std::string_view quoted) {
  return fatal(fmt::format("the table {} has no column {}, and adding columns is disabled", statement.table, quoted));
}

}  // namespace highwater::connect::jdbc_sink
