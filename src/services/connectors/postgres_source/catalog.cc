#include "services/connectors/postgres_source/catalog.h"

#include <fmt/core.h>

#include <algorithm>

#include "foundation/base/try.h"

namespace highwater::connect::postgres_source {
namespace {

using ColumnInfos = std::vector<ColumnInfo>;

constexpr std::string_view attributes_query = R"(
WITH indexes AS (
  SELECT (indkey::int2[])[0:indnkeyatts - 1] AS numbers, indisreplident, indisprimary, relname
  FROM pg_index JOIN pg_class c ON c.oid = indexrelid
  WHERE indrelid = {0} AND indisunique AND (indisvalid OR indisprimary) AND indpred IS NULL AND indexprs IS NULL),
key AS (
  SELECT numbers FROM indexes WHERE indisreplident OR indisprimary OR NOT EXISTS (
    SELECT FROM pg_attribute WHERE attrelid = {0} AND attnum = ANY (numbers) AND (NOT attnotnull OR attgenerated <> ''))
  ORDER BY indisreplident DESC, indisprimary DESC, relname LIMIT 1)
SELECT attname, atttypid, atttypmod, attnotnull, attgenerated <> '', (SELECT array_position(numbers, attnum) FROM key),
       CASE WHEN attgenerated = '' THEN pg_get_expr(adbin, adrelid) END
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

// By name, or by place and type for a column that has been renamed since the change.
const Attribute* find_attribute(const Relation& relation, std::size_t cell, const Attributes& attributes) {
  const RelationColumn& column = relation.columns[cell];
  for (const Attribute& attribute : attributes)
    if (attribute.column.name == column.name) return &attribute;
  for (std::size_t place = 0; const Attribute& attribute : attributes) {
    if (attribute.is_generated || place++ != cell || attribute.column.type != column.type) continue;
    if (std::ranges::count(relation.columns, attribute.column.name, &RelationColumn::name) == 0) return &attribute;
  }
  return nullptr;
}

// False if message.key.columns does not name the table.
TaskResult<bool> key_from_options(const Relation& relation, const Options& options, ColumnInfos& columns) {
  std::vector<std::string> names;
  for (const ColumnInfo& column : columns) names.push_back(column.name);
  const auto cells = options.key_cells(full_name(relation), names);
  if (!cells) return fatal(cells.error().text);
  if (cells->empty()) return false;
  for (ColumnInfo& column : columns) column.key_position.reset();
  for (int position = 0; const std::size_t cell : *cells) columns[cell].key_position = position++;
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
                    "choose other columns with message.key.columns, and set REPLICA IDENTITY FULL",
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
                          .default_expression = rows.text(row, 6)});
    if (!rows.is_null(row, 5)) attributes.back().key_position = static_cast<int>(rows.integer(row, 5));
  }
  return attributes;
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
  HW_ASSIGN(const bool has_own_key, key_from_options(relation, options, columns));
  if (!has_own_key) HW_TRY(complete_key(relation, attributes, columns, log));
  auto table = Table::create(relation.schema, relation.name, columns, options, log);
  if (!table) return fatal(table.error().text);
  return std::move(*table);
}

}  // namespace highwater::connect::postgres_source
