#include "connect/connectors/postgres/catalog/tables.h"

#include <fmt/format.h>

#include "common/foundation/base/try.h"

namespace highwater::connect::postgres_catalog {
namespace {

using postgres::quote_literal;

constexpr std::string_view names_query =
    "SELECT nspname, relname, current_database() FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace";
constexpr std::string_view is_user_schema = "nspname !~ '^pg_' AND nspname <> 'information_schema'";

// pg_publication_tables has the names under which changes are sent: a partitioned table only if the publication has
// publish_via_partition_root, and otherwise its partitions. It has filters and columns since PostgreSQL 15.
constexpr std::string_view tables_query = R"(
WITH p AS MATERIALIZED (SELECT schemaname, tablename, to_jsonb(t) AS facts FROM pg_publication_tables t WHERE pubname = {0})
SELECT c.oid, nspname, relname, relkind = 'p', (SELECT inhparent FROM pg_inherits WHERE inhrelid = c.oid AND relispartition), relpersistence = 'p',
       CASE relreplident WHEN 'd' THEN 'DEFAULT' WHEN 'f' THEN 'FULL' WHEN 'n' THEN 'NOTHING' ELSE
         (SELECT 'INDEX ' || i.relname FROM pg_index JOIN pg_class i ON i.oid = indexrelid WHERE indrelid = c.oid AND indisreplident) END,
       relreplident = 'f' OR EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND (indisreplident OR (indisprimary AND indimmediate AND relreplident = 'd'))),
       facts IS NOT NULL, m.oid, facts->>'attnames', facts->>'rowfilter', (SELECT t.xmin FROM pg_type t WHERE t.oid = reltype), relowner,
       coalesce((SELECT oid FROM pg_publication WHERE pubname = {0} AND puballtables), {2}),
       relfilenode, c.xmin, c.cmin, (SELECT i.xmin FROM pg_inherits i WHERE inhrelid = c.oid AND relispartition),
       relkind = 'p' AND EXISTS (SELECT FROM pg_inherits JOIN pg_class f ON f.oid = inhrelid WHERE inhparent = c.oid AND f.relkind = 'f'),
       (SELECT string_agg(attgenerated::text, '') FROM pg_attribute WHERE attrelid = c.oid AND NOT attisdropped),
       (SELECT string_agg(attgenerated::text, '') FROM pg_attribute WHERE attrelid = c.oid AND attgenerated <> '' AND NOT attisdropped AND (relreplident = 'f' OR EXISTS (
          SELECT FROM pg_index WHERE indrelid = c.oid AND (indisreplident OR (indisprimary AND relreplident = 'd')) AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1]))))
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace LEFT JOIN p ON schemaname = nspname AND tablename = relname
     LEFT JOIN pg_publication_rel m ON prrelid = c.oid AND prpubid = (SELECT oid FROM pg_publication WHERE pubname = {0})
WHERE relkind IN ('r', 'p') AND {1} ORDER BY nspname, relname)";

// Since PostgreSQL 15.
constexpr std::string_view schema_entry_query = R"(
(SELECT s.oid FROM pg_publication_namespace s JOIN pg_publication b ON b.oid = pnpubid WHERE pnnspid = n.oid AND pubname = {}))";

constexpr std::string_view access_query = R"(
SELECT c.oid, has_any_column_privilege(c.oid, 'SELECT') AND has_schema_privilege(n.oid, 'USAGE'), row_security_active(c.oid), pg_has_role(relowner, 'USAGE')
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind IN ('r', 'p') AND {})";

// A table's row type has its name, and nothing changes a system column.
constexpr std::string_view renamed_query = R"(
SELECT t.xmin::text <> a.xmin::text OR t.cmin::text <> a.cmin::text
FROM pg_class c JOIN pg_type t ON t.oid = reltype JOIN pg_attribute a ON attrelid = c.oid AND attname = 'ctid' WHERE c.oid = {})";

