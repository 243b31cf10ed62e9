// Completes the commands and requests that a connector's messages advise, so that they run as printed.
#pragma once

#include <string>
#include <string_view>

#include "common/http/url.h"
#include "connect/api/config.h"
#include "connect/runtime/config/connector_config.h"
#include "service/host/work_problem.h"

namespace highwater::connect {

// A source cannot tell which sink needs the repair.
inline std::string with_connector_named(std::string_view text, const ConnectorConfig& config) {
  const bool is_sink = config.type != nullptr && config.type->is_sink();
  const std::string name = is_sink ? services::name_in_command(config.common.text("name")) : "SINK";
  const std::string path = "/connectors/" + http::escape(config.common.text("name")) + "/";
  return replace_all(replace_all(text, "/connectors/NAME/", path), "connector verify --repair",
                     "connector verify " + name + " --repair");
}

}  // namespace highwater::connect
