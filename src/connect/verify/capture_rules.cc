#include "connect/verify/capture_rules.h"

#include <fmt/core.h>

#include <utility>

#include "connect/api/lists.h"
#include "connect/api/scanning.h"

namespace highwater::connect::verify {

DroppedChanges dropped_changes(std::string_view skipped, std::string_view unpublished) {
  DroppedChanges dropped;
  for (const auto& [letters, cause] :
       {std::pair(unpublished, "the publication"), std::pair(skipped, "skipped.operations")}) {
    if (letters.contains('c') || letters.contains('u'))
      dropped.doubt = fmt::format("{} leaves out inserts or updates", cause);
    if (letters.contains('d')) dropped.keeps_deleted = fmt::format("{} leaves out deletes", cause);
  }
  return dropped;
}

std::string postgres_loss(const comparison::ColumnType& type, std::string_view interval_mode) {
  const bool loses_months = type.kind == comparison::Kind::interval && interval_mode != "string";
  if (!loses_months && type.kind != comparison::Kind::zoned_time) return {};
  return fmt::format("the {}; to send the full value, add {}{} to the source's highwater.text.types",
                     loses_months ? "number of months" : "time zone", type.is_array ? "_" : "", type.name);
}

// As a pattern, the name could match other tables too.
Json signal_about(const std::string& schema, const std::string& table) {
  return Json::object({{"data-collections", Json::array({fmt::format("\"{}\".\"{}\"", schema, table)})}});
}

Json repair_request(const std::string& schema, const std::string& table, std::span<const comparison::Column> columns,
                    std::span<const comparison::Key> keys, const std::string& sink) {
  Json data = signal_about(schema, table);
  data.add("repair", sink);
  if (keys.empty()) return data;
  Json values = Json::array();
  for (const comparison::Key& key : keys) {
    Json& row = values.push(Json::array());
    for (std::size_t i = 0; i < columns.size(); ++i) {
      std::string text = key[i].value_or("");
      if (columns[i].type.kind == comparison::Kind::bytes) append_hex(text = "\\x", key[i].value_or(""));
      row.push(std::move(text));
    }
  }
  Json& list = data.add("keys", Json::object({{"columns", json_array(columns, &comparison::Column::name)}}));
  list.add("values", std::move(values));
  return data;
}

}  // namespace highwater::connect::verify
