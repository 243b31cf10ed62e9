// What a sink that maintains tables needs of the worker. Every SinkContext of the worker is one.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "connect/api/connector.h"

namespace highwater::connect {

// The OffsetUse::purpose of a sink that applies each key's changes in the order of their arrival, and stores its
// offsets in the table. Emptying that table and resetting the offsets would not write any record again.
inline constexpr std::string_view order_of_changes = "the order of each key's changes";

class TableSinkContext : public SinkContext {
 public:
  // Within put(). It may ask the cluster.
  virtual TaskResult<std::int32_t> partition_count(const std::string& topic) = 0;
  // Logs something that does not stop the task, and shows it in the status as the last error.
  virtual void report_warning(std::string_view text) = 0;

 protected:
  ~TableSinkContext() = default;
};

}  // namespace highwater::connect
