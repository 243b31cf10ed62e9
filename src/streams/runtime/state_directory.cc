#include "streams/runtime/state_directory.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <random>
#include <system_error>

#include "common/foundation/base/whole_number.h"
#include "streams/runtime/topic_history.h"

namespace highwater::streams {

Result<std::unique_ptr<StateDirectory>> StateDirectory::lock(const std::string& path) {
  const auto refuse = [&](int code) {
    return failure(Error::Kind::config,
                   fmt::format("Cannot use the state directory {}: {}", path, std::generic_category().message(code)));
  };
  std::error_code error;
  std::filesystem::create_directories(path, error);
  if (error) return refuse(error.value());
  std::unique_ptr<StateDirectory> directory(new StateDirectory);
  directory->path_ = path;
  const int file = directory->file_ = ::open((path + "/process.id").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (file < 0) return refuse(errno);
  if (::flock(file, LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return refuse(errno);
    return failure(Error::Kind::config, fmt::format("Another instance uses {}: give each its own state.dir", path));
  }
  std::string& id = directory->process_id_;
  id.resize(24);
  if (::pread(file, id.data(), id.size(), 0) == std::ssize(id) && is_valid_name(id)) return directory;
  std::random_device random;
  id = fmt::format("{:08x}{:08x}{:08x}", random(), random(), random());
  if (::pwrite(file, id.data(), id.size(), 0) != std::ssize(id)) return refuse(errno);
  return directory;
}

StateDirectory::~StateDirectory() {
  if (file_ >= 0) ::close(file_);
}

std::string StateDirectory::path_of(TaskId task) const {
  if (task.subtopology == global_subtopology) return path_ + "/global";
  return fmt::format("{}/{}_{}", path_, task.subtopology, task.partition);
}

std::vector<TaskId> StateDirectory::tasks() const {
  std::vector<TaskId> found;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(path_, error), end; !error && entry != end; entry.increment(error)) {
    const std::string name = entry->path().filename();
    const std::size_t separator = name.find('_');
    if (separator == std::string::npos) continue;
    const auto subtopology = whole_number<std::uint16_t>(name.substr(0, separator));
    const auto partition = whole_number<std::int32_t>(name.substr(separator + 1));
    if (subtopology && partition && *partition >= 0) found.push_back({*subtopology, *partition});
  }
  return found;
}

Result<void> StateDirectory::remove(TaskId task) const {
  std::error_code error;
  std::filesystem::remove_all(path_of(task), error);
  if (error) return failure(Error::Kind::config, fmt::format("Cannot delete {}: {}", path_of(task), error.message()));
  return {};
}

Result<void> StateDirectory::remove_all() const {
  std::vector<TaskId> all = tasks();
  all.push_back({global_subtopology, 0});
  for (const TaskId task : all)
    if (const Result<void> removed = remove(task); !removed) return removed;
  TopicHistory::remove_file(path_);
  ::unlink((path_ + "/process.id").c_str());
  ::rmdir(path_.c_str());
  return {};
}

}  // namespace highwater::streams
