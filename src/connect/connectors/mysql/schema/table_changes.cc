#include "connect/connectors/mysql/schema/table_changes.h"

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

namespace highwater::connect::mysql_schema {
namespace {

using serde::Schema;
using serde::Type;
using serde::Value;

std::string in_quotes(std::string_view text, char quote) {
  std::string out(1, quote);
  for (const char c : text) out.append(c == quote ? 2 : 1, c);
  return out + quote;
}

std::string quoted_id(const TableId& id) { return in_quotes(id.database, '"') + "." + in_quotes(id.table, '"'); }

Json text_or_null(const std::string& text) { return text.empty() ? Json() : Json(text); }

Json comment_json(const std::string& comment, Comments comments) {
  return comments == Comments::include ? text_or_null(comment) : Json();
}

Json column_json(const Table& table, std::size_t index, Comments comments) {
  const Column& column = table.columns[index];
  Json json = Json::object({{"name", column.name},
                            {"jdbcType", column.jdbc_type},
                            {"typeName", column.type_name},
                            {"typeExpression", column.type_name},
                            {"charsetName", column.type_name == "JSON" ? Json() : text_or_null(column.charset)}});
  if (column.length) json.add("length", *column.length);
  if (column.scale) json.add("scale", *column.scale);
  json.add("position", index + 1);
  json.add("optional", column.nullable);
  json.add("autoIncremented", column.auto_increment);
  json.add("generated", column.auto_increment);  // Debezium does not mean computed columns
  json.add("comment", comment_json(column.comment, comments));
  json.add("hasDefaultValue", column.nullable || column.default_value.kind != Default::Kind::none);
  if (auto expression = default_expression(column)) json.add("defaultValueExpression", std::move(*expression));
  Json& labels = json.add("enumValues", Json::array());
  for (const std::string& label : column.labels) labels.push(in_quotes(label, '\''));
  return json;
}

Json table_json(const Table& table, Comments comments) {
  Json json = Json::object({{"defaultCharsetName", table.charset}});
  Json& key = json.add("primaryKeyColumnNames", Json::array());
  for (const std::string& name : table.key) key.push(name);
  Json& columns = json.add("columns", Json::array());
  for (std::size_t i = 0; i < table.columns.size(); ++i) columns.push(column_json(table, i, comments));
  json.add("attributes", Json::array());
  return json;
}

Value to_value(const Json& json, const Schema& schema) {
  if (json.is_null()) return {};
  if (json.is_string()) return Value::string(json.text());
  if (json.is_bool()) return Value::boolean(*json.as_bool());
  if (json.is_number()) return Value::int32(static_cast<std::int32_t>(json.as_int().value_or(0)));
  std::vector<Value> items;
  if (json.is_array()) {
    for (const Json& item : json.items()) items.push_back(to_value(item, schema.element()));
    return Value::array(std::move(items));
  }
  for (const serde::Field& field : schema.fields()) {
    const Json& member = json[field.name];
    items.push_back(field.name == "enumValues" && member.size() == 0 ? Value() : to_value(member, field.schema));
  }
  return Value::structure(std::move(items));
}

Schema named_struct(const std::string& name, std::vector<serde::Field> fields) {
  return Schema::structure(std::move(fields)).with_name("io.debezium.connector.schema." + name).with_version(1);
}

}  // namespace

std::optional<std::string> default_expression(const Column& column) {
  using enum Default::Kind;
  const Default::Kind kind = column.default_value.kind;
  if (kind == now) return "1970-01-01 00:00:00";
  if (kind == none || kind == null || kind == hex || kind == expression) return std::nullopt;
  return column.default_value.text;
}

Json table_changes_json(std::span<const TableChange> changes, Comments comments) {
  Json all = Json::array();
  for (const TableChange& change : changes) {
    const char* type = change.kind == TableChange::Kind::create  ? "CREATE"
                       : change.kind == TableChange::Kind::alter ? "ALTER"
                                                                 : "DROP";
    Json& json = all.push(Json::object({{"type", type}, {"id", quoted_id(change.id)}}));
    if (change.previous_id) json.add("previousId", quoted_id(*change.previous_id));
    if (!change.table) continue;
    json.add("table", table_json(*change.table, comments));
    json.add("comment", comment_json(change.table->comment, comments));
  }
  return all;
}

Schema table_changes_schema() {
  const Schema text = Schema(Type::string).optional();
  const Schema number = Schema(Type::int32).optional();
  const Schema flag = Schema(Type::boolean).optional();
  const Schema texts = Schema::array(Type::string).optional();
  const Schema column = named_struct("Column", {{"name", Type::string},
                                                {"jdbcType", Type::int32},
                                                {"nativeType", number},
                                                {"typeName", Type::string},
                                                {"typeExpression", text},
                                                {"charsetName", text},
                                                {"length", number},
                                                {"scale", number},
                                                {"position", Type::int32},
                                                {"optional", flag},
                                                {"autoIncremented", flag},
                                                {"generated", flag},
                                                {"comment", text},
                                                {"defaultValueExpression", text},
                                                {"enumValues", texts}});
  const Schema table = named_struct("Table", {{"defaultCharsetName", text},
                                              {"primaryKeyColumnNames", texts},
                                              {"columns", Schema::array(column)},
                                              {"comment", text}});
  return Schema::array(
      named_struct("Change", {{"type", Type::string}, {"id", Type::string}, {"table", table.optional()}}));
}

Value table_changes_value(std::span<const TableChange> changes, Comments comments) {
  Json all = table_changes_json(changes, comments);
  for (Json& change : all.items()) {
    if (Json* table = change.find("table")) table->add("comment", change["comment"]);
  }
  return to_value(all, table_changes_schema());
}

}  // namespace highwater::connect::mysql_schema
