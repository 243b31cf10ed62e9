// The tasks of FileStreamSourceConnector and FileStreamSinkConnector: one record per line of a local file.
#pragma once

#include <sys/stat.h>

#include <memory>
#include <string>

#include "common/io/linux/descriptor.h"
#include "connect/api/connector.h"

namespace highwater::connect {

TaskResult<std::unique_ptr<SourceTask>> start_file_source(const Config& config, SourceContext& context);
TaskResult<std::unique_ptr<SinkTask>> start_file_sink(const Config& config, SinkContext& context);

// Opens a regular file in an allowed directory. Without O_CREAT, a missing file gives an invalid descriptor.
TaskResult<io::Descriptor> open_allowed_file(const TaskContext& context, const std::string& path, int flags);
// Whether `path` now names another file than the open one, as after log rotation. Also false if it names none.
bool is_replaced(const std::string& path, const struct stat& open_file);
// Retriable if the cause may pass, as with a full disk.
std::unexpected<TaskError> file_error(std::string_view action, const std::string& path, int error);

}  // namespace highwater::connect
