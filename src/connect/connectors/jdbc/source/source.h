// Polls a database's tables, or one query, for new rows. Each task finds its share of the tables itself.
#pragma once

#include <memory>

#include "connect/api/connector.h"

namespace highwater::connect::jdbc_source {

TaskResult<std::unique_ptr<SourceTask>> start_source(const Config& config, SourceContext& context);

}  // namespace highwater::connect::jdbc_source
