// Drives mysql_schema::Catalog for tests/connect/support/mysql_ddl.py. Arguments: mysql or mariadb, the version and the
// server's character set. Each input line is a query event as JSON; the answer is a line with all tables, or with an
// error.
#include <iostream>
#include <iterator>
#include <string>

#include "common/foundation/json/json.h"
#include "connect/connectors/mysql/schema/catalog.h"

namespace {

using highwater::Json;
using namespace highwater::connect::mysql_schema;

constexpr const char* type_names[] = {"tinyint", "smallint", "mediumint", "int",    "bigint",    "decimal",   "float",
                                      "double",  "bit",      "date",      "time",   "datetime",  "timestamp", "year",
                                      "char",    "varchar",  "text",      "binary", "varbinary", "blob",      "enum",
                                      "set",     "json",     "geometry",  "vector", "uuid",      "inet4",     "inet6"};
static_assert(std::size(type_names) == static_cast<int>(DataType::inet6) + 1);

Json describe(const Column& column) {
  using enum Default::Kind;
  const Default::Kind kind = column.default_value.kind;
  Json json = Json::object({{"name", column.name},
                            {"type", type_names[static_cast<int>(column.type)]},
                            {"length", column.length ? Json(*column.length) : Json()},
                            {"scale", column.scale ? Json(*column.scale) : Json()},
                            {"unsigned", column.is_unsigned},
                            {"zerofill", column.zerofill},
                            {"charset", column.charset},
                            {"nullable", column.nullable},
                            {"has_default", kind != none && kind != null},
                            {"auto_increment", column.auto_increment},
                            {"generated", column.generated},
                            {"invisible", column.invisible},
                            {"comment", column.comment}});
  Json& labels = json.add("labels", Json::array());
  for (const std::string& label : column.labels) labels.push(label);
  return json;
}

Json describe(const Table& table) {
  Json json = Json::object(
      {{"charset", table.charset}, {"hidden", table.max_hidden_columns}, {"implicit_period", table.implicit_period}});
  Json& columns = json.add("columns", Json::array());
  for (const Column& column : table.columns) columns.push(describe(column));
  Json& key = json.add("key", Json::array());
  for (const std::string& name : table.key) key.push(name);
  Json& unique = json.add("unique", Json::object());
  for (const Index& index : table.indexes) {
    if (index.kind == Index::Kind::other) continue;
    Json& parts = unique.add(index.name, Json::array());
    for (const Index::Part& part : index.parts) parts.push(part.column);
  }
  return json;
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 4) return 2;
  Catalog catalog(
      {.mariadb = std::string(arguments[1]) == "mariadb", .version = std::stoi(arguments[2]), .charset = arguments[3]});
  for (std::string line; std::getline(std::cin, line);) {
    const Json event = Json::parse(line).value();
    const auto effect = catalog.apply(event["statement"].text(),
                                      {.database = event["database"].text(),
                                       .sql_mode = std::stoull(event["sql_mode"].text()),
                                       .explicit_defaults_for_timestamp = event["explicit_defaults"] == Json(true),
                                       .failed = event["failed"] == Json(true)});
    Json answer = Json::object();
    if (!effect) answer.add("error", effect.error().text);
    if (effect && !effect->unknown.empty()) answer.add("error", effect->unknown[0].cause);
    Json& tables = answer.add("tables", Json::object());
    for (const auto& table : catalog.tables()) tables.add(table->id.to_string(), describe(*table));
    std::cout << answer.dump() << std::endl;
  }
}
