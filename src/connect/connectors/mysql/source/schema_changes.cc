#include "connect/connectors/mysql/source/schema_changes.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>
#include <span>

#include "common/foundation/base/utf8.h"
#include "connect/connectors/mysql/client/quoting.h"
#include "connect/connectors/mysql/schema/table_changes.h"

namespace highwater::connect::mysql_source {
namespace {

using mysql_schema::TableChange;

Record change_record(const std::string& ddl, const TableId& id, std::span<const TableChange> changes,
                     const SchemaChanges& topic) {
  const Options& options = topic.options;
  const std::string base = "io.debezium.connector." + options.connector_name + ".SchemaChange";
  const Schema text = Schema(Type::string).optional();
  const Schema key = Schema::structure({{"databaseName", Type::string}}).with_name(base + "Key").with_version(1);
  const SourceBlock source(options, id);
  const Value database = Value::string(id.database);
  const Schema schema = Schema::structure({{"source", source.schema()},
                                           {"ts_ms", Type::int64},
                                           {"databaseName", text},
                                           {"schemaName", text},
                                           {"ddl", text},
                                           {"tableChanges", mysql_schema::table_changes_schema()}});
  Value block = source.at(topic.origin);
  // In Debezium, a statement from the binlog has an empty table where one from a snapshot has none.
  if (id.table.empty() && topic.origin.snapshot.is_null())
    block.mutable_items()[*source.schema().field_index("table")] = Value::string("");
  Value value =
      Value::structure({std::move(block),
                        Value::int64(topic.origin.now_us / 1000),
                        database,
                        {},
                        Value::string(is_utf8(ddl) ? ddl : printable(ddl)),
                        table_changes_value(changes, mysql_schema::Comments{options.types.includes_comments})});
  return {.topic = options.prefix,
          .key = {key, Value::structure({database})},
          .value = {schema.with_name(base + "Value").with_version(1), std::move(value)},
          .partition = 0};
}

bool begins_with(std::string_view ddl, std::string_view words) {
  const auto upper = [](char letter) { return std::toupper(static_cast<unsigned char>(letter)); };
  return std::ranges::equal(trim(ddl).substr(0, words.size()), words, {}, upper);
}

}  // namespace

void SchemaChanges::add_statement(const std::string& ddl, const mysql_schema::Effect& effect) const {
  // An index that cannot become the key changes nothing that these records describe.
  if (begins_with(ddl, "CREATE INDEX ")) return records.push_back(change_record(ddl, {effect.database}, {}, *this));
  if (effect.changes.empty())
    records.push_back(
        change_record(ddl, effect.tables.empty() ? TableId{effect.database} : effect.tables[0], {}, *this));
  const std::string drop = begins_with(ddl, "DROP TABLE IF EXISTS ") ? "DROP TABLE IF EXISTS " : "DROP TABLE ";
  const bool is_drop = begins_with(ddl, drop);
  for (const TableChange& change : effect.changes) {
    const TableId& id = change.id;
    records.push_back(
        change_record(is_drop ? drop + mysql::quote_name(id.database, id.table) : ddl, id, {&change, 1}, *this));
  }
}

void SchemaChanges::add_charset(const std::string& charset, const std::string& collation) const {
  records.push_back(change_record(fmt::format("SET character_set_server={}, collation_server={}", charset, collation),
                                  {}, {}, *this));
}

void SchemaChanges::add_drop(const TableId& table) const {
  const TableChange change{.kind = TableChange::Kind::drop, .id = table};
  records.push_back(change_record("DROP TABLE IF EXISTS " + mysql::quote_name(table.database, table.table), table,
                                  {&change, 1}, *this));
}

void SchemaChanges::add_database(const std::string& database, const Definition& definition) const {
  const std::string name = mysql::quote_name(database);
  for (const std::string& ddl :
       {"DROP DATABASE IF EXISTS " + name,
        fmt::format("CREATE DATABASE {} CHARSET {} COLLATE {}", name, definition.charset, definition.collation),
        "USE " + name})
    records.push_back(change_record(ddl, {database}, {}, *this));
}

}  // namespace highwater::connect::mysql_source
