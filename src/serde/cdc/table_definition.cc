#include "serde/cdc/table_definition.h"

#include "serde/plain/envelope_schema.h"

namespace highwater::cdc {

std::string TableDefinition::to_text() const {
  Json json = Json::object({{"connector", connector}, {"schemaName", schema_name}, {"tableName", table_name}});
  if (is_dropped) {
    json.add("dropped", true);
    return json.dump();
  }
  if (key) json.add("key", serde::to_envelope_schema(key, {}));
  json.add("envelope", serde::to_envelope_schema(envelope, {}));
  json.add("types", column_types_text(types));
  json.add("keyFormat", key_format);
  json.add("valueFormat", value_format);
  json.add("hasSchemas", has_schemas);
  return json.dump();
}

std::optional<TableDefinition> TableDefinition::parse(std::string_view text) {
  const Json json = Json::parse(text).value_or(Json());
  if (!json["connector"].is_string()) return std::nullopt;
  TableDefinition table{json["connector"].text(), json["schemaName"].text(), json["tableName"].text(),
                        json["dropped"].as_bool().value_or(false)};
  if (table.is_dropped) return table;
  const auto key = serde::from_envelope_schema(json["key"]);
  const auto envelope = serde::from_envelope_schema(json["envelope"]);
  if (!key || !envelope || !*envelope || envelope->type() != Type::structure) return std::nullopt;
  table.key = *key;
  table.envelope = *envelope;
  table.types = parse_column_types(json["types"].text());
  table.key_format = json["keyFormat"].text();
  table.value_format = json["valueFormat"].text();
  table.has_schemas = json["hasSchemas"].as_bool().value_or(true);
  return table;
}

}  // namespace highwater::cdc
