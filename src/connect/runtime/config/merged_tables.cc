#include "connect/runtime/config/merged_tables.h"

#include <algorithm>

namespace highwater::connect {
namespace {

constexpr char merged_tables_key[] = "highwater.merged.tables";

// A RegexRouter with a group in its replacement usually only renames topics.
bool routes_to_one_topic(const TransformConfig& step) {
  const auto& [type, settings] = step.transform;
  return type != nullptr && (type->name.ends_with(".ByLogicalTableRouter") ||
                             (type->name.ends_with(".RegexRouter") && !settings.text("replacement").contains('$')));
}

// Later releases store the filters. Debezium's offsets have neither of the other members.
bool is_offset_of_first_release(const Json& offset) {
  return !offset.contains("filters") && (offset.contains("open_changes") || offset.contains("history"));
}

}  // namespace

bool may_merge_tables(const ConnectorConfig& config) {
  return std::ranges::count(config.type->keys, std::string_view(merged_tables_key), &ConfigKey::name) > 0 &&
         !config.own.has(merged_tables_key) && !config.own.has("highwater.copy") &&
         std::ranges::any_of(config.transforms, routes_to_one_topic);
}

std::optional<Config> with_inherited_merging(const ConnectorConfig& config, SourceContext& context) {
  if (!may_merge_tables(config)) return std::nullopt;
  const Json offset = context.offset(Json::object({{"server", config.own.text("topic.prefix")}}));
  if (!offset.contains("merged") && !is_offset_of_first_release(offset)) return std::nullopt;
  context.log().warn(
      "{} is not set and is treated as true, as in earlier runs, because the transforms merge tables into one topic. "
      "With true, the connector sends truncate events only for TRUNCATE statements. Set it explicitly: to false if "
      "only Highwater's JDBC and Iceberg sinks, which truncate only the rows of the affected source table, write these "
      "topics to tables, otherwise to true",
      merged_tables_key);
  Properties values = config.own.values();
  values[merged_tables_key] = "true";
  return Config(config.type->keys, values);
}

}  // namespace highwater::connect
