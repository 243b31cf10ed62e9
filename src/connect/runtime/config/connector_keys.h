// The keys of a connector's configuration that the worker reads itself.
#pragma once

#include <vector>

#include "connect/api/connector.h"

namespace highwater::connect {

// Without the keys of converters, transforms, predicates, topic creation groups and client overrides.
std::vector<ConfigKey> worker_keys(const ConnectorClass& type);

}  // namespace highwater::connect
