// Completes the command that a connector's messages advise, so that it runs as printed.
#pragma once

#include <string>
#include <string_view>

#include "connect/api/config.h"
#include "connect/runtime/config/connector_config.h"
#include "service/host/work_problem.h"

namespace highwater::connect {

// A source cannot tell which sink needs the repair.
inline std::string with_sink_named(std::string_view text, const ConnectorConfig& config) {
  const bool is_sink = config.type != nullptr && config.type->is_sink();
  const std::string name = is_sink ? services::name_in_command(config.common.text("name")) : "SINK";
  return replace_all(text, "connector verify --repair", "connector verify " + name + " --repair");
}

}  // namespace highwater::connect
