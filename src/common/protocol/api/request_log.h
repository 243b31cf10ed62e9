// The loggers that switch a node's request log on (docs/cluster/request-log.md).
#pragma once

#include <string_view>

namespace highwater::api {

inline constexpr std::string_view request_logger = "kafka.request.logger";
inline constexpr std::string_view slow_request_logger = "kafka.request.logger.slow";
// Followed by a client id. Such a logger exists only while it has a level.
inline constexpr std::string_view client_logger_prefix = "kafka.request.logger.client.";

}  // namespace highwater::api
