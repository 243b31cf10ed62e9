#include "connect/runtime/cluster/definition_publisher.h"

#include <utility>

#include "connect/api/clocks.h"
#include "serde/cdc/capture_status.h"
#include "serde/cdc/table_definition.h"

namespace highwater::connect {
namespace {

constexpr std::size_t max_flight_bytes = 1 << 20;
constexpr std::int64_t definition_retry_ms = 900;

}  // namespace

void DefinitionPublisher::add_earlier(const TableDefinitions::ByTopic& tables) {
  stored_.insert(tables.begin(), tables.end());
  published_.reset();
  has_earlier_ = true;
}

bool DefinitionPublisher::publish(const SharedDefinitions& wanted, const std::string& status_topic,
                                  const Writer& writer, const Send& send, const std::function<void()>& wake) {
  if (!land() || monotonic_ms() < retry_at_ms_) return false;
  if (!wanted || wanted == published_) return true;
  const TableDefinitions::ByTopic changes = changes_for(*wanted, status_topic);
  published_ = changes.empty() ? wanted : nullptr;
  if (changes.empty()) return true;
  flight_ = std::make_shared<Flight>();
  const auto done = [flight = flight_, wake](const kafka::Result<kafka::Delivered>& result) {
    if (!result) flight->has_failed = true;
    if (--flight->pending == 0) wake();
  };
  std::size_t bytes = 0;
  for (const auto& [topic, table] : changes) {
    const DefinedTable& named = table ? *table : *stored_.at(topic);
    const cdc::TableDefinition dropped{.connector = writer.connector,
                                       .schema_name = named.schema_name,
                                       .table_name = named.table_name,
                                       .is_dropped = true};
    const std::string text = table ? table->text : dropped.to_text();
    ++flight_->pending;
    if (!send(std::string(cdc::table_key_prefix) + topic, text, done)) {
      --flight_->pending;
      break;
    }
    flight_->tables.emplace(topic, table);
    bytes += text.size();
    if (bytes >= max_flight_bytes || flight_->has_failed) break;
  }
  return false;
}

// False while records are on their way. One that has failed may have been written nevertheless.
bool DefinitionPublisher::land() {
  if (!flight_) return true;
  if (flight_->pending > 0) return false;
  const bool has_failed = flight_->has_failed;
  for (const auto& [topic, table] : flight_->tables) {
    if (has_failed) {
      const DefinedTable& named = table ? *table : *stored_.at(topic);
      stored_[topic] = std::make_shared<const DefinedTable>(DefinedTable{named.schema_name, named.table_name});
    } else if (table) {
      stored_[topic] = table;
    } else {
      stored_.erase(topic);
    }
  }
  if (has_failed) retry_at_ms_ = monotonic_ms() + definition_retry_ms;
  flight_.reset();
  return true;
}

TableDefinitions::ByTopic DefinitionPublisher::changes_for(const TableDefinitions& wanted,
                                                           const std::string& status_topic) const {
  TableDefinitions::ByTopic changes;
  for (const auto& [topic, table] : wanted.tables) {
    if (status_topic != cdc::capture_status_topic && cdc::scoped_status_topic(topic) != status_topic) continue;
    const auto stored = stored_.find(topic);
    if (stored == stored_.end() || (stored->second != table && stored->second->text != table->text))
      changes.emplace(topic, table);
  }
  for (const auto& [topic, table] : stored_)
    if (!wanted.tables.contains(topic) && !cdc::has_topic(wanted.in_doubt, topic)) changes.emplace(topic, nullptr);
  return changes;
}

}  // namespace highwater::connect
