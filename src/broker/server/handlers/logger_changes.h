// Levels of this node's loggers (KIP-412): they change at once and are forgotten when the process ends. Kafka:
// RuntimeLoggerManager.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "broker/server/handlers/config_changes.h"
#include "common/foundation/base/log.h"

namespace highwater::server {

// All of the changes, or none and why.
ChangeVerdict change_loggers(const AskedChange& change, ChangeMode mode, const RequestContext& context);

// Also those of single clients in the request log.
std::map<std::string, LogLevel> all_loggers(const RequestContext& context);

}  // namespace highwater::server
