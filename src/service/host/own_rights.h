// Tells whether the service's own user may do what a caller's work needs, before the work is stored.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "service/host/service.h"

namespace highwater::services {

// "User:sql needs READ on topic orders", for the first that it lacks. Nothing if it has all, or if the cluster does not
// respond. Blocks.
std::optional<std::string> find_missing_own_right(const Context& context, std::span<const Permission> permissions);
// The same for the login in `config`.
std::optional<std::string> find_missing_right(kafka::Config config, const kafka::Runtime& runtime,
                                              std::span<const Permission> permissions);
// The topics on which the login in `config` lacks the right. None if the cluster does not respond. Blocks.
std::vector<std::string> find_denied_topics(kafka::Config config, const kafka::Runtime& runtime,
                                            api::AclOperation operation, std::vector<std::string> topics);

}  // namespace highwater::services
