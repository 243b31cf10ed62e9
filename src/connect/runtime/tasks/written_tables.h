// The tables that have got each partition's records, among the sources' offsets; see docs/formats/origins.md. Only the
// task that has a partition changes its entries. The calls may block.
#pragma once

#include <map>
#include <set>
#include <string>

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
  Result<void> forget(const kafka::Partition& partition);
  // Those of all tasks, as they are stored now.
  Result<kafka::Partitions> partitions_of(const std::string& table);
  Result<void> clear();

 private:
  Result<void> load();

  OffsetStore& store_;
  std::string name_;
  std::map<kafka::Partition, std::set<std::string>> tables_;
  bool is_loaded_ = false;
};

}  // namespace highwater::connect