constexpr std::string_view alteration_query = R"(
SELECT id, number FROM (
  SELECT xmin, cmin FROM pg_class WHERE oid = {0} AND relfilenode NOT IN (0, oid)
  UNION ALL
  SELECT a.xmin, a.cmin FROM pg_attribute a JOIN pg_attribute s ON s.attrelid = a.attrelid AND s.attname = 'ctid'
  WHERE a.attrelid = {0} AND a.attnum > 0 AND (a.atthasmissing OR a.xmin::text <> s.xmin::text)
    AND (a.atthasmissing OR NOT EXISTS (SELECT FROM pg_inherits i WHERE inhrelid = {0} AND i.xmin = a.xmin))
  UNION ALL
  SELECT i.xmin, i.cmin FROM pg_index i JOIN pg_attribute s ON s.attrelid = indrelid AND s.attname = 'ctid'
  WHERE indrelid = {0} AND (indisprimary OR indisreplident) AND i.xmin::text <> s.xmin::text) changes (id, number)
ORDER BY age(id), number::text::int8 DESC LIMIT 1)";

constexpr std::string_view attachment_query = R"(
SELECT coalesce(pg_get_partition_constraintdef(c.oid), 'true'), i.xmin, i.cmin, i.xmin::text <> t.xmin::text
FROM pg_class c JOIN pg_type t ON t.oid = reltype, pg_partition_ancestors(c.oid) JOIN pg_inherits i ON inhrelid = relid
WHERE c.oid = {} ORDER BY age(i.xmin) LIMIT 1)";

// One row for each pair of columns.
constexpr std::string_view foreign_keys_query = R"(
SELECT place, cn.nspname, c.relname, ca.attname, pn.nspname, p.relname, pa.attname, current_database()
FROM pg_constraint k CROSS JOIN unnest(conkey, confkey) WITH ORDINALITY pairs (child, parent, place)
JOIN pg_class c ON c.oid = conrelid JOIN pg_namespace cn ON cn.oid = c.relnamespace
JOIN pg_attribute ca ON ca.attrelid = conrelid AND ca.attnum = child
JOIN pg_class p ON p.oid = confrelid JOIN pg_namespace pn ON pn.oid = p.relnamespace
JOIN pg_attribute pa ON pa.attrelid = confrelid AND pa.attnum = parent
WHERE contype = 'f' AND {} IN (conrelid, confrelid) ORDER BY k.oid, place)";

constexpr std::string_view slot_query = R"(
SELECT confirmed_flush_lsn - '0/0', restart_lsn - '0/0', database = current_database(), active, wal_status = 'lost', plugin,
  (SELECT application_name FROM pg_stat_activity WHERE pid = active_pid), to_jsonb(s)->>'failover' = 'true', to_jsonb(s)->>'synced' = 'true'
FROM pg_replication_slots s WHERE slot_name = {})";

constexpr std::string_view earlier_slots_query = R"(
SELECT slot_name FROM pg_replication_slots
WHERE database = current_database() AND NOT active AND wal_status <> 'lost' AND restart_lsn - '0/0' <= {0}
ORDER BY abs(confirmed_flush_lsn - '0/0' - {0}))";

// A slot does not say which publication it reads. Only the command of an active reader does.
constexpr std::string_view other_readers_query = R"(
SELECT slot_name FROM pg_replication_slots s LEFT JOIN pg_stat_activity ON pid = active_pid
WHERE plugin = 'pgoutput' AND s.database = current_database() AND slot_name <> {0}
  AND NOT coalesce(query ~ '^START_REPLICATION.*publication_names' AND strpos(lower(substring(query FROM 'publication_names.*')), lower({1})) = 0, false))";

constexpr std::string_view altered_query = R"(
SELECT DISTINCT attrelid FROM pg_attribute a JOIN pg_type t ON typrelid = attrelid, pg_replication_slots
WHERE slot_name = {} AND attnum > 0 AND a.xmin::text <> t.xmin::text AND age(a.xmin) BETWEEN 0 AND age(catalog_xmin))";

