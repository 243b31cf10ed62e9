// What `highwater backup` and `highwater restore` share as commands.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "broker/node/config/load.h"
#include "broker/node/exit_status.h"
#include "broker/recovery/offline/stopped_node.h"
#include "common/foundation/base/result.h"

namespace highwater::node::backup {

// Prints a failure.
inline std::optional<configs::BrokerSettings> load_settings(const std::string& config) {
  auto loaded = load_config({{}, config, {}});
  if (loaded.has_value()) return std::move(loaded->settings);
  refuse_with(loaded.error().text);
  return std::nullopt;
}

// Prints a failure.
inline ExitStatus exit_status_of(const Result<void>& done) {
  return done.has_value() ? ExitStatus::clean : refuse_with(done.error().text);
}

}  // namespace highwater::node::backup
