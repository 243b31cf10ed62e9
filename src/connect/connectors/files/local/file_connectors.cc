#include <fcntl.h>
#include <fmt/core.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <system_error>

#include "connect/connectors/files/local/file_tasks.h"

namespace highwater::connect {
namespace {

Result<void> validate_offset(const SourceOffset& offset) {
  if (offset.offset.is_null()) return {};
  if (!offset.offset.contains("position"))
    return failure("Offset objects should either be null or contain the key 'position'");
  if (offset.offset["position"].as_int().value_or(-1) < 0)
    return failure("The value for the 'position' key in the offset should be a non-negative integer");
  if (!offset.partition.contains("filename")) return failure("Partition objects should contain the key 'filename'");
  return {};
}

}  // namespace

std::unexpected<TaskError> file_error(std::string_view action, const std::string& path, int error) {
  std::string text = fmt::format("Cannot {} {}: {}", action, path, std::strerror(error));
  const bool may_pass =
      error == ENOSPC || error == EDQUOT || error == EIO || error == ESTALE || error == EMFILE || error == ENFILE;
  return may_pass ? retriable(std::move(text)) : fatal(std::move(text));
}

TaskResult<io::Descriptor> open_allowed_file(const TaskContext& context, const std::string& path, int flags) {
  HW_ASSIGN(const auto resolved, or_fatal(context.files().resolve(path)));
  const bool creates = (flags & O_CREAT) != 0;
  if (std::error_code reported_by_open; creates)
    std::filesystem::create_directories(std::filesystem::path(resolved).parent_path(), reported_by_open);
  const auto opened = open_resolved(resolved, flags | O_NONBLOCK);  // a FIFO would block
  if (!opened && opened.error() == ENOENT && !creates) return io::Descriptor();
  if (!opened) return file_error("open", path, opened.error());
  io::Descriptor file(*opened);
  struct stat facts{};
  if (::fstat(file.get(), &facts) != 0 || !S_ISREG(facts.st_mode)) return fatal(path + " is not a regular file");
  return file;
}

bool is_replaced(const std::string& path, const struct stat& open_file) {
  struct stat named{};
  return ::stat(path.c_str(), &named) == 0 && (named.st_ino != open_file.st_ino || named.st_dev != open_file.st_dev);
}

void add_file_connectors(std::vector<ConnectorClass>& classes) {
  classes.push_back({.name = "org.apache.kafka.connect.file.FileStreamSourceConnector",
                     .task_class = "org.apache.kafka.connect.file.FileStreamSourceTask",
                     .keys = {{"file", KeyType::path, required, "The file to read and follow."},
                              {"topic", KeyType::string, required, "The topic to write to."},
                              {"batch.size", KeyType::int32, "2000", "Maximum lines per poll.", {}, 1}},
                     .max_tasks = 1,
                     .start_source = start_file_source,
                     .supports_exactly_once = true,
                     .validate_offset = validate_offset});
  classes.push_back({.name = "org.apache.kafka.connect.file.FileStreamSinkConnector",
                     .task_class = "org.apache.kafka.connect.file.FileStreamSinkTask",
                     .keys = {{"file", KeyType::path, required, "The file to append to."}},
                     .start_sink = start_file_sink});
}

}  // namespace highwater::connect
