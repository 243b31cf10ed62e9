#include "connect/connectors/postgres/source/catalog.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"

namespace highwater::connect::postgres_source {
namespace {

using ColumnInfos = std::vector<ColumnInfo>;

constexpr std::string_view attributes_query = R"(
WITH indexes AS (
  SELECT (indkey::int2[])[0:indnkeyatts - 1] AS numbers, indisreplident, indisprimary, indimmediate, relname
  FROM pg_index JOIN pg_class c ON c.oid = indexrelid
  WHERE indrelid = {0} AND indisunique AND (indisvalid OR indisprimary) AND indpred IS NULL AND indexprs IS NULL),
key AS (
  SELECT numbers, indimmediate FROM indexes WHERE indisreplident OR indisprimary OR NOT EXISTS (
    SELECT FROM pg_attribute WHERE attrelid = {0} AND attnum = ANY (numbers) AND (NOT attnotnull OR attgenerated <> ''))
  ORDER BY indisreplident DESC, indisprimary DESC, relname LIMIT 1)
SELECT attname, atttypid, atttypmod, attnotnull, attgenerated <> '', (SELECT array_position(numbers, attnum) FROM key),
       CASE WHEN attgenerated = '' THEN pg_get_expr(adbin, adrelid) END,
       (SELECT array_position(i.numbers, attnum) FROM indexes i, key WHERE indisprimary AND i.indimmediate AND i.numbers <@ key.numbers),
       (SELECT NOT indimmediate FROM key)
FROM pg_attribute LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
WHERE attrelid = {0} AND attnum > 0 AND NOT attisdropped ORDER BY attnum)";

// Follows domains and one array to the type of the elements.
constexpr std::string_view types_query = R"(
WITH RECURSIVE resolved(place, type, modifier, is_array, depth) AS (
  SELECT place, type::oid, modifier, false, 0 FROM (VALUES {}) given(place, type, modifier)
  UNION ALL
  SELECT place, CASE WHEN t.typtype = 'd' THEN t.typbasetype ELSE t.typelem END,
         CASE WHEN t.typtype = 'd' AND modifier < 0 THEN t.typtypmod ELSE modifier END, is_array OR t.typtype <> 'd', depth + 1
  FROM resolved JOIN pg_type t ON t.oid = type WHERE t.typtype = 'd' OR (t.typcategory = 'A' AND t.typlen = -1 AND t.typstorage <> 'p' AND NOT is_array))
SELECT DISTINCT ON (place) coalesce(t.typname, 'text'), modifier, is_array, t.typtype = 'e',
       (SELECT string_agg(enumlabel, ',' ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = t.oid), scale(0::money::numeric)
FROM resolved LEFT JOIN pg_type t ON t.oid = type ORDER BY place, depth DESC)";

TaskResult<ColumnInfos> resolve_types(postgres::Connection& connection, const Relation& relation) {
  ColumnInfos columns;
  std::string given;
  for (const RelationColumn& column : relation.columns) {
    given += fmt::format("{}({}, {}, {})", given.empty() ? "" : ", ", columns.size(), column.type, column.modifier);
    columns.push_back({.name = column.name, .is_identity = column.is_identity});
  }
  if (columns.empty()) return columns;
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(types_query, given)));
  for (int row = 0; ColumnInfo & column : columns) {
    column.type = {rows.text(row, 0), static_cast<std::int32_t>(rows.integer(row, 1)),
                   rows.flag(row, 2), rows.flag(row, 3),
                   rows.text(row, 4), static_cast<int>(rows.integer(row, 5))};
    ++row;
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
      return fatal(fmt::format("message.key.columns names {}, which is no replicated column of {}", name, table));
    if (options.columns.admits(table + "." + name))
      log.warn(
          "Leaving out the generated column {}.{}. PostgreSQL publishes stored ones since release 18, if the "
          "publication has publish_generated_columns = stored",
          table, name);
  }
  return {};
}

// False if message.key.columns names no column of the table.
bool key_from_options(const Relation& relation, const Options& options, ColumnInfos& columns, const Logger& log) {
  std::vector<std::string> names;
  for (const ColumnInfo& column : columns) names.push_back(column.name);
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
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(attributes_query, relation.id)));
  Attributes attributes;
  for (int row = 0; row < rows.size(); ++row) {
    attributes.push_back({.column = {rows.text(row, 0), static_cast<std::uint32_t>(rows.integer(row, 1)),
                                     static_cast<std::int32_t>(rows.integer(row, 2))},
                          .is_required = rows.flag(row, 3),
                          .is_generated = rows.flag(row, 4),
                          .has_deferrable_key = rows.flag(row, 8),
                          .default_expression = rows.text(row, 6)});
    if (!rows.is_null(row, 7)) attributes.back().primary_position = static_cast<int>(rows.integer(row, 7));
    if (!rows.is_null(row, 5)) attributes.back().key_position = static_cast<int>(rows.integer(row, 5));
  }
  return attributes;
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
                                 const Attributes& attributes, const Options& options, const Logger& log) {
  HW_ASSIGN(ColumnInfos columns, resolve_types(connection, relation));
  for (std::size_t cell = 0; cell < columns.size(); ++cell) {
    const Attribute* attribute = find_attribute(relation, cell, attributes);
    if (attribute == nullptr) continue;
    columns[cell].is_required = attribute->is_required;
    columns[cell].key_position = attribute->key_position;
    columns[cell].default_expression = attribute->default_expression;
  }
  HW_TRY(check_generated_columns(relation, attributes, options, log));
  const bool has_own_key = key_from_options(relation, options, columns, log);
  if (!has_own_key) HW_TRY(complete_key(relation, attributes, columns, log));
  const auto create = [&](KeyFormat format) {
    ColumnInfos keyed = columns;
    if (!has_own_key && format != KeyFormat::first) prefer_primary_key(relation, attributes, keyed);
    return Table::create(relation.schema, relation.name, keyed, format, options, log);
  };
  auto table = create(options.key_format);
  if (!table) return fatal(table.error().text);
  if (options.key_format == KeyFormat::unknown) {
    if (const auto first = create(KeyFormat::first);
        first && first->events().key_schema() != table->events().key_schema())
      return fatal(fmt::format(
          "the keys of {} depend on highwater.key.format, which the edited offset does not tell; set it to the "
          "key_format of the earlier offset, to 1 if that had none, or to 2 if it was Debezium's",
          full_name(relation)));
  }
  return std::move(*table);
}

}  // namespace highwater::connect::postgres_source
