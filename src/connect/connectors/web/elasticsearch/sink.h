// Writes each put() with bulk requests, one at a time, so the actions of a document keep their order.
#pragma once

#include <memory>

#include "connect/api/connector.h"
#include "connect/connectors/web/elasticsearch/documents.h"

namespace highwater::connect::elasticsearch {

bool upserts(const Config& config);
DocumentOptions document_options(const Config& config);
OffsetUse offset_use(const Config& config);
TaskResult<std::unique_ptr<SinkTask>> start_sink(const Config& config, SinkContext& context);

}  // namespace highwater::connect::elasticsearch
