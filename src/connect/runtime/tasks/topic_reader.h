// The TopicReader of a sink: a consumer outside the group, with its own converters and transforms.
#pragma once

#include <highwater/runtime.h>

#include <memory>

#include "connect/api/table_sink.h"
#include "connect/runtime/config/connector_config.h"
#include "connect/runtime/tasks/pipeline.h"

namespace highwater::connect {

// The arguments outlive the result.
TaskResult<std::unique_ptr<TopicReader>> open_topic_reader(const ConnectorConfig& config, Pipeline pipeline,
                                                           const kafka::Runtime& runtime);

}  // namespace highwater::connect
