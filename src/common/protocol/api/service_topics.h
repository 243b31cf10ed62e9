// The topics in which brokers and services keep their state, and what deleting one destroys. The cluster does not mark
// a service's topic, so it is recognized by its default name or a customary variant, such as docker-connect-configs.
#pragma once

#include <optional>
#include <string_view>

#include "common/protocol/api/internal_topics.h"

namespace highwater::api {

// One sentence for a person who is about to delete the topic or its records. Nothing for a user's topic.
constexpr std::optional<std::string_view> loss_if_deleted(std::string_view topic) {
  if (topic == group_offsets_topic)
    return "All consumer groups would lose their committed offsets, and then skip records or read them again.";
  if (topic == transaction_state_topic)
    return "Open transactions could never end, and would block read_committed consumers.";
  if (topic == share_group_state_topic) return "All share groups would forget which records were acknowledged.";
  if (topic == "__remote_log_metadata")
    return "Records in remote storage would be unreadable, unless a running broker still knows their segments.";
  if (topic == "_schemas")
    return "The schema registry would lose all schemas, and records that were written with them would be unreadable.";
  if (topic.starts_with("_confluent-ksql-")) {
    if (topic.ends_with("_command_topic")) return "The SQL server would lose all streams, tables and queries.";
    if (topic.ends_with("_command_key")) return "The SQL server would lose the key that signs its stored statements.";
    return "A SQL query would lose its state or the records that it is processing.";
  }
  const auto is_connect_topic = [topic](std::string_view role) {
    if (!topic.ends_with(role)) return false;
    std::string_view stem = topic.substr(0, topic.size() - role.size());
    if (stem.ends_with("-cluster")) stem.remove_suffix(std::string_view("-cluster").size());
    return stem.substr(stem.find_last_of("-_.") + 1) == "connect";
  };
  if (is_connect_topic("-configs")) return "Connect would lose all connectors and their settings.";
  if (is_connect_topic("-offsets"))
    return "Source connectors would lose their positions, and then skip data or copy it again.";
  if (is_connect_topic("-status") || is_connect_topic("-statuses"))
    return "Connect would lose the status of its connectors and tasks.";
  return std::nullopt;
}

// Unlike is_internal_topic(), this includes the services' topics.
constexpr bool holds_platform_state(std::string_view topic) { return loss_if_deleted(topic).has_value(); }

}  // namespace highwater::api
