// The files of a table, by full location. Calls block. An error ends the scan, so it can also cancel one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "common/foundation/base/result.h"

namespace highwater::connect::iceberg_scan {

class TableFiles {
 public:
  virtual Result<std::string> read(const std::string& location) = 0;
  virtual Result<std::string> read_range(const std::string& location, std::int64_t offset, std::size_t size) = 0;

 protected:
  ~TableFiles() = default;
};

}  // namespace highwater::connect::iceberg_scan
