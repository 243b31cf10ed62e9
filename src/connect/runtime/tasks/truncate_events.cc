#include "connect/runtime/tasks/truncate_events.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/api/capture_task.h"
#include "connect/api/change_headers.h"
#include "connect/runtime/tasks/task_runner.h"
#include "connect/runtime/transforms/change_event.h"

namespace highwater::connect {

std::unexpected<TaskError> lookup_error(const std::string& topic, const kafka::Error& error) {
  auto failed = kafka_error("Looking up topic " + topic, error);
  return failed.error().is_retriable() ? repeatable(failed.error().text) : failed;
}

std::string table_of_event(const Record& record) {
  if (!is_change_event(record.value)) return any_table;
  const TypedValue source = member(record.value, "source").value_or(TypedValue());
  const auto table = member(source, "table");
  auto schema = member(source, "schema");
  if (!schema) schema = member(source, "db");
  const auto is_text = [](const auto& field) {
    return field && !field->value.is_null() && field->value.type() == Type::string;
  };
  if (!is_text(table) || !is_text(schema)) return any_table;
  return fmt::format("{}.{}", schema->value.as_string(), table->value.as_string());
}

TruncateEvents::Kind TruncateEvents::kind_of(const Record& record) {
  if (record.key.value.is_null() && is_change_event(record.value) && cdc::operation_code(record.value) == 't')
    return Kind::truncate;
  return std::ranges::count(record.headers, reread_end_header, &Header::key) > 0 ? Kind::reread_end : Kind::none;
}

TaskResult<kafka::TopicFacts> TruncateEvents::describe(const std::string& topic) {
  if (!admin_) {
    HW_ASSIGN(admin_, open_task_admin(config_, runtime_, probe_timeout));
  }
  auto facts = admin_->describe_topic(topic);
  if (facts) return std::move(*facts);
  if (is_unknown_topic(facts.error())) return kafka::TopicFacts();
  return lookup_error(topic, facts.error());
}

TaskResult<std::optional<std::int32_t>> TruncateEvents::prepare(Record& record, Kind kind, kafka::Producer& producer,
                                                                Milliseconds limit) {
  if (!producer.flush(limit)) return std::nullopt;
  HW_ASSIGN(const kafka::TopicFacts facts, describe(record.topic));
  const auto count = static_cast<std::int32_t>(facts.partitions.size());
  if (kind != Kind::truncate) return count;
  // Also with one partition, since the topic may have more when a sink reads the event.
  const kafka::Partitions partitions = partitions_of_topic(record.topic, count);
  std::string text = "topic:" + facts.id;
  if (!partitions.empty()) {
    for (const auto& [partition, end] : admin_->list_offsets(partitions, kafka::latest)) {
      if (!end) return lookup_error(record.topic, end.error());
      text += fmt::format(" {}", *end);
    }
  }
  record.headers.push_back({std::string(partition_ends_header), {Type::string, Value::string(text)}});
  record.partition = 0;
  return count;
}

}  // namespace highwater::connect
