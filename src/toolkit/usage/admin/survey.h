// The map of use for a caller who has a kafka::Admin.
#pragma once

#include <highwater/admin.h>

#include <string>

#include "toolkit/usage/survey.h"  // IWYU pragma: export

namespace highwater::usage {

// Blocks. Fails only if the cluster does not list its topics; whatever else is missing is a gap of the map.
// With a topic, the map is complete only for that one; its dependents still have all their topics.
kafka::Result<UseMap> survey(const kafka::Admin& admin, const Services& services, const std::string& only_topic = {});

}  // namespace highwater::usage
