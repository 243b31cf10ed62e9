#include "connect/connectors/postgres/catalog/columns.h"

#include <fmt/core.h>
#include <fmt/ranges.h>

#include "common/foundation/base/try.h"

namespace highwater::connect::postgres_catalog {
namespace {

// One statement, so that the key belongs to these columns.
constexpr std::string_view columns_query = R"(
WITH indexes AS (
  SELECT (indkey::int2[])[0:indnkeyatts - 1] AS numbers, indisreplident, indisprimary, indimmediate, relname
  FROM pg_index JOIN pg_class c ON c.oid = indexrelid
  WHERE indrelid = {0} AND indisunique AND (indisvalid OR indisprimary) AND indpred IS NULL AND indexprs IS NULL),
key AS (
  SELECT numbers, indimmediate FROM indexes WHERE indisreplident OR indisprimary OR NOT EXISTS (
    SELECT FROM pg_attribute WHERE attrelid = {0} AND attnum = ANY (numbers) AND (NOT attnotnull OR attgenerated <> ''))
  ORDER BY indisreplident DESC, indisprimary DESC, relname LIMIT 1)
SELECT attnum, attname, atttypid, atttypmod, attnotnull, attgenerated <> '', attidentity <> '',
       CASE WHEN attgenerated = '' THEN pg_get_expr(adbin, adrelid) END, (SELECT array_position(numbers, attnum) FROM key),
       (SELECT array_position(i.numbers, attnum) FROM indexes i, key WHERE indisprimary AND i.indimmediate AND i.numbers <@ key.numbers),
       (SELECT NOT indimmediate FROM key),
       EXISTS (SELECT FROM pg_collation coll WHERE coll.oid = attcollation AND to_jsonb(coll) ->> 'collisdeterministic' = 'false')
FROM pg_attribute LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
WHERE attrelid = {0} AND attnum > 0 AND NOT attisdropped ORDER BY attnum)";

// Follows domains and one array to the type of the elements.
constexpr std::string_view types_query = R"(
WITH RECURSIVE resolved(place, type, modifier, is_array, is_domain, depth) AS (
  SELECT place, type::oid, modifier, false, false, 0 FROM (VALUES {}) given(place, type, modifier)
  UNION ALL
  SELECT place, CASE WHEN t.typtype = 'd' THEN t.typbasetype ELSE t.typelem END,
         CASE WHEN t.typtype = 'd' AND modifier < 0 THEN t.typtypmod ELSE modifier END, is_array OR t.typtype <> 'd',
         is_domain OR (depth = 0 AND t.typtype = 'd'), depth + 1
  FROM resolved JOIN pg_type t ON t.oid = type WHERE t.typtype = 'd' OR (t.typcategory = 'A' AND t.typlen = -1 AND t.typstorage <> 'p' AND NOT is_array))
SELECT DISTINCT ON (place) coalesce(t.typname, 'text'), modifier, is_array, t.typtype = 'e', is_domain, t.typnamespace = 'pg_catalog'::regnamespace,
       (SELECT string_agg(enumlabel, ',' ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = t.oid), scale(0::money::numeric)
FROM resolved LEFT JOIN pg_type t ON t.oid = type ORDER BY place, depth DESC)";

// The replica identity comes first unless it has the whole primary key, because a delete has no other columns.
constexpr std::string_view indexes_query = R"(
WITH indexes AS (
  SELECT (indkey::int2[])[0:indnkeyatts - 1] AS numbers, indisunique, indisprimary, indisreplident, relname
  FROM pg_index JOIN pg_class c ON c.oid = indexrelid
  WHERE indrelid = {} AND indisvalid AND indpred IS NULL AND indexprs IS NULL)
SELECT place, number, indisunique FROM indexes i, unnest(numbers) WITH ORDINALITY part(number, place)
ORDER BY indisreplident AND NOT EXISTS (SELECT FROM indexes p WHERE p.indisprimary AND p.numbers <@ i.numbers) DESC,
         indisprimary DESC, relname, place)";

// One statement, so that it sees a rewrite together with the change of the column. A partitioned table has no values.
constexpr std::string_view digests_query = R"(
SELECT c.oid, hashtext(string_agg(attnum || ':' || a.xmin, ',' ORDER BY attnum)) | 1, relfilenode,
       string_agg(CASE WHEN attisdropped THEN '-----' ELSE lpad(to_hex(hashtext(attname) & 1048575), 5, '0') END, '' ORDER BY attnum),
       (SELECT string_agg(lpad(to_hex(hashtext(enumlabel) & 1048575), 5, '0'), '' ORDER BY e.oid) FROM pg_enum e WHERE enumtypid = ANY (ARRAY(
          SELECT unnest(ARRAY[t.oid, typelem, typbasetype]) FROM pg_attribute x JOIN pg_type t ON t.oid = x.atttypid WHERE x.attrelid = c.oid))),
       (SELECT string_agg(k.attnum || '=' || k.xmin || ':' || k.atttypid, ',' ORDER BY k.attnum) FROM pg_attribute k WHERE k.attrelid = c.oid AND EXISTS (
          SELECT FROM pg_index WHERE indrelid = c.oid AND (indisprimary OR indisreplident) AND k.attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1]))),
       coalesce(max(attnum) FILTER (WHERE atthasmissing OR (relkind = 'p' AND (atthasdef OR EXISTS (
          SELECT FROM pg_partition_tree(c.oid) part JOIN pg_attribute p ON p.attrelid = part.relid
          WHERE p.attname = a.attname AND p.atthasmissing)))), 0),
       (SELECT string_agg(indexrelid || ':' || i.xmin, ',' ORDER BY indexrelid) FROM pg_index i WHERE indrelid = c.oid AND indisunique)
