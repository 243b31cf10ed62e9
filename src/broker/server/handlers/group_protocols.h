// Which of the newer group protocols may be used: the cluster must have finalized the feature, and the broker must
// allow the protocol. Kafka: KafkaApis.isConsumerGroupProtocolEnabled and its siblings.
#pragma once

#include <algorithm>
#include <string>

#include "broker/server/network/request_context.h"
#include "common/machines/configs/broker_settings.h"
#include "common/machines/configs/values.h"

namespace highwater::server {

inline bool speaks_consumer_protocol(const RequestContext& context) {
  return context.doors.settings->consumer_group_protocol && context.image->feature_level("group.version") >= 1;
}

// As in Kafka 4.3, group.coordinator.rebalance.protocols has no say here.
inline bool serves_share_groups(const RequestContext& context) {
  return context.image->feature_level("share.version") >= 1;
}

inline bool serves_streams_groups(const RequestContext& context) {
  const configs::ConfigReader config(configs::Scope::broker, context.doors.settings->text);
  return context.image->feature_level("streams.version") >= 1 &&
         std::ranges::any_of(config.list("group.coordinator.rebalance.protocols"),
                             [](const std::string& name) { return name == "streams"; });
}

}  // namespace highwater::server
