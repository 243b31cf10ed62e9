#include "services/connectors/postgres_sink/statement.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "foundation/base/try.h"
#include "foundation/base/utf8.h"
#include "http/message.h"
#include "services/connectors/postgres/placeholder.h"

namespace highwater::connect::postgres_sink {
namespace {

using postgres::quote_name;
using Action = Statement::Action;
using Source = Column::Source;

constexpr std::size_t max_columns = 1600;

Result<std::string> checked_name(std::string_view name, const Options& options) {
  if (name.empty() || name.size() > postgres::max_name_bytes || name.contains('\0') || !is_utf8(name))
    return failure(fmt::format("the name \"{}\" is not 1 to {} bytes of text", printable(name.substr(0, 200)),
                               postgres::max_name_bytes));
  return options.keeps_case ? std::string(name) : http::to_lower(name);
}

// Replaces each ${source.FIELD} with that field of the change event.
Result<std::string> with_source_fields(std::string_view format, const TypedValue& event) {
  constexpr std::string_view opening = "${source.";
  std::string name;
  for (std::size_t at = 0; (at = format.find(opening)) != std::string_view::npos;) {
    name += format.substr(0, at);
    format.remove_prefix(at + opening.size());
    const std::string_view field = format.substr(0, format.find('}'));
    format.remove_prefix(std::min(format.size(), field.size() + 1));
    const auto source = event.schema.field_index("source");
    const auto index = source ? event.schema.fields()[*source].schema.field_index(field) : std::nullopt;
    if (!index || event.value.is_null() || event.value[*source].is_null() ||
        event.value[*source][*index].type() != Type::string)
      return failure(fmt::format("the record has no field source.{} for the table's name", field));
    name += event.value[*source][*index].as_string();
  }
  return name.append(format);
}

bool is_listed(const std::vector<std::string>& list, const std::string& topic, const std::string& field) {
  return std::ranges::count(list, field) > 0 || std::ranges::count(list, topic + ":" + field) > 0;
}

Result<std::vector<Column>> named_fields(const Schema& schema, const std::vector<std::string>& names, Source source) {
  std::vector<Column> columns;
  for (std::size_t i = 0; i < (names.empty() ? schema.fields().size() : names.size()); ++i) {
    const auto index = names.empty() ? i : schema.field_index(names[i]);
    if (!index) return failure(fmt::format("the record has no field {} for the primary key", names[i]));
    columns.push_back({schema.fields()[*index].name, schema.fields()[*index].schema, source, *index});
  }
  return columns;
}

Result<std::vector<Column>> key_columns(const Record& record, const Schema& row, const Options& options) {
  const std::vector<std::string>& names = options.key_fields;
  if (options.key_mode == KeyMode::kafka) {
    return std::vector<Column>{{names[0], Type::string, Source::topic},
                               {names[1], Type::int32, Source::partition},
                               {names[2], Type::int64, Source::offset}};
  }
  if (options.key_mode == KeyMode::record_value) return named_fields(row, names, Source::value_field);
  if (options.key_mode != KeyMode::record_key) return std::vector<Column>();
  const Schema& key = record.key.schema;
  if (key.type() == Type::structure && !key.fields().empty()) return named_fields(key, names, Source::key_field);
  if (!key || serde::is_container(key.type())) return failure("the primary key needs a record key with a schema");
  if (names.size() != 1) return failure("a key that is not a struct needs exactly one primary key field as its name");
  return std::vector<Column>{{names[0], key, Source::key}};
}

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

std::string change_sql(const Statement& statement, InsertMode mode) {
  const std::size_t keys = statement.key_count;
  const std::size_t all = statement.columns.size();
  const std::string condition = joined(statement, 0, keys, "{0} = ${1}", " AND ");
  if (statement.action == Action::truncate) return "TRUNCATE " + statement.table;
  if (statement.action == Action::remove) return fmt::format("DELETE FROM {} WHERE {}", statement.table, condition);
  if (mode == InsertMode::update)
    return fmt::format("UPDATE {} SET {} WHERE {}", statement.table,
                       keys == all ? joined(statement, 0, 1, "{0} = {0}") : joined(statement, keys, all, "{0} = ${1}"),
                       condition);
  std::string sql = fmt::format("INSERT INTO {} ({}) VALUES ({})", statement.table, joined(statement, 0, all, "{0}"),
                                joined(statement, 0, all, "${1}"));
  if (mode == InsertMode::insert) return sql;
  return fmt::format("{} ON CONFLICT ({}) DO {}", sql, joined(statement, 0, keys, "{0}"),
                     keys == all ? "NOTHING" : "UPDATE SET " + joined(statement, keys, all, "{0} = EXCLUDED.{0}"));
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

Value Column::value_in(const Record& record, const Value& row) const {
  const auto field_of = [&](const Value& structure) {
    return field < structure.items().size() ? structure[field] : Value();
  };
  switch (source) {
    case Source::key:
      return record.key.value;
    case Source::key_field:
      return field_of(record.key.value);
    case Source::value_field:
      return field_of(row);
    case Source::topic:
      return Value::string(record.origin->topic);
    case Source::partition:
      return Value::int32(record.origin->partition);
    case Source::offset:
      return Value::int64(record.origin->offset);
  }
  return {};
}

Result<std::string> table_of(const Record& record, const Options& options) {
  const std::string topic = options.is_debezium ? replace_all(record.topic, ".", "_") : record.topic;
  HW_ASSIGN(const std::string name,
            with_source_fields(replace_all(options.table_format, "${topic}", topic), record.value));
  const auto parts = http::split_list(name, '.');
  if (parts.empty() || parts.size() > 3)
    return failure(fmt::format("{} is not TABLE or SCHEMA.TABLE", printable(name)));
  std::string quoted;
  for (const std::string_view part : parts) {
    HW_ASSIGN(const std::string checked, checked_name(part, options));
    quoted += (quoted.empty() ? "" : ".") + quote_name(checked);
  }
  return quoted;
}

Result<Statement> Statement::plan(Action action, std::string table, const Record& record, const Schema& row,
                                  const Options& options) {
  Statement statement{.action = action, .table = std::move(table)};
  if (action == Action::truncate) {
    statement.sql = change_sql(statement, options.insert_mode);
    return statement;
  }
  if (action == Action::write && row.type() != Type::structure)
    return failure("the value must be a struct with a schema; for JSON, set value.converter.schemas.enable=true");
  HW_ASSIGN(const std::vector<Column> keys, key_columns(record, row, options));
  statement.columns = keys;
  statement.key_count = keys.size();
  for (std::size_t i = 0; action == Action::write && i < row.fields().size(); ++i) {
    const serde::Field& field = row.fields()[i];
    const bool is_included = options.included_fields.empty()
                                 ? !is_listed(options.excluded_fields, record.topic, field.name)
                                 : is_listed(options.included_fields, record.topic, field.name);
    if (is_included && std::ranges::count(keys, field.name, &Column::name) == 0)
      statement.columns.push_back({field.name, field.schema, Source::value_field, i});
  }
  if (statement.columns.empty() || statement.columns.size() > max_columns)
    return failure(fmt::format("a table needs 1 to {} columns", max_columns));
  std::set<std::string> names;
  for (Column& column : statement.columns) {
    auto name = checked_name(column.name, options);
    if (!name) return std::unexpected(name.error());
    if (!names.insert(*name).second) return failure(fmt::format("two fields are the column {}", printable(*name)));
    column.name = std::move(*name);
    if (column.source == Source::value_field && !options.placeholder.empty())
      column.unavailable = postgres::unavailable_value(column.schema, options.placeholder);
  }
  statement.sql = change_sql(statement, options.insert_mode);
  return statement;
}

Statement Statement::without(std::span<const std::size_t> omitted, const Options& options) const {
  Statement update{.action = options.insert_mode == InsertMode::upsert ? Action::amend : Action::write,
                   .table = table,
                   .key_count = key_count,
                   .complete = this};
  for (std::size_t i = 0; i < columns.size(); ++i)
    if (!std::ranges::binary_search(omitted, i)) update.columns.push_back(columns[i]);
  update.sql = change_sql(update, InsertMode::update);
  return update;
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
    Value value = column.value_in(*change.record, *change.row);
    if (value.is_null() && options.replaces_null) value = column.schema.default_value();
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

}  // namespace highwater::connect::postgres_sink
