// Writes records to tables in their order. What put() is given is committed when it returns.
#pragma once

#include <memory>

#include "connect/api/connector.h"

namespace highwater::connect::jdbc_sink {

TaskResult<std::unique_ptr<SinkTask>> start_sink(const Config& config, SinkContext& context);

}  // namespace highwater::connect::jdbc_sink
