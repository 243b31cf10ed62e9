// `highwater-services dev`: all services in one process. `highwater dev` starts it and describes the cluster in
// overrides (node/process/dev_services.cc).
#pragma once

#include "service/main/command_line.h"
#include "service/main/verbs.h"

namespace highwater::services {

int run_dev_services(std::span<const Verb> verbs, const CommandLine& line);

}  // namespace highwater::services
