// The SASL side of NodeSecurity: the rules between a node's SASL settings and its listeners.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/foundation/base/log.h"
#include "common/link/security.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::auth {
struct SaslListener;
}

namespace highwater::node {

// By name. Null for a listener that this node only connects to.
using SaslListeners = std::map<std::string, std::shared_ptr<const auth::SaslListener>>;

// The credentials for `listener` of other nodes. `own` is this node's listener of that name, or null.
Result<std::shared_ptr<link::SaslLogin>> load_node_login(const configs::BrokerSettings& settings,
                                                         const std::string& listener, const auth::SaslListener* own,
                                                         std::vector<std::string>& warnings);

void warn_about_unused_sasl_keys(const configs::ConfigMap& config, const SaslListeners& listeners,
                                 std::vector<std::string>& warnings);

}  // namespace highwater::node
