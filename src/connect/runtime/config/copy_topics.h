// The topics of a declared copy never expire, since a new reader needs them to have every row. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "connect/runtime/config/connector_config.h"

namespace highwater::connect {

inline constexpr std::int64_t day_ms = 86'400'000;
inline constexpr std::int64_t default_history_ms = 7 * day_ms;

// False for a sink, and for a copy's heartbeats and transaction metadata.
bool holds_copied_rows(const Config& own, const std::string& topic);
// False if a topic may have the events of several tables, since one table's delete or truncate would then remove the
// others' events.
bool has_topic_for_each_table(const ConnectorConfig& config);

// These two change nothing if the topic's settings choose a retention or compaction.
void keep_all_events(kafka::NewTopic& topic);
// Nor does this one if they choose any cleanup policy. Without a key, only truncates end the history.
enum class RowKey : bool { no, yes };
void bound_history(kafka::NewTopic& topic, RowKey key);

}  // namespace highwater::connect
