#include "connect/connectors/postgres/source/catalog.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "connect/connectors/postgres/catalog/columns.h"
#include "connect/connectors/postgres/source/collations.h"

namespace highwater::connect::postgres_source {
namespace {

using ColumnInfos = std::vector<ColumnInfo>;

TaskResult<ColumnInfos> resolve_types(postgres::Connection& connection, const Relation& relation) {
  std::vector<postgres_catalog::TypeUse> uses;
  uses.reserve(relation.columns.size());
  for (const RelationColumn& column : relation.columns) uses.push_back({column.type, column.modifier});
  HW_ASSIGN(const auto types, postgres_catalog::resolve_types(connection, uses));
  if (types.size() != uses.size()) return fatal("PostgreSQL did not describe the types of " + full_name(relation));
  ColumnInfos columns;
  for (const postgres_catalog::BaseType& type : types) {
    const RelationColumn& column = relation.columns[columns.size()];
    columns.push_back(
        {.name = column.name,
         .type = {type.name, type.modifier, type.is_array, type.is_enum, type.labels, type.money_scale, type.is_domain},
         .is_identity = column.is_identity});
  }
  return columns;
}

bool has_column(const Relation& relation, const Attribute& attribute) {
  return std::ranges::count(relation.columns, attribute.column.name, &RelationColumn::name) > 0;
}

TaskResult<> check_generated_columns(const Relation& relation, const Attributes& attributes, const Options& options,
                                     const Logger& log) {
  const std::string table = full_name(relation);
  for (const Attribute& attribute : attributes) {
    const std::string& name = attribute.column.name;
    if (!attribute.is_generated || has_column(relation, attribute)) continue;
    if (!options.key_cells(table, {&name, 1}).empty())
      return fatal(fmt::format("message.key.columns names {}, which is not a replicated column of {}", name, table));
    if (options.columns.admits(table + "." + name))
      log.warn(
          "Leaving out the generated column {}.{}. PostgreSQL publishes stored generated columns since release 18, if "
          "the publication has publish_generated_columns = stored",
          table, name);
  }
  return {};
}

// Each event has the expression, so it must be short. A reader could take a user's function for one of its own.
constexpr std::string_view generation_query = R"(
SELECT encode(convert_to(expression, 'UTF8'), 'hex')
FROM pg_catalog.pg_attribute JOIN pg_catalog.pg_attrdef d ON adrelid = attrelid AND adnum = attnum,
     format('(%s)::%s', pg_get_expr(adbin, adrelid), format_type(atttypid, atttypmod)) expression
WHERE attrelid = {} AND attnum = {} AND octet_length(expression) <= 500 AND NOT EXISTS (
  SELECT FROM pg_catalog.pg_depend WHERE refclassid IN ('pg_proc'::regclass, 'pg_operator'::regclass)
    AND ((classid, objid) = ('pg_attrdef'::regclass, d.oid) OR (classid, objid, objsubid) = ('pg_class'::regclass, attrelid, attnum))))";

// The generated columns that the events lack, with what a reader needs to compute them
// (docs/dev/formats/connectors.md).
TaskResult<std::vector<capture::ColumnInfo>> unpublished_columns(postgres::Connection& connection,
                                                                 const Relation& relation, const Attributes& attributes,
                                                                 std::map<std::int64_t, std::string>& collations) {
  std::vector<capture::ColumnInfo> columns;
  for (std::size_t place = 0; place < attributes.size(); ++place) {
    const Attribute& attribute = attributes[place];
    if (!attribute.is_generated || has_column(relation, attribute)) continue;
    HW_ASSIGN(const postgres::Rows rows,
              connection.query(fmt::format(generation_query, relation.id, attribute.number)));
    columns.push_back({.name = attribute.column.name,
                       .stated_type = rows.size() > 0 ? fmt::format("generated:{}:{}", place, rows.text(0, 0)) : "",
                       .collation = collations[attribute.number]});
  }
  return columns;
}

// False if message.key.columns names no column of the table.
bool key_from_options(const Relation& relation, const Options& options, ColumnInfos& columns, const Logger& log) {
  const auto names = map_items(columns, &ColumnInfo::name);
  const std::vector<std::size_t> cells = options.key_cells(full_name(relation), names, &log);
  if (cells.empty()) return false;
  for (ColumnInfo& column : columns) column.key_position.reset();
  for (int position = 0; const std::size_t cell : cells) columns[cell].key_position = position++;
  return true;
}

// The catalog's key may be of a later time, or missing because the table was dropped.
void key_from_identity(ColumnInfos& columns) {
  const auto agrees = [](const ColumnInfo& column) { return column.is_identity == column.key_position.has_value(); };
  if (std::ranges::all_of(columns, agrees)) return;
  for (int position = 0; ColumnInfo & column : columns) {
    column.key_position = column.is_identity ? std::optional(position++) : std::nullopt;
    column.is_required = column.is_required || column.is_identity;
  }
}

// A part of a key would give different rows the same key.
TaskResult<> complete_key(const Relation& relation, const Attributes& attributes, ColumnInfos& columns,
                          const Logger& log) {
  const auto missing = std::ranges::find_if(attributes, [&](const Attribute& attribute) {
    return attribute.key_position &&
           std::ranges::count(columns, attribute.key_position, &ColumnInfo::key_position) == 0;
  });
  if (missing != attributes.end() && missing->is_generated)
    return fatal(
        fmt::format("the key of {} has the generated column {}, which PostgreSQL does not publish; "
                    "on PostgreSQL 18, give the publication publish_generated_columns = stored; otherwise choose other "
                    "columns with message.key.columns, and set REPLICA IDENTITY FULL",
                    full_name(relation), missing->column.name));
  if (!relation.has_full_identity && std::ranges::any_of(columns, &ColumnInfo::is_identity)) {
    key_from_identity(columns);
  } else if (missing != attributes.end()) {
    log.warn("Events of {} have no key while its column {} is not published", full_name(relation),
             missing->column.name);
    for (ColumnInfo& column : columns) column.key_position.reset();
  }
  return {};
}

// Only if the key is the catalog's. After a later change of that, its primary key need not be unique among these rows.
void prefer_primary_key(const Relation& relation, const Attributes& attributes, ColumnInfos& columns) {
  std::vector<std::optional<int>> positions;
  for (std::size_t cell = 0; cell < columns.size(); ++cell) {
    const Attribute* attribute = find_attribute(relation, cell, attributes);
    if (columns[cell].key_position != (attribute != nullptr ? attribute->key_position : std::nullopt)) return;
    positions.push_back(attribute != nullptr ? attribute->primary_position : std::nullopt);
  }
  const auto is_set = [](const std::optional<int>& position) { return position.has_value(); };
  const auto count = std::ranges::count_if(positions, is_set);
  if (count == 0 || count != std::ranges::count_if(attributes, is_set, &Attribute::primary_position)) return;
  for (std::size_t cell = 0; cell < columns.size(); ++cell) columns[cell].key_position = positions[cell];
}

}  // namespace

