// What an administrator must prepare before a new source can start.
#pragma once

#include "connect/api/connector.h"
#include "connect/connectors/capture/setup.h"

namespace highwater::connect::mysql_source {

// Changes nothing.
TaskResult<capture::Setup> check_setup(Config config, TaskContext& context);

}  // namespace highwater::connect::mysql_source
