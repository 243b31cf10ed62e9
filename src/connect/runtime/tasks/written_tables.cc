#include "connect/runtime/tasks/written_tables.h"

#include <cstdint>
#include <vector>

#include "common/foundation/base/try.h"

namespace highwater::connect {
namespace {

Json key_of_table(const kafka::Partition& partition, const std::string& table) {
  return Json::object({{"kafka_partition", partition.index}, {"kafka_topic", partition.topic}, {"table", table}});
}

}  // namespace

Result<void> WrittenTables::load() {
  if (is_loaded_) return {};
  HW_ASSIGN(const SourceOffsets stored, store_.read(name_));
  tables_.clear();
  for (const auto& [id, entry] : stored) {
    const auto index = static_cast<std::int32_t>(entry.partition["kafka_partition"].as_int().value_or(0));
    tables_[{entry.partition["kafka_topic"].text(), index}].insert(entry.partition["table"].text());
  }
  is_loaded_ = true;
  return {};
}

Result<void> WrittenTables::add(const kafka::Partition& partition, const std::string& table) {
  HW_TRY(load());
  std::set<std::string>& tables = tables_[partition];
  if (tables.contains(table)) return {};
  const SourceOffset entry{key_of_table(partition, table), Json::object({{"written", true}})};
  HW_TRY(store_.write(name_, {&entry, 1}));
  tables.insert(table);
  return {};
}

Result<void> WrittenTables::forget(const kafka::Partition& partition) {
  HW_TRY(load());
  std::vector<SourceOffset> removed;
  for (const std::string& table : tables_[partition]) removed.push_back({key_of_table(partition, table), Json()});
  HW_TRY(store_.write(name_, removed));
  tables_.erase(partition);
  return {};
}

Result<kafka::Partitions> WrittenTables::partitions_of(const std::string& table) {
  is_loaded_ = false;
  HW_TRY(load());
  kafka::Partitions partitions;
  for (const auto& [partition, tables] : tables_)
    if (tables.contains(table)) partitions.insert(partition);
  return partitions;
}

Result<void> WrittenTables::clear() {
  HW_TRY(load());
  while (!tables_.empty()) HW_TRY(forget(kafka::Partition(tables_.begin()->first)));
  return {};
}

}  // namespace highwater::connect
