// The tables that have got each partition's records, among the sources' offsets; see docs/dev/formats/origins.md. Only
// the task that has a partition changes its entries, unless the sink has left its topic. The calls may block.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "connect/runtime/config/connector_config.h"
#include "connect/runtime/storage/offset_store.h"

namespace highwater::connect {

class WrittenTables {
 public:
  WrittenTables(OffsetStore& store, const ConnectorConfig& config)
      : store_(store), name_("highwater.tables:" + config.group()) {}

  // Other tasks have changed the entries of the new partitions.
  void on_assigned() { is_loaded_ = false; }
  Result<void> add(const kafka::Partition& partition, const std::string& table);
  // The table is a new one, and lacks the partition's records. add() ends that state.
  Result<void> mark_replaced(const kafka::Partitions& partitions, const std::string& table);
  Result<std::vector<std::string>> replaced(const kafka::Partition& partition);
  Result<void> forget(const kafka::Partition& partition);
  // Those of all tasks, as they are stored now.
  Result<kafka::Partitions> partitions_of(const std::string& table);
  Result<void> clear();

 private:
  enum class State : std::uint8_t { written, replaced };

  Result<void> load();

  OffsetStore& store_;
  std::string name_;
  std::map<kafka::Partition, std::map<std::string, State>> tables_;
  bool is_loaded_ = false;
};

}  // namespace highwater::connect
