#include "connect/runtime/tasks/written_tables.h"

#include "common/foundation/base/try.h"

namespace highwater::connect {
namespace {

Json key_of_table(const kafka::Partition& partition, const std::string& table) {
  return Json::object({{"kafka_partition", partition.index}, {"kafka_topic", partition.topic}, {"table", table}});
}

kafka::Partition partition_of_key(const Json& key) {
  return {key["kafka_topic"].text(), static_cast<std::int32_t>(key["kafka_partition"].as_int().value_or(0))};
}

}  // namespace

Result<void> WrittenTables::load() {
  if (is_loaded_) return {};
  HW_ASSIGN(const SourceOffsets stored, store_.read(name_));
  tables_.clear();
  for (const auto& [id, entry] : stored)
    tables_[partition_of_key(entry.partition)][entry.partition["table"].text()] =
        entry.offset["replaced"].as_bool().value_or(false) ? State::replaced : State::written;
  is_loaded_ = true;
  return {};
}

Result<void> WrittenTables::add(const kafka::Partition& partition, const std::string& table) {
  HW_TRY(load());
  auto& tables = tables_[partition];
  if (const auto found = tables.find(table); found != tables.end() && found->second == State::written) return {};
  const SourceOffset entry{key_of_table(partition, table), Json::object({{"written", true}})};
  HW_TRY(store_.write(name_, {&entry, 1}));
  tables[table] = State::written;
  return {};
}

Result<void> WrittenTables::mark_replaced(const kafka::Partitions& partitions, const std::string& table) {
  std::vector<SourceOffset> entries;
  for (const kafka::Partition& partition : partitions)
    entries.push_back({key_of_table(partition, table), Json::object({{"written", true}, {"replaced", true}})});
  is_loaded_ = false;
  return store_.write(name_, entries);
}

Result<std::vector<std::string>> WrittenTables::replaced(const kafka::Partition& partition) {
  HW_TRY(load());
  std::vector<std::string> names;
  for (const auto& [table, state] : tables_[partition])
    if (state == State::replaced) names.push_back(table);
  return names;
}

Result<void> WrittenTables::forget(const kafka::Partition& partition) {
  HW_TRY(load());
  std::vector<SourceOffset> removed;
  for (const auto& [table, state] : tables_[partition]) removed.push_back({key_of_table(partition, table), Json()});
  HW_TRY(store_.write(name_, removed));
  tables_.erase(partition);
  return {};
}

Result<kafka::Partitions> WrittenTables::partitions_of(const std::string& table) {
  // The table is the last member of an id, so the entries of other tables need not be copied.
  const std::string last_member = partition_id(Json::object({{"table", table}})).substr(1);
  HW_ASSIGN(const SourceOffsets stored, store_.read(name_, last_member));
  kafka::Partitions partitions;
  for (const auto& [id, entry] : stored) partitions.insert(partition_of_key(entry.partition));
  return partitions;
}

Result<void> WrittenTables::clear() {
  HW_TRY(load());
  while (!tables_.empty()) HW_TRY(forget(kafka::Partition(tables_.begin()->first)));
  return {};
}

}  // namespace highwater::connect
