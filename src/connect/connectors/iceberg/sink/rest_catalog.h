// A catalog with Iceberg's REST API. The storage credentials that it vends are renewed by loading the table again.
#pragma once

#include <memory>

#include "connect/api/connector.h"
#include "connect/connectors/iceberg/sink/catalog.h"

namespace highwater::connect::iceberg {

// Sends nothing.
TaskResult<std::unique_ptr<Catalog>> open_rest_catalog(const Config& config, TaskContext& context);

}  // namespace highwater::connect::iceberg
