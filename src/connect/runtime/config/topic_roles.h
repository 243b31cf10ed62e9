// The topics that a connector writes, reads or needs, whatever its state. Pure.
#pragma once

#include <set>
#include <string>

#include "connect/runtime/config/connector_config.h"
#include "toolkit/usage/map/dependent.h"

namespace highwater::connect {

struct KnownTopics {
  const std::set<std::string>& existing;  // for prefixes and patterns
  std::set<std::string> tracked = {};     // that the connector has used
  bool is_tracking = true;
};

// `given` is the stored configuration, and `parsed` its result, which may have errors. Topics that it names are
// included even if they do not exist. The topics of a mirror that keeps offsets are in its state instead.
std::set<usage::TopicRole> topic_roles(const Properties& given, const ConnectorConfig& parsed,
                                       const KnownTopics& known);

}  // namespace highwater::connect
