#include "connect/connectors/jdbc/sink/statement.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/http/message.h"
#include "connect/connectors/jdbc/sink/dialect.h"

namespace highwater::connect::jdbc_sink {
namespace {

using Action = Statement::Action;
using Source = Column::Source;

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
  if (options.key_mode == KeyMode::record_value) {
    return !row && has_key_fields(record, options) ? named_fields(record.key.schema, names, Source::key_field)
                                                   : named_fields(row, names, Source::value_field);
  }
  if (options.key_mode != KeyMode::record_key) return std::vector<Column>();
  const Schema& key = record.key.schema;
  if (key.type() == Type::structure && !key.fields().empty()) return named_fields(key, names, Source::key_field);
  if (!key || serde::is_container(key.type())) return failure("the primary key needs a record key with a schema");
  if (names.size() != 1)
    return failure(
        "the record key is not a struct, so exactly one primary key field must be configured to name its column");
  return std::vector<Column>{{names[0], key, Source::key}};
}

// A transform may have copied a field with its schema, so a name counts only if no other column has it.
void add_source_names(std::vector<Column>& columns, std::multiset<std::string> names, const Options& options) {
  const Dialect& dialect = dialect_of(options);
  for (Column& column : columns) {
    const auto given = column.schema.parameter("__debezium.source.column.name");
    auto name = dialect.checked_name(given.value_or(column.name), options);
    if (!name || dialect.column_id(*name) == dialect.column_id(column.name)) continue;
    names.insert(dialect.column_id(*name));
    column.source_name = std::move(*name);
  }
  for (Column& column : columns)
    if (names.count(dialect.column_id(column.source_name)) > 1) column.source_name.clear();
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

bool has_key_fields(const Record& record, const Options& options) {
  const auto is_in_key = [&](const std::string& name) { return record.key.schema.field_index(name).has_value(); };
  return record.key.value.type() == Type::structure && !options.key_fields.empty() &&
         std::ranges::all_of(options.key_fields, is_in_key);
}

bool has_own_table(const Record& record, const Options& options) {
  return options.table_format.contains("${topic}") && record.topic == record.origin->topic &&
         origins::origin_of(record).is(record.topic);
}

Result<std::string> table_of(const Record& record, const Options& options) {
  const std::string topic = options.is_debezium ? replace_all(record.topic, ".", "_") : record.topic;
  HW_ASSIGN(const std::string name,
            with_source_fields(replace_all(options.table_format, "${topic}", topic), record.value));
  const auto parts = http::split_list(name, '.');
  const Dialect& dialect = dialect_of(options);
  if (parts.empty() || parts.size() > dialect.max_name_parts)
    return failure(fmt::format("{} is not TABLE or SCHEMA.TABLE; {}", printable(name), naming_advice(options)));
  std::string quoted;
  for (const std::string_view part : parts) {
    HW_ASSIGN(const std::string checked, dialect.checked_name(part, options));
    quoted += (quoted.empty() ? "" : ".") + dialect.quote_name(checked);
  }
  return quoted;
}

Result<Statement> Statement::plan(Action action, std::string table, const Record& record, const Schema& row,
                                  const Options& options) {
  const Dialect& dialect = dialect_of(options);
  Statement statement{.action = action, .mode = options.insert_mode, .table = std::move(table)};
  // Debezium's names, which its transforms keep.
  statement.is_captured = cdc::is_envelope_name(record.value.schema.name()) || row.name().ends_with(".Value") ||
                          record.key.schema.name().ends_with(".Key");
  if (action == Action::truncate) return statement;
  if (action == Action::write && row.type() != Type::structure)
    return failure(
        "the value must be a struct with a schema, or a plain JSON object; for change events and other JSON with "
        "schemas, set value.converter.schemas.enable=true");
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
  if (statement.columns.empty() || statement.columns.size() > dialect.max_columns)
    return failure(fmt::format("a table needs 1 to {} columns", dialect.max_columns));
  std::multiset<std::string> names;
  for (Column& column : statement.columns) {
    HW_ASSIGN(auto name, dialect.checked_name(column.name, options));
    if (names.count(*names.insert(dialect.column_id(name))) > 1)
      return failure(fmt::format("two fields map to the same column {}", printable(name)));
    column.name = std::move(name);
  }
  if (options.is_debezium) add_source_names(statement.columns, std::move(names), options);
  return statement;
}

Statement Statement::without(std::span<const std::size_t> omitted, const Options& options) const {
  Statement update{.action = options.insert_mode == InsertMode::upsert ? Action::amend : Action::write,
                   .mode = InsertMode::update,
                   .table = table,
                   .key_count = key_count,
                   .is_captured = is_captured,
                   .complete = this};
  for (std::size_t i = 0; i < columns.size(); ++i)
    if (!std::ranges::binary_search(omitted, i)) update.columns.push_back(columns[i]);
  return update;
}

Statement Statement::keeping_fields_before(std::size_t field, const Options& options) const {
  std::vector<std::size_t> kept;
  for (std::size_t i = key_count; i < columns.size(); ++i)
    if (columns[i].field < field) kept.push_back(i);
  if (mode == InsertMode::update) return without(kept, options);
  Statement upsert = *this;
  for (const std::size_t index : kept) upsert.columns[index].is_only_inserted = true;
  return upsert;
}

Statement Statement::named_for(const std::function<bool(const std::string&)>& has_column) const {
  Statement named = *this;
  for (Column& column : named.columns)
    if (!column.source_name.empty() && (has_column(column.source_name) || !has_column(column.name)))
      column.name = column.source_name;
  return named;
}

std::vector<Value> Change::key() const {
  return map_items(std::span(statement->columns).first(statement->key_count),
                   [&](const Column& column) { return column.value_in(*record, *row); });
}

bool Change::has_null_key() const { return std::ranges::any_of(key(), &Value::is_null); }

Value Change::value_of(const Column& column, const Options& options) const {
  Value value = column.value_in(*record, *row);
  return value.is_null() && options.replaces_null ? column.schema.default_value() : value;
}

}  // namespace highwater::connect::jdbc_sink
