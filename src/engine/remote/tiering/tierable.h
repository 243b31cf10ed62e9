// Kafka: UnifiedLog.isRemoteLogEnabled.
#pragma once

#include <string_view>

#include "machines/tiering/metadata_records.h"
#include "protocol/api/internal_topics.h"

namespace highwater::engine {

// False for the topics that brokers load from their own disks. remote.storage.enable has no effect on them.
constexpr bool is_tierable(std::string_view topic) {
  return !api::is_internal_topic(topic) && topic != tiering::metadata_topic;
}

}  // namespace highwater::engine