Oid oid_in(const postgres::Rows& rows, int row, int column) { return static_cast<Oid>(rows.integer(row, column)); }

RelationName name_in(const postgres::Rows& rows, int row) {
  return {rows.text(row, 0), rows.text(row, 1), rows.text(row, 2)};
}

}  // namespace

TaskResult<std::vector<RelationName>> list_relations(postgres::Connection& connection, std::string_view kinds,
                                                     std::string_view schema_pattern) {
  HW_ASSIGN(
      const postgres::Rows rows,
      connection.query(fmt::format("{} WHERE strpos({}, relkind::text) > 0 AND nspname LIKE {} AND {} ORDER BY 1, 2",
                                   names_query, quote_literal(kinds), quote_literal(schema_pattern), is_user_schema)));
  return map_rows(rows, [&](int row) { return name_in(rows, row); });
}

TaskResult<std::optional<RelationName>> find_name(postgres::Connection& connection, const TableId& table) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format("{} WHERE c.oid = {}", names_query, table.sql())));
  if (rows.size() == 0) return std::nullopt;
  return name_in(rows, 0);
}

TaskResult<Oid> read_newest_id(postgres::Connection& connection) {
  HW_ASSIGN(const postgres::Rows rows, connection.query("SELECT oid FROM pg_class ORDER BY oid DESC LIMIT 1"));
  return oid_in(rows, 0, 0);
}

TaskResult<bool> was_renamed(postgres::Connection& connection, Oid table) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(renamed_query, table)));
  return rows.flag(0, 0);
}

TaskResult<std::optional<Command>> find_alteration(postgres::Connection& connection, Oid table) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(alteration_query, table)));
  if (rows.size() == 0) return std::nullopt;
  return Command{oid_in(rows, 0, 0), oid_in(rows, 0, 1)};
}

TaskResult<std::set<Oid>> list_blank(postgres::Connection& connection, std::span<const Oid> tables) {
  HW_ASSIGN(const postgres::Rows rows,
            connection.query(fmt::format("SELECT id FROM unnest('{{{}}}'::oid[]) id WHERE pg_relation_size(id) = 0",
                                         fmt::join(tables, ","))));
  return map_rows<std::set>(rows, [&](int row) { return oid_in(rows, row, 0); });
}

TaskResult<bool> is_readable_table(postgres::Connection& connection, const TableId& table) {
  HW_ASSIGN(const postgres::Rows rows,
            connection.query(
                "SELECT relkind IN ('r', 'p') AND has_table_privilege(oid, 'SELECT') FROM pg_class WHERE oid = " +
                table.sql()));
  return rows.flag(0, 0);
}

TaskResult<std::vector<Table>> read_tables(postgres::Connection& connection, std::string_view publication) {
  const std::string name = quote_literal(publication);
  const std::string schema_entry =
      PQserverVersion(connection.native()) >= 15'00'00 ? fmt::format(schema_entry_query, name) : "NULL";
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(tables_query, name, is_user_schema, schema_entry)));
  return map_rows(rows, [&](int row) {
    return Table{
        .id = oid_in(rows, row, 0),
        .schema = rows.text(row, 1),
        .name = rows.text(row, 2),
        .is_partitioned = rows.flag(row, 3),
        .has_foreign_partition = rows.flag(row, 19),
        .parent = oid_in(rows, row, 4),
        .is_logged = rows.flag(row, 5),
        .replica_identity = rows.text(row, 6),
        .has_identity = rows.flag(row, 7),
        .is_published = rows.flag(row, 8),
        .is_member = !rows.is_null(row, 9),
        .published_columns = rows.is_null(row, 10) ? Json() : Json::parse(rows.text(row, 10)).value_or(Json()),
        .row_filter = rows.text(row, 11),
        .versions = {rows.integer(row, 12), oid_in(rows, row, 13), oid_in(rows, row, 9), oid_in(rows, row, 14)},
        .storage = {oid_in(rows, row, 0),
                    oid_in(rows, row, 15),
                    {oid_in(rows, row, 16), oid_in(rows, row, 17)},
                    oid_in(rows, row, 18),
                    rows.flag(row, 5)},
        .generated = rows.text(row, 20),
        .generated_in_identity = rows.text(row, 21)};
  });
}