FROM pg_class c JOIN pg_attribute a ON attrelid = c.oid AND attnum > 0 WHERE c.oid = ANY ('{{{}}}') GROUP BY c.oid, relfilenode)";

constexpr std::string_view result_query = R"(
SELECT CASE typtype WHEN 'e' THEN 'text' ELSE typname::text END, attnotnull,
       attidentity <> '' OR pg_get_expr(adbin, adrelid) LIKE 'nextval(%',
       (SELECT max(objid) FROM pg_depend JOIN pg_sequence ON seqrelid = objid
        WHERE classid = 'pg_class'::regclass AND refclassid = classid AND refobjid = attrelid AND refobjsubid = attnum),
       scale(0::money::numeric)
FROM (VALUES {}) result (place, type_id, table_id, number) LEFT JOIN pg_type ON pg_type.oid = type_id::oid
     LEFT JOIN pg_attribute ON attrelid = table_id::oid AND attnum = number
     LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
ORDER BY place)";

constexpr std::string_view column_signature =
    "concat_ws(':', attname, atttypid, atttypmod, attcollation, attnotnull, attgenerated, attidentity) || ','";

constexpr std::string_view written_query = R"({};
SELECT attname, {}, proname,
       CASE proname WHEN 'cash_out' THEN substring(1.5::money::text FROM '1([.,])5') END, own.typcategory = 'A',
       format_type(atttypid, atttypmod), attnotnull, atthasdef OR attidentity <> '', attgenerated <> '',
       attidentity = 'a', col_description(attrelid, attnum),
       proname = 'citextout' OR to_jsonb(coll) ->> 'collisdeterministic' = 'false',
       CASE WHEN attcollation <> own.typcollation THEN collnamespace::regnamespace || '.' || quote_ident(collname) END,
       obj_description(attrelid, 'pg_class'), relnamespace::regnamespace
FROM pg_attribute JOIN pg_type own ON own.oid = atttypid JOIN pg_class ON pg_class.oid = attrelid
     LEFT JOIN pg_collation coll ON coll.oid = attcollation
     JOIN pg_type item ON item.oid = CASE WHEN own.typcategory = 'A' AND own.typelem <> 0 THEN own.typelem ELSE own.oid END
     JOIN pg_proc ON pg_proc.oid = item.typoutput
WHERE attrelid = {} AND attnum > 0 AND NOT attisdropped ORDER BY attnum)";

constexpr std::string_view extensions_query = R"({};
SELECT typname, oid::regtype FROM pg_type
WHERE typtype = 'b' AND typname IN ('vector', 'halfvec', 'sparsevec', 'geometry', 'geography', 'ltree'))";

std::optional<int> position_in(const postgres::Rows& rows, int row, int column) {
  return rows.is_null(row, column) ? std::nullopt : std::optional(static_cast<int>(rows.integer(row, column)));
}

}  // namespace

TaskResult<std::vector<Column>> read_columns(postgres::Connection& connection, const TableId& table) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(columns_query, table.sql())));
  return map_rows(rows, [&](int row) {
    return Column{.number = rows.integer(row, 0),
                  .name = rows.text(row, 1),
                  .type = {static_cast<Oid>(rows.integer(row, 2)), static_cast<std::int32_t>(rows.integer(row, 3))},
                  .is_required = rows.flag(row, 4),
                  .is_generated = rows.flag(row, 5),
                  .is_serial = rows.flag(row, 6) || rows.text(row, 7).starts_with("nextval("),
                  .default_expression = rows.text(row, 7),
                  .key_position = position_in(rows, row, 8),
                  .primary_position = position_in(rows, row, 9),
                  .has_deferrable_key = rows.flag(row, 10),
                  .ignores_spelling = rows.flag(row, 11)};
  });
}

TaskResult<std::vector<BaseType>> resolve_types(postgres::Connection& connection, std::span<const TypeUse> types) {
  if (types.empty()) return {};
  std::string given;
  for (std::size_t place = 0; place < types.size(); ++place)
    given += fmt::format("{}({}, {}, {})", place == 0 ? "" : ", ", place, types[place].id, types[place].modifier);
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(types_query, given)));
  return map_rows(rows, [&](int row) {
    return BaseType{.name = rows.text(row, 0),
                    .modifier = static_cast<std::int32_t>(rows.integer(row, 1)),
                    .is_array = rows.flag(row, 2),
                    .is_enum = rows.flag(row, 3),
                    .is_domain = rows.flag(row, 4),
                    .is_built_in = rows.flag(row, 5),
                    .labels = rows.text(row, 6),
                    .money_scale = static_cast<int>(rows.integer(row, 7))};
  });
}