std::string quoted_name(const Relation& relation) {
  return postgres::quote_name(relation.schema) + "." + postgres::quote_name(relation.name);
}

std::string full_name(const Relation& relation) { return relation.schema + "." + relation.name; }

TaskResult<Attributes> list_attributes(postgres::Connection& connection, const Relation& relation) {
  HW_ASSIGN(const auto columns, postgres_catalog::read_columns(connection, postgres_catalog::TableId(relation.id)));
  Attributes attributes;
  for (const postgres_catalog::Column& column : columns)
    attributes.push_back({.column = {column.name, column.type.id, column.type.modifier},
                          .is_required = column.is_required,
                          .is_generated = column.is_generated,
                          .key_position = column.key_position,
                          .primary_position = column.primary_position,
                          .has_deferrable_key = column.has_deferrable_key,
                          .default_expression = column.default_expression,
                          .ignores_spelling = column.ignores_spelling,
                          .number = column.number});
  return attributes;
}

bool has_unique_key(const Attributes& attributes) {
  return std::ranges::any_of(attributes, [](const Attribute& attribute) { return attribute.key_position.has_value(); });
}

// By name, or by place and type for a column that has been renamed since the change.
const Attribute* find_attribute(const Relation& relation, std::size_t cell, const Attributes& attributes) {
  const RelationColumn& column = relation.columns[cell];
  for (const Attribute& attribute : attributes)
    if (attribute.column.name == column.name) return &attribute;
  for (std::size_t place = 0; const Attribute& attribute : attributes) {
    const bool is_sent = has_column(relation, attribute);
    if ((attribute.is_generated && !is_sent) || place++ != cell || attribute.column.type != column.type) continue;
    if (!is_sent) return &attribute;
  }
  return nullptr;
}

TaskResult<Table> describe_table(postgres::Connection& connection, const Relation& relation,
                                 const Attributes& attributes, const Options& options, const Logger& log,
                                 const cdc::OtherIds& ids) {
  HW_ASSIGN(ColumnInfos columns, resolve_types(connection, relation));
  HW_ASSIGN(auto collations, read_collation_names(connection, relation.id));
  for (std::size_t cell = 0; cell < columns.size(); ++cell) {
    const Attribute* attribute = find_attribute(relation, cell, attributes);
    if (attribute == nullptr) continue;
    columns[cell].is_required = attribute->is_required;
    columns[cell].key_position = attribute->key_position;
    columns[cell].default_expression = attribute->default_expression;
    columns[cell].ignores_spelling = attribute->ignores_spelling;
    columns[cell].collation = collations[attribute->number];
  }
  HW_TRY(check_generated_columns(relation, attributes, options, log));
  HW_ASSIGN(const auto unpublished, unpublished_columns(connection, relation, attributes, collations));
  const bool has_own_key = key_from_options(relation, options, columns, log);
  if (!has_own_key) HW_TRY(complete_key(relation, attributes, columns, log));
  const auto create = [&](KeyFormat format) {
    ColumnInfos keyed = columns;
    if (!has_own_key && format != KeyFormat::first) prefer_primary_key(relation, attributes, keyed);
    return Table::create(relation.schema, relation.name, keyed, format, options, log, collations[0], unpublished, ids);
  };
  HW_ASSIGN(auto table, or_fatal(create(options.key_format)));
  if (options.key_format == KeyFormat::unknown) {
    if (const auto first = create(KeyFormat::first);
        first && first->events().key_schema() != table.events().key_schema())
      return fatal(
          fmt::format("the keys of {} depend on highwater.key.format, which the edited offset does not specify; set "
                      "highwater.key.format to the earlier offset's \"key_format\", to 1 if that offset had no such "
                      "field, or to 2 if Debezium wrote that offset",
                      full_name(relation)));
  }
  return table;
}

}  // namespace highwater::connect::postgres_source
