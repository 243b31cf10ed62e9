// What the file sinks need of S3 or HDFS. Paths have no leading slash and are not encoded. A store repeats a request
// itself where that is safe, and otherwise returns a retriable error.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connect/api/record.h"

namespace highwater::connect::storage {

// A file that readers cannot see until it is published.
struct Upload {
  std::string path;
  std::string id;                  // set by the first append()
  std::vector<std::string> parts;  // the store's receipt for each append()
  std::string mark;                // tells the published file from another of its name, where `id` cannot
};

class Store {
 public:
  static constexpr std::size_t max_parts = 10'000;
  static constexpr std::size_t max_path_bytes = 1024;
  static constexpr std::size_t max_name_bytes = 255;
  static constexpr std::size_t page_names = 1000;

  virtual ~Store() = default;

  // A store without invisible uploads keeps the file in the directory `staging`.
  virtual TaskResult<> append(Upload& upload, std::string_view bytes, const std::string& staging) = 0;
  // Atomic and idempotent. False if neither the upload nor the file exists.
  virtual TaskResult<bool> publish(const Upload& upload) = 0;
  // One short attempt.
  virtual void discard(const Upload& upload) = 0;
  virtual TaskResult<> remove_staging(const std::string& staging) = 0;

  // Small files. Atomic; false if the file exists.
  virtual TaskResult<bool> create(const std::string& path, std::string_view bytes, const std::string& staging) = 0;
  virtual TaskResult<std::optional<std::string>> read(const std::string& path) = 0;
  virtual TaskResult<> remove(const std::string& path) = 0;
  // False once remove() has found the permission missing, which is no error.
  virtual bool can_remove() const { return true; }
  // The names after `after` in a directory, which need not exist: all, or at least the first `page_names`.
  virtual TaskResult<std::vector<std::string>> list(const std::string& directory, const std::string& after) = 0;
  // Only of a store whose sink continues after existing files.
  virtual TaskResult<std::int64_t> modified_ms(const std::string& /*path*/) { return 0; }
};

}  // namespace highwater::connect::storage