TaskResult<std::map<Oid, Access>> read_access(postgres::Connection& connection) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(access_query, is_user_schema)));
  std::map<Oid, Access> access;
  for (int row = 0; row < rows.size(); ++row)
    access[oid_in(rows, row, 0)] = {rows.flag(row, 1), rows.flag(row, 2), rows.flag(row, 3)};
  return access;
}

TaskResult<std::vector<ForeignKey>> read_foreign_keys(postgres::Connection& connection, const TableId& table) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(foreign_keys_query, table.sql())));
  std::vector<ForeignKey> keys;
  for (int row = 0; row < rows.size(); ++row) {
    if (keys.empty() || rows.integer(row, 0) == 1)
      keys.push_back({{rows.text(row, 1), rows.text(row, 2), rows.text(row, 7)},
                      {rows.text(row, 4), rows.text(row, 5), rows.text(row, 7)}});
    keys.back().child_columns.push_back(rows.text(row, 3));
    keys.back().parent_columns.push_back(rows.text(row, 6));
  }
  return keys;
}

TaskResult<std::optional<Attachment>> find_attachment(postgres::Connection& connection, Oid partition) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(attachment_query, partition)));
  if (rows.size() == 0) return std::nullopt;
  return Attachment{rows.text(0, 0), {oid_in(rows, 0, 1), oid_in(rows, 0, 2)}, rows.flag(0, 3)};
}

TaskResult<std::optional<Publication>> find_publication(postgres::Connection& connection, std::string_view name) {
  HW_ASSIGN(const postgres::Rows rows,
            connection.query("SELECT pubinsert, pubupdate, pubdelete, pubtruncate, pubviaroot, puballtables, "
                             "concat(hashtext(to_jsonb(p)::text), ':', p.xmin), to_jsonb(p)->>'pubgencols' = 's', "
                             "obj_description(oid, 'pg_publication') FROM pg_publication p WHERE pubname = " +
                             quote_literal(name)));
  if (rows.size() == 0) return std::nullopt;
  std::string operations;
  for (int column = 0; const char operation : Publication().operations)
    if (rows.flag(0, column++)) operations += operation;
  return Publication{rows.flag(0, 4), rows.flag(0, 5), operations, rows.text(0, 6), rows.flag(0, 7), rows.text(0, 8)};
}

TaskResult<std::optional<Slot>> find_slot(postgres::Connection& connection, std::string_view name) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(slot_query, quote_literal(name))));
  if (rows.size() == 0) return std::nullopt;
  return Slot{rows.integer(0, 0), rows.integer(0, 1), rows.flag(0, 2), rows.flag(0, 3), rows.flag(0, 4),
              rows.text(0, 5),    rows.text(0, 6),    rows.flag(0, 7), rows.flag(0, 8)};
}

TaskResult<std::string> find_slot_before(postgres::Connection& connection, std::int64_t position) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(earlier_slots_query, position)));
  return rows.text(0, 0);
}

TaskResult<std::string> find_other_reader(postgres::Connection& connection, std::string_view slot,
                                          std::string_view publication) {
  HW_ASSIGN(const postgres::Rows rows,
            connection.query(fmt::format(other_readers_query, quote_literal(slot), quote_literal(publication))));
  return rows.text(0, 0);
}

TaskResult<std::set<Oid>> list_altered_since_slot(postgres::Connection& connection, std::string_view slot) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(altered_query, quote_literal(slot))));
  return map_rows<std::set>(rows, [&](int row) { return oid_in(rows, row, 0); });
}

}  // namespace highwater::connect::postgres_catalog
