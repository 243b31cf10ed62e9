#include "connect/connectors/iceberg/table/name_mapping.h"

#include <algorithm>
#include <utility>

namespace highwater::connect::iceberg {
namespace {

void remove_name(Json& mapped_fields, const std::string& name) {
  for (Json& mapped : mapped_fields.items()) {
    Json names = Json::array();
    for (const Json& other : mapped["names"].items())
      if (other.text() != name) names.push(other);
    mapped.set("names", std::move(names));
  }
}

void add_new_columns(Json& mapped_fields, const Field& parent, std::int32_t last_id) {
  for (const Field& child : parent.children) {
    if (child.id > last_id) {
      remove_name(mapped_fields, child.name);
      mapped_fields.push(Json::object({{"field-id", child.id}, {"names", Json::array({Json(child.name)})}}));
    }
    if (child.is_primitive()) continue;
    const auto entries = mapped_fields.items();
    const auto mapped =
        std::ranges::find_if(entries, [&](const Json& entry) { return as_id(entry["field-id"]) == child.id; });
    if (mapped == entries.end()) continue;
    Json nested = (*mapped)["fields"];
    add_new_columns(nested, child, last_id);
    if (nested.is_array()) mapped->set("fields", std::move(nested));
  }
}

}  // namespace

std::optional<std::string> extend_name_mapping(std::string_view mapping, const Field& root, std::int32_t last_id) {
  Json json = Json::parse(mapping).value_or(Json());
  if (!json.is_array()) return std::nullopt;
  add_new_columns(json, root, last_id);
  return json.dump();
}

}  // namespace highwater::connect::iceberg
