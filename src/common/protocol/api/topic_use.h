// What brokers and tools agree on to find the users of a topic; see docs/dev/formats/topic-use.md.
#pragma once

#include <cstdint>
#include <string_view>

#include "common/protocol/api/service_topics.h"

namespace highwater::api {

// In Highwater's own fields of ListGroups.
enum class GroupTopicUse : std::int8_t { input = 0, state = 1, dead_letters = 2 };

// The protocol types of the groups in which Connect workers and SQL servers find each other.
inline constexpr std::string_view connect_group_protocol = "connect";
inline constexpr std::string_view sql_group_protocol = "highwater-sql";

// How the groups of sink connectors and of queries begin.
inline constexpr std::string_view sink_group_prefix = "connect-";
inline constexpr std::string_view sql_name_prefix = "_confluent-ksql-";

// One of these two, or empty.
constexpr std::string_view service_prefix_of_group(std::string_view group) {
  if (group.starts_with(sink_group_prefix)) return sink_group_prefix;
  return group.starts_with(sql_name_prefix) ? sql_name_prefix : std::string_view();
}

// Each Connect cluster and each SQL service has one such topic once it has work, unless Connect's has an unusual name.
constexpr bool is_connect_config_topic(std::string_view topic) {
  return topic.ends_with("-configs") && !topic.starts_with(sql_name_prefix) && holds_platform_state(topic);
}
constexpr bool is_sql_command_topic(std::string_view topic) {
  return topic.starts_with(sql_name_prefix) && topic.ends_with("_command_topic");
}

}  // namespace highwater::api
