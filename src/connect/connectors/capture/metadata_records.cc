#include "connect/connectors/capture/metadata_records.h"

#include "connect/connectors/capture/envelope.h"

namespace highwater::connect::capture {
namespace {

Schema common_schema(const char* name, std::vector<serde::Field> fields) {
  return Schema::structure(std::move(fields))
      .with_name(std::string("io.debezium.connector.common.") + name)
      .with_version(1);
}

Schema bound_schema() {
  const Schema count = Schema::structure({{"data_collection", Type::string}, {"event_count", Type::int64}})
                           .optional()
                           .with_name("event.collection")
                           .with_version(1);
  return common_schema("TransactionMetadataValue", {{"status", Type::string},
                                                    {"id", Type::string},
                                                    {"event_count", Schema(Type::int64).optional()},
                                                    {"data_collections", Schema::array(count).optional()},
                                                    {"ts_ms", Type::int64}});
}

}  // namespace

Record heartbeat_record(const Options& options, std::int64_t now_ms) {
  return {.topic = options.heartbeat_topic,
          .key = {common_schema("ServerNameKey", {{"serverName", Type::string}}),
                  Value::structure({Value::string(options.prefix)})},
          .value = {common_schema("Heartbeat", {{"ts_ms", Type::int64}}), Value::structure({Value::int64(now_ms)})}};
}

TransactionRecords::TransactionRecords(std::string topic)
    : topic_(std::move(topic)),
      key_schema_(common_schema("TransactionMetadataKey", {{"id", Type::string}})),
      value_schema_(bound_schema()) {}

void TransactionRecords::add(const std::string& table, std::string_view id, std::int64_t time_us,
                             std::vector<Record>& records, std::size_t first) {
  if (first == records.size()) return;
  if (events_ == 0) records.insert(records.begin() + static_cast<std::ptrdiff_t>(first++), bound("BEGIN", id, time_us));
  for (Record& record : std::span(records).subspan(first)) {
    if (record.value.value.is_null()) continue;
    record.value.value.mutable_items()[envelope_field::transaction] =
        Value::structure({Value::string(id), Value::int64(++events_), Value::int64(++by_table_[table])});
  }
}

void TransactionRecords::end(std::string_view id, std::int64_t time_us, std::vector<Record>& records) {
  if (events_ > 0) records.push_back(bound("END", id, time_us));
  events_ = 0;
  by_table_.clear();
}

Record TransactionRecords::bound(const char* status, std::string_view id, std::int64_t time_us) const {
  std::vector<Value> counts;
  for (const auto& [table, count] : by_table_)
    counts.push_back(Value::structure({Value::string(table), Value::int64(count)}));
  const bool is_end = events_ > 0;
  return {
      .topic = topic_,
      .key = {key_schema_, Value::structure({Value::string(id)})},
      .value = {value_schema_,
                Value::structure({Value::string(status), Value::string(id), is_end ? Value::int64(events_) : Value(),
                                  is_end ? Value::array(std::move(counts)) : Value(), Value::int64(time_us / 1000)})}};
}

}  // namespace highwater::connect::capture
