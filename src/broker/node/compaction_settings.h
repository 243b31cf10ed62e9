// Reads the settings whose names begin with log.cleaner. Memory and speed are limits of the whole node, as in Kafka:
// the passes that may run at the same time, each on another core, get equal shares.
#pragma once

#include <cstddef>

#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "common/machines/configs/topic_settings.h"

namespace highwater::node {

// `broker`: the values that hold now, those that were set while it runs included.
engine::CompactionSettings compaction_settings(const configs::ConfigMap& broker, std::size_t cores);

}  // namespace highwater::node
