#include "connect/runtime/tasks/dead_letters.h"

#include <utility>
#include <vector>

#include "common/foundation/base/try.h"

namespace highwater::connect {
namespace {

std::vector<std::pair<std::string, std::string>> context_headers(const TaskSpec& spec, const kafka::Received& record,
                                                                 const RecordError& error) {
  const std::string exception = "org.apache.kafka.connect.errors.DataException";
  const std::string message = spec.config->secrets.redact(error.error.text);
  std::vector<std::pair<std::string, std::string>> headers{{"topic", std::string(record.topic)},
                                                           {"partition", std::to_string(record.partition)},
                                                           {"offset", std::to_string(record.offset)},
                                                           {"connector.name", spec.id.connector},
                                                           {"task.id", std::to_string(spec.id.task)},
                                                           {"stage", std::string(error.stage)},
                                                           {"class.name", std::string(error.class_name)},
                                                           {"exception.class.name", exception},
                                                           {"exception.message", message},
                                                           {"exception.stacktrace", exception + ": " + message}};
  for (auto& header : headers) header.first.insert(0, "__connect.errors.");
  return headers;
}

}  // namespace

DeadLetters::DeadLetters(const TaskSpec& spec, const kafka::Runtime& runtime)
    : spec_(spec), runtime_(runtime), topic_(trim(spec.config->common.text("errors.deadletterqueue.topic.name"))) {}

TaskResult<> DeadLetters::connect() {
  const ConnectorConfig& config = *spec_.config;
  const auto replicas =
      static_cast<std::int16_t>(config.common.integer("errors.deadletterqueue.topic.replication.factor"));
  HW_TRY(ensure_topic(config.admin, runtime_, {.name = topic_, .partitions = 1, .replicas = replicas}));
  const kafka::Config settings =
      with_defaults(config.producer, {{"client.id", "connector-dlq-producer-" + spec_.id.text()},
                                      {"max.block.ms", "10000"},
                                      {"max.request.size", "16777216"}});
  HW_ASSIGN(producer_, task_result("Connecting to the dead letter queue", kafka::Producer::open(settings, runtime_)));
  return {};
}

TaskResult<> DeadLetters::send(const kafka::Received& record, const RecordError& error) {
  if (!producer_) HW_TRY(connect());
  std::vector<kafka::Header> headers(record.headers.begin(), record.headers.end());
  const auto context = context_headers(spec_, record, error);
  if (spec_.config->common.flag("errors.deadletterqueue.context.headers.enable"))
    for (const auto& [key, value] : context) headers.push_back({key, value});
  const auto timestamp = record.timestamp >= 0 ? std::optional(record.timestamp) : std::nullopt;
  const auto sent =
      producer_->send({topic_, record.key, record.value, headers, {}, timestamp}, [this](const auto& result) {
        const std::lock_guard lock(mutex_);
        if (!result && !failure_) failure_ = result.error();
      });
  return task_result("Writing to the dead letter queue " + topic_, sent);
}

TaskResult<> DeadLetters::flush() {
  if (!producer_) return {};
  const auto flushed = producer_->flush(Milliseconds(10'000));
  const std::lock_guard lock(mutex_);
  if (flushed && !failure_) return {};
  return kafka_error("Writing to the dead letter queue " + topic_, failure_ ? *failure_ : flushed.error());
}

void DeadLetters::close() {
  if (producer_) producer_->close({});
  producer_.reset();
  failure_.reset();
}

}  // namespace highwater::connect
