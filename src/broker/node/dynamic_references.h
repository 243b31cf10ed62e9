// References to config providers in the dynamic ssl.* settings of a listener. Whoever may alter the cluster's
// configuration writes them, so only the node's file can declare a provider and say what it may read. The stored
// values keep their references, and DescribeConfigs never shows what they resolve to.
#pragma once

#include <string>

#include "common/foundation/base/properties.h"
#include "common/machines/configs/dynamic_broker.h"

namespace highwater::node {

struct ListenerConfig {
  Properties values;
  std::string resolved_key;  // a key with a reference whose value messages would quote; empty if there is none

  // `cause`, unless it might quote a resolved value.
  Failure without_secrets(Failure cause) const;
};

// The effective configuration, with the references resolved that concern the listener. Blocks on files.
Result<ListenerConfig> resolve_listener_config(const configs::BrokerLayers& layers, const std::string& listener);

}  // namespace highwater::node
