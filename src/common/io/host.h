// The machine as a command sees it: blocking file operations, with inodes, owners and hard links, and a reactor that
// runs only while the command waits. Implemented by io/linux and io/sim. Failures name the path.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "common/io/reactor.h"

namespace highwater::io {

struct FileStatus {
  std::uint64_t inode = 0;
  std::uint64_t size = 0;
  std::int64_t modified_ns = 0;
  std::uint32_t owner = 0;
  std::uint64_t device = 0;

  bool operator==(const FileStatus&) const = default;
};

class ByteSource {
 public:
  virtual ~ByteSource() = default;
  // Returns the part of `into` that was filled, which is shorter only if the bytes behind it are missing.
  virtual Result<ByteView> read(std::uint64_t position, MutableBytes into) const = 0;
};

class BlockingFile : public ByteSource {
 public:
  virtual Result<void> write(std::uint64_t position, ByteView bytes) = 0;
  virtual Result<void> truncate(std::uint64_t size) = 0;
  virtual Result<void> set_modified(std::int64_t ns) = 0;  // ignores a negative time
  virtual Result<FileStatus> status() const = 0;
  // As Kafka locks `.lock`. Both concern other processes.
  virtual bool is_locked() const = 0;
  virtual bool try_lock() = 0;
};

template <class T>
Result<T> with_path(const std::string& path, IoResult<T> result) {
  if (!result.has_value()) return failure(path + ": " + io_error_text(result.error()));
  if constexpr (std::is_void_v<T>) {
    return {};
  } else {
    return std::move(*result);
  }
}

template <class T>
Result<std::optional<T>> if_found(const std::string& path, IoResult<T> result) {
  if (!result.has_value() && result.error() == IoError::not_found) return std::nullopt;
  HW_ASSIGN(T value, with_path(path, std::move(result)));
  return std::optional(std::move(value));
}

class Host {
 public:
  virtual ~Host() = default;

  // These four return null or nothing if the path does not exist.
  virtual Result<std::unique_ptr<BlockingFile>> open_to_read(const std::string& path) = 0;
  virtual Result<std::optional<FileStatus>> status(const std::string& path) = 0;
  virtual Result<std::optional<std::vector<DirectoryEntry>>> list(const std::string& path) = 0;
  virtual Result<std::optional<std::string>> read_file(const std::string& path) = 0;
  virtual Result<DiskSpace> space(const std::string& path) = 0;
  // Absolute, and without symbolic links as far as it exists.
  virtual std::string real_path(const std::string& path) = 0;

  // No change is durable before sync_file_system().
  virtual Result<std::unique_ptr<BlockingFile>> open_to_write(const std::string& path) = 0;  // or creates it
  virtual Result<void> make_directories(const std::string& path) = 0;
  virtual Result<void> make_private_directory(const std::string& path) = 0;  // fails if it exists
  virtual bool link(const std::string& from, const std::string& to) = 0;
  virtual Result<void> rename(const std::string& from, const std::string& to) = 0;
  virtual Result<void> remove_tree(const std::string& path) = 0;  // or a file; it need not exist
  virtual void remove_if_empty(const std::string& directory) = 0;
  virtual Result<void> sync_file_system(const std::string& directory) = 0;
  Result<void> write_file(const std::string& path, std::string_view content) {
    HW_TRY(remove_tree(path));
    HW_ASSIGN(const auto file, open_to_write(path));
    return file->write(0, as_bytes(content));
  }

  virtual Instant now() = 0;
  virtual WallTime boot_time() = 0;
  WallTime wall_now() { return reactor().wall_now(); }
  virtual Reactor& reactor() = 0;
  // These two must not be called from a task.
  virtual void pause(Duration span) = 0;
  template <class T>
  Result<T> wait(Task<Result<T>> task) {
    Result<T> outcome = failure("reading the logs took longer than a week");
    TaskGroup tasks(reactor().ready());
    tasks.spawn(store(std::move(task), outcome));
    run_until_empty(tasks, Duration::from_seconds(7 * 86'400));
    return outcome;
  }

 private:
  virtual void run_until_empty(const TaskGroup& tasks, Duration limit) = 0;
  template <class T>
  Task<void> store(Task<T> task, T& outcome) {
    co_await reactor().sleep_until(reactor().now());  // its time has stood still since the last wait
    outcome = co_await std::move(task);
  }
};

}  // namespace highwater::io
