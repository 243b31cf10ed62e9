// Blocking file operations for backup and restore, which need inodes, owners and hard links. Failures name the path.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"
#include "common/io/file.h"
#include "common/io/linux/descriptor.h"

namespace highwater::node::backup {

struct FileFacts {
  std::uint64_t inode = 0;
  std::uint64_t size = 0;
  std::int64_t modified_ns = 0;
  uid_t owner = 0;
  dev_t device = 0;

  bool operator==(const FileFacts&) const = default;
};

class BlockingFile {
 public:
  // Nothing if it does not exist.
  static Result<std::optional<BlockingFile>> open_to_read(std::string path);
  // Creates it if it does not exist.
  static Result<BlockingFile> open_to_write(std::string path);

  // Fewer bytes than `into` has only at the end of the file.
  Result<ByteView> read(std::uint64_t position, MutableBytes into) const;
  Result<void> write(std::uint64_t position, ByteView bytes);
  Result<void> truncate(std::uint64_t size);
  Result<void> set_modified(std::int64_t ns);
  Result<FileFacts> facts() const;
  // As Kafka locks `.lock`. Both concern other processes.
  bool is_locked() const;
  bool try_lock();

 private:
  BlockingFile(std::string path, io::Descriptor fd) : path_(std::move(path)), fd_(std::move(fd)) {}

  std::string path_;
  io::Descriptor fd_;
};

// These three return nothing if the path does not exist.
Result<std::optional<FileFacts>> facts_at(const std::string& path);
Result<std::optional<std::vector<io::DirectoryEntry>>> list_folder(const std::string& path);
Result<std::optional<std::string>> read_whole(const std::string& path);

// Replaces the file. Nothing is durable before sync_file_system().
Result<void> write_whole(const std::string& path, std::string_view content);
Result<void> make_folders(const std::string& path);
// Only its owner may enter it. Fails if it exists.
Result<void> make_private_folder(const std::string& path);
void remove_if_empty(const std::string& folder);
Result<void> rename_path(const std::string& from, const std::string& to);
// A file or a tree; it need not exist.
Result<void> remove_path(const std::string& path);
Result<void> sync_file_system(const std::string& path);
// Absolute, and without symbolic links as far as it exists.
std::string real_path(const std::string& path);
std::string parent_path(const std::string& path);
bool is_within(const std::string& path, const std::string& folder);

// Tells standard error every few seconds how much was done.
class Progress {
 public:
  explicit Progress(std::string_view verb);
  void add(std::uint64_t bytes);
  std::uint64_t bytes() const { return bytes_; }

 private:
  std::string_view verb_;
  std::uint64_t bytes_ = 0;
  Instant next_line_;
};

std::string size_text(std::uint64_t bytes);

}  // namespace highwater::node::backup