TaskResult<std::vector<Index>> read_indexes(postgres::Connection& connection, const TableId& table) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(indexes_query, table.sql())));
  std::vector<Index> indexes;
  for (int row = 0; row < rows.size(); ++row) {
    if (indexes.empty() || rows.integer(row, 0) == 1) indexes.push_back({.is_unique = rows.flag(row, 2)});
    indexes.back().columns.push_back(rows.integer(row, 1));
  }
  return indexes;
}

TaskResult<std::string> read_column_versions(postgres::Connection& connection, Oid table,
                                             std::span<const std::string> names) {
  const auto list = join_items(names, ", ", [&](const std::string& name) { return postgres::quote_literal(name); });
  HW_ASSIGN(const postgres::Rows rows,
            connection.query(fmt::format("SELECT string_agg(xmin::text, ',' ORDER BY attnum) FROM pg_attribute "
                                         "WHERE attrelid = {} AND attname IN ({})",
                                         table, list)));
  return rows.text(0, 0);
}

TaskResult<std::map<Oid, ColumnDigest>> read_column_digests(postgres::Connection& connection,
                                                            std::span<const Oid> tables) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(digests_query, fmt::join(tables, ","))));
  std::map<Oid, ColumnDigest> digests;
  for (int row = 0; row < rows.size(); ++row)
    digests[static_cast<Oid>(rows.integer(row, 0))] = {.xmin_hash = rows.integer(row, 1),
                                                       .files = rows.integer(row, 2),
                                                       .names = rows.text(row, 3),
                                                       .labels = rows.text(row, 4),
                                                       .keys = rows.text(row, 5),
                                                       .last_filled = static_cast<std::size_t>(rows.integer(row, 6)),
                                                       .unique_indexes = rows.text(row, 7)};
  return digests;
}

TaskResult<std::vector<ResultColumn>> describe_result(postgres::Connection& connection, const postgres::Rows& result) {
  const PGresult* shape = result.native();
  std::string origins;
  for (int i = 0; i < PQnfields(shape); ++i)
    origins += fmt::format("{}({}, {}, {}, {})", i == 0 ? "" : ", ", i, PQftype(shape, i), PQftable(shape, i),
                           PQftablecol(shape, i));
  if (origins.empty()) return {};
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(result_query, origins)));
  return map_rows(rows, [&](int row) {
    return ResultColumn{rows.text(row, 0), rows.flag(row, 1), rows.flag(row, 2), rows.integer(row, 3),
                        static_cast<int>(rows.integer(row, 4))};
  });
}

TaskResult<WrittenTable> read_written_table(postgres::Connection& connection, std::string_view settings,
                                            const TableId& table) {
  HW_ASSIGN(const postgres::Rows rows,
            connection.query(fmt::format(written_query, settings, column_signature, table.sql())));
  WrittenTable written{.comment = rows.text(0, 13), .schema = rows.text(0, 14)};
  for (int row = 0; row < rows.size(); ++row) written.signature += rows.text(row, 1);
  written.signature += written.comment;
  written.columns = map_rows(rows, [&](int row) {
    return WrittenColumn{.name = rows.text(row, 0),
                         .output_function = rows.text(row, 2),
                         .has_decimal_comma = rows.text(row, 3) == ",",
                         .is_array = rows.flag(row, 4),
                         .type = rows.text(row, 5),
                         .is_required = rows.flag(row, 6),
                         .has_default = rows.flag(row, 7),
                         .is_generated = rows.flag(row, 8),
                         .is_always_identity = rows.flag(row, 9),
                         .comment = rows.text(row, 10),
                         .ignores_spelling = rows.flag(row, 11),
                         .collation = rows.text(row, 12)};
  });
  return written;
}

std::string signature_check(std::string_view table, std::string_view signature) {
  return fmt::format(
      "SELECT 1 / (concat(string_agg({0}, '' ORDER BY attnum), obj_description(to_regclass({2}), 'pg_class')) = "
      "{1})::int "
      "AS table_was_not_altered FROM pg_attribute WHERE attrelid = to_regclass({2}) AND attnum > 0 AND NOT "
      "attisdropped",
      column_signature, signature, table);
}

TaskResult<std::map<std::string, std::string>> read_extension_types(postgres::Connection& connection,
                                                                    std::string_view settings) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(extensions_query, settings)));
  std::map<std::string, std::string> types;
  for (int row = 0; row < rows.size(); ++row) types[rows.text(row, 0)] = rows.text(row, 1);
  return types;
}

}  // namespace highwater::connect::postgres_catalog
