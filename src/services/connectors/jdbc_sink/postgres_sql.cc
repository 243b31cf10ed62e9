#include "services/connectors/jdbc_sink/postgres_sql.h"

#include <fmt/core.h>

#include "foundation/base/utf8.h"

namespace highwater::connect::jdbc_sink::pg {
namespace {

using postgres::quote_name;
using Action = Statement::Action;

// `pattern` has the quoted name as {0} and the parameter's number as {1}.
std::string joined(const Statement& statement, std::size_t from, std::size_t to, std::string_view pattern,
                   std::string_view separator = ", ") {
  std::string text;
  for (std::size_t i = from; i < to; ++i) {
    if (i > from) text += separator;
    text += fmt::format(fmt::runtime(pattern), quote_name(statement.columns[i].name), i + 1);
  }
  return text;
}

std::string column_definition(const Column& column, const Options& options) {
  const std::string type = column_type(column.schema, options);
  std::string definition = quote_name(column.name) + " " + type;
  const Target target{.kind = type.starts_with("bytea")   ? Target::Kind::bytea
                              : type.starts_with("jsonb") ? Target::Kind::json
                                                          : Target::Kind::other,
                      .is_array = type.ends_with("[]")};
  const Value& preset = column.schema.default_value();
  std::string text;
  if (preset.is_null() || !append_column_text(text, preset, column.schema, target, options) || text.contains('\0'))
    return definition;
  return definition + " DEFAULT " + jdbc::literal(text);
}

}  // namespace

std::string change_sql(const Statement& statement) {
  const std::size_t keys = statement.key_count;
  const std::size_t all = statement.columns.size();
  const std::string condition = joined(statement, 0, keys, "{0} = ${1}", " AND ");
  if (statement.action == Action::truncate) return "TRUNCATE " + statement.table;
  if (statement.action == Action::remove) return fmt::format("DELETE FROM {} WHERE {}", statement.table, condition);
  if (statement.mode == InsertMode::update)
    return fmt::format("UPDATE {} SET {} WHERE {}", statement.table,
                       keys == all ? joined(statement, 0, 1, "{0} = {0}") : joined(statement, keys, all, "{0} = ${1}"),
                       condition);
  std::string sql = fmt::format("INSERT INTO {} ({}) VALUES ({})", statement.table, joined(statement, 0, all, "{0}"),
                                joined(statement, 0, all, "${1}"));
  if (statement.mode == InsertMode::insert) return sql;
  return fmt::format("{} ON CONFLICT ({}) DO {}", sql, joined(statement, 0, keys, "{0}"),
                     keys == all ? "NOTHING" : "UPDATE SET " + joined(statement, keys, all, "{0} = EXCLUDED.{0}"));
}

std::string create_table_sql(const Statement& statement, const Options& options) {
  std::string parts;
  for (const Column& column : statement.columns)
    parts += (parts.empty() ? "" : ", ") + column_definition(column, options) +
             (column.schema.is_optional() ? "" : " NOT NULL");
  if (statement.key_count > 0)
    parts += fmt::format(", PRIMARY KEY ({})", joined(statement, 0, statement.key_count, "{0}"));
  return fmt::format("CREATE TABLE IF NOT EXISTS {} ({})", statement.table, parts);
}

std::string add_column_sql(const Statement& statement, const Column& column, const Options& options) {
  return fmt::format("ALTER TABLE {} ADD COLUMN IF NOT EXISTS {}", statement.table, column_definition(column, options));
}

Result<void> append_parameters(Parameters& parameters, const Change& change, std::span<const Target> targets,
                               const Options& options) {
  for (std::size_t i = 0; i < targets.size(); ++i) {
    const Column& column = change.statement->columns[i];
    const Value value = change.value_of(column, options);
    if (value.is_null()) {
      parameters.starts.emplace_back();
      continue;
    }
    const std::size_t start = parameters.text.size();
    if (const auto appended = append_column_text(parameters.text, value, column.schema, targets[i], options); !appended)
      return failure(fmt::format("the field {} cannot be written: {}", printable(column.name), appended.error().text));
    if (parameters.text.find('\0', start) != std::string::npos)
      return failure(
          fmt::format("the field {} has a zero byte, which PostgreSQL cannot store in text", printable(column.name)));
    parameters.text += '\0';
    parameters.starts.emplace_back(start);
  }
  return {};
}

}  // namespace highwater::connect::jdbc_sink::pg
