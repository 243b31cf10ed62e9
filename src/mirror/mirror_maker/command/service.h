// The service that runs MirrorMaker's workers, with their metrics and GET /status.
#pragma once

#include "mirror/mirror_maker/command/flows.h"
#include "service/host/service_host.h"

namespace highwater::connect::mirror_maker {

services::ServiceSpec service_spec();
// `plan` is that of `file` and `targets`.
services::Launch service_launch(const MirrorFile& file, const FlowPlan& plan, std::vector<std::string> targets);

}  // namespace highwater::connect::mirror_maker
