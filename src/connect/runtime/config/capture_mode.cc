#include "connect/runtime/config/capture_mode.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "common/http/message.h"
#include "connect/api/merging_router.h"
#include "connect/runtime/config/connector_classes.h"

namespace highwater::connect {
namespace {

// Empty if there is none, as in the next two functions.
std::string obstacle_in_settings(const Config& own) {
  const std::vector<std::string> skipped = own.list("skipped.operations");
  if (std::ranges::any_of(skipped, [](const std::string& operation) { return operation != "none"; }))
    return "skipped.operations leaves out changes";
  if (!own.has("skipped.operations") && own.text("truncate.handling.mode") == "skip")
    return "truncate.handling.mode leaves out truncates";
  const std::string& mode = own.text("snapshot.mode");
  if (mode == "initial_only") return "snapshot.mode=initial_only reads no changes";
  if (mode == "no_data" || mode == "never" || mode == "schema_only")
    return fmt::format("snapshot.mode={} leaves out the existing rows", mode);
  for (const std::string key : {"snapshot.include.collection.list", "snapshot.select.statement.overrides"})
    if (!own.text(key).empty()) return key + " leaves out existing rows";
  if (const std::string key = "event.processing.failure.handling.mode"; own.text(key) != "fail")
    return key + " skips rows";
  if (const std::string key = "event.converting.failure.handling.mode"; own.has(key) && own.text(key) != "fail")
    return key + " replaces values";
  if (!own.text("message.key.columns").empty())
    return "message.key.columns may give several rows one key; if it does not, set highwater.copy=true";
  return "";
}

// These leave an event's envelope as it is, also that of a truncate event, which has neither a key nor a row.
bool keeps_change_events(std::string_view type) {
  constexpr std::array harmless{"org.apache.kafka.connect.transforms.RegexRouter",
                                "org.apache.kafka.connect.transforms.InsertHeader",
                                "org.apache.kafka.connect.transforms.DropHeaders",
                                "org.apache.kafka.connect.transforms.Filter",
                                "org.apache.kafka.connect.transforms.InsertField$Value",
                                "org.apache.kafka.connect.transforms.ExtractField$Key",
                                "org.apache.kafka.connect.transforms.SetSchemaMetadata$Key",
                                "org.apache.kafka.connect.transforms.Cast$Key",
                                "io.debezium.transforms.ByLogicalTableRouter",
                                "io.debezium.connector.mysql.transforms.ReadToInsertEvent"};
  return std::ranges::any_of(harmless, [&](std::string_view name) { return names_class(type, name); });
}

bool names_one_table(const Config& own) {
  const std::vector<std::string> tables = own.list("table.include.list");
  return tables.size() == 1 && tables.front().find_first_of("*+?[|{") == std::string::npos;
}

std::string obstacle_in_transforms(const Properties& given, const Config& own) {
  for (const std::string_view alias : http::split_list(trimmed_value(given, "transforms"))) {
    if (!keeps_change_events(trimmed_value(given, fmt::format("transforms.{}.type", alias))))
      return fmt::format("the transform {} changes, drops or splits the events of a table", alias);
    // A consumer might apply the truncate event of one table to all.
    if (is_merging_router(given, alias) && !names_one_table(own) && !given.contains("highwater.merged.tables"))
      return fmt::format("the transform {} may merge tables into one topic, and highwater.merged.tables is not set",
                         alias);
  }
  return "";
}

std::string obstacle_in_topics(const Properties& given) {
  for (const auto& [key, value] : given)
    if (key.starts_with("topic.creation.") && key.ends_with(".cleanup.policy") && value.contains("compact"))
      return key + " chooses a compaction that may remove deletes before a reader has them";
  return "";
}

}  // namespace

Json CaptureMode::to_json() const {
  return is_copy() ? Json::object({{"mode", "copy"}}) : Json::object({{"mode", "events"}, {"reason", obstacle}});
}

std::optional<CaptureMode> capture_mode(const Properties& given) {
  const ConnectorClass* type = find_connector_class(trimmed_value(given, "connector.class"));
  if (type == nullptr || type->is_sink() ||
      std::ranges::count(type->keys, std::string_view(copy_key), &ConfigKey::name) == 0)
    return std::nullopt;
  const Config own(type->keys, given);
  if (!own.text(copy_key).empty()) return CaptureMode{own.flag(copy_key) ? "" : "highwater.copy is false"};
  CaptureMode mode{obstacle_in_transforms(given, own)};
  if (mode.is_copy()) mode.obstacle = obstacle_in_topics(given);
  if (mode.is_copy()) mode.obstacle = obstacle_in_settings(own);
  return mode;
}

void add_capture_mode(Properties& given) {
  if (!trimmed_value(given, copy_key).empty()) return;
  if (const auto mode = capture_mode(given)) given[copy_key] = mode->is_copy() ? "true" : "false";
}

}  // namespace highwater::connect
