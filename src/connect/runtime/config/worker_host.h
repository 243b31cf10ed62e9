// What a worker takes from the process that runs it. MirrorMaker's process runs one for each pair of clusters.
#pragma once

#include <functional>
#include <string_view>

#include "connect/runtime/config/worker_config.h"

namespace highwater::connect {

struct WorkerHost {
  services::Context& context;  // for its runtime and addresses, and to fail
  services::Settings& settings;
  kafka::Config client;
  // `client`, overridden by the keys under the prefix.
  std::function<kafka::Config(std::string_view prefix)> read_client;
};

// Errors are recorded in host.settings.
WorkerConfig read_worker_config(const WorkerHost& host);

}  // namespace highwater::connect
