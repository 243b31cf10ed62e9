// Sends records to an HTTP server, in order and at least once.
#pragma once

#include <memory>

#include "connect/api/connector.h"

namespace highwater::connect::http_sink {

TaskResult<std::unique_ptr<SinkTask>> start_sink(const Config& config, SinkContext& context);

}  // namespace highwater::connect::http_sink
