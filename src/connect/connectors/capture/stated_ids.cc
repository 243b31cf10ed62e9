#include "connect/connectors/capture/stated_ids.h"

#include <highwater/admin.h>

#include "client/internal/read_to_end.h"
#include "common/foundation/base/try.h"
#include "connect/api/kafka_source.h"
#include "serde/cdc/table_definition.h"

namespace highwater::connect::capture {
namespace {

constexpr std::string_view id_lookup = "Looking for the earlier definitions of the tables";

void note_definition(const kafka::Received& record, const Options& options, const std::string& connector,
                     StatedIds& stated) {
  const std::string_view key = record.key.value_or("");
  if (!key.starts_with(cdc::table_key_prefix)) return;
  const auto table = cdc::TableDefinition::parse(record.value.value_or(""));
  if (!table) return;
  const std::string name = table->schema_name + "." + table->table_name;
  if (table->connector != connector && key.substr(cdc::table_key_prefix.size()) != options.topic_of(name)) return;
  stated.erase(name);
  for (const cdc::ColumnType& entry : table->types)
    if (cdc::is_column_id(entry)) stated[name][entry.field] = cdc::column_id({&entry, 1}, entry.field);
}

}  // namespace

TaskResult<StatedIds> read_stated_ids(const Options& options, SourceContext& context) {
  KafkaSourceContext& worker = kafka_context(context);
  kafka::Config settings = worker.worker_client(ClientKind::producer);
  settings["default.api.timeout.ms"] = settings["request.timeout.ms"] = "10000";
  HW_ASSIGN(auto admin, task_result(id_lookup, kafka::Admin::open(settings, worker.runtime())));
  const std::set<std::string> topics{std::string(cdc::capture_status_topic), cdc::scoped_status_topic(options.prefix)};
  HW_ASSIGN(const auto metadata, task_result(id_lookup, admin.describe_topics(topics)));
  StatedIds stated;
  const auto visit = [&](const kafka::Received& record) {
    note_definition(record, options, context.connector_name(), stated);
    return kafka::AfterRecord::go_on;
  };
  for (const auto& [topic, facts] : metadata.topics) {
    if (!facts) continue;
    const kafka::Partition partition{topic, 0};
    const auto starts = admin.list_offsets({partition}, kafka::earliest);
    const auto ends = admin.list_offsets({partition}, kafka::latest);
    if (starts.empty() || ends.empty() || !starts.begin()->second || !ends.begin()->second)
      return retriable("The offsets of topic " + topic + " are not known yet");
    HW_ASSIGN(kafka::Consumer consumer, context.open_consumer());
    kafka::TopicRead read{.ranges = {{partition, {*starts.begin()->second, *ends.begin()->second}}},
                          .should_stop = [&] { return context.is_cancelled(); }};
    const auto done = kafka::read_to_end(consumer, read, visit);
    if (!done && done.error().is_transient()) return kafka_error(id_lookup, done.error());
    if (done && !read.is_done()) return retriable("The task was stopped while it read topic " + topic);
  }
  return stated;
}

}  // namespace highwater::connect::capture
