#include "connect/connectors/web/elasticsearch/index_fields.h"

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "connect/connectors/web/elasticsearch/documents.h"
#include "serde/cdc/event.h"

namespace highwater::connect::elasticsearch {
namespace {

constexpr int sampled_documents = 10;

bool counts_days(const Schema& schema) {
  const auto time = cdc::time_type_of(schema);
  return schema.type() == Type::date || (time && time->kind == cdc::TimeType::Kind::date && time->unit_ns > 0);
}

// As mapping_of() names them.
std::vector<serde::Field> properties_of(const Schema& schema) {
  if (schema.type() == Type::map) return {{"key", schema.key()}, {"value", schema.value()}};
  if (schema.type() != Type::structure) return {};
  return {schema.fields().begin(), schema.fields().end()};
}

bool has_days(const Schema& schema) {
  if (schema.type() == Type::array) return has_days(schema.element());
  return counts_days(schema) || std::ranges::any_of(properties_of(schema), has_days, &serde::Field::schema);
}

// The server takes a name with dots for nested objects.
const Json& property_in(const Json& mapping, std::string_view name) {
  const std::size_t dot = name.find('.');
  if (dot == std::string_view::npos || mapping["properties"].contains(name)) return mapping["properties"][name];
  return property_in(mapping["properties"][name.substr(0, dot)], name.substr(dot + 1));
}

// A text counts too: an ingest pipeline may have made it of days.
bool has_other_unit(const Json& source) {
  if (source.is_number() || source.is_string()) return source.as_int().value_or(1) % day_ms != 0;
  return std::ranges::any_of(source.items(), has_other_unit) ||
         std::ranges::any_of(source.members(), has_other_unit, &Json::Member::value);
}

struct DateSearch {
  Servers& servers;
  std::string index_path;
  std::vector<std::string>& in_days;

  TaskResult<bool> has_days_at(const std::string& path) const {
    const Json query = Json::object({{"size", sampled_documents},
                                     {"_source", path},
                                     {"query", Json::object({{"exists", Json::object({{"field", path}})}})}});
    HW_ASSIGN(const http::Response response, servers.call("POST", index_path + "/_search", query.dump()));
    if (!response.ok()) return true;  // it cannot be ruled out
    const Json found = body_of(response);
    if (found["_shards"]["successful"] != found["_shards"]["total"])
      return repeatable("Some shards of an index are not available");
    return std::ranges::any_of(found["hits"]["hits"].items(),
                               [](const Json& hit) { return has_other_unit(hit["_source"]); });
  }

  TaskResult<Json> dates_in(const Schema& schema, const Json& mapping, const std::string& path) const {
    if (schema.type() == Type::array) return dates_in(schema.element(), mapping, path);
    if (counts_days(schema)) {
      const bool takes_milliseconds = !mapping.contains("format") || mapping["format"].text().contains("epoch_millis");
      if (!mapping["type"].text().starts_with("date") || !takes_milliseconds) return Json();
      HW_ASSIGN(const bool keeps_days, has_days_at(path));
      if (keeps_days) in_days.push_back(path);
      return keeps_days ? Json() : Json(true);
    }
    Json dates;
    for (const serde::Field& field : properties_of(schema)) {
      HW_ASSIGN(Json own, dates_in(field.schema, property_in(mapping, field.name),
                                   path.empty() ? field.name : path + "." + field.name));
      if (!own.is_null()) dates.add(field.name, std::move(own));
    }
    return dates;
  }
};

std::optional<cdc::NumberColumn> number_column(std::string_view type) {
  if (type == "byte" || type == "short" || type == "integer" || type.ends_with("long"))
    return cdc::NumberColumn::integers;
  if (type == "double" || type.ends_with("float")) return cdc::NumberColumn::fractions;
  return std::nullopt;
}

}  // namespace

bool IndexFields::matter_for(const Schema& schema) {
  return schema.type() == Type::structure && (cdc::is_captured_schema(schema.name()) || has_days(schema));
}

TaskResult<IndexFields> IndexFields::read(Servers& servers, const std::string& index, const Schema& schema) {
  const std::string path = "/" + http::escape(index);
  HW_ASSIGN(const http::Response response, servers.call("GET", path + "/_mapping"));
  const Json mapping = mapping_in(response);
  IndexFields fields;
  if (!response.ok()) fields.refusal = web::describe(server, response);
  const DateSearch search{servers, path, fields.dates_in_days};
  HW_ASSIGN(fields.dates, search.dates_in(schema, mapping, ""));
  for (std::size_t field = 0; cdc::is_captured_schema(schema.name()) && field < schema.fields().size(); ++field) {
    const auto column = number_column(property_in(mapping, schema.fields()[field].name)["type"].text());
    if (column && !serde::is_integer(schema.fields()[field].schema.type())) fields.numbers.emplace_back(field, *column);
  }
  return fields;
}

std::optional<std::size_t> IndexFields::changed_field(const Value& row) const {
  for (const auto& [field, column] : numbers)
    if (cdc::changes_as_number(row[field], column)) return field;
  return std::nullopt;
}

}  // namespace highwater::connect::elasticsearch
