#include "connect/runtime/tasks/source_offsets.h"

#include "common/foundation/base/try.h"

namespace highwater::connect {

Result<std::shared_ptr<OffsetStore>> open_offset_store(const TaskEnvironment& environment,
                                                       const ConnectorConfig& config) {
  const WorkerConfig& worker = environment.worker;
  const std::string& servers = config.producer.at("bootstrap.servers");
  // A transaction can only include offsets in the cluster of its records.
  const bool is_elsewhere =
      worker.exactly_once == ExactlyOnce::enabled && servers != worker.offset_topic.client.at("bootstrap.servers");
  std::string topic(trim(config.common.text("offsets.storage.topic")));
  if (topic.empty()) topic = worker.offset_topic.topic;
  if (topic == worker.offset_topic.topic && !is_elsewhere)
    return std::shared_ptr<OffsetStore>(std::shared_ptr<void>(), &environment.offsets);
  services::TopicLogOptions options = worker.offset_topic;
  options.topic = topic;
  options.needs_total_order = false;
  options.client = config.producer;
  options.on_failure = {};
  const Logger log(environment.log, "org.apache.kafka.connect.storage.KafkaOffsetBackingStore");
  auto store = std::make_shared<OffsetStore>(make_topic_log(std::move(options), log), topic, &environment.offsets);
  HW_TRY(store->start());
  return store;
}

std::string transactional_id(const WorkerConfig& worker, const JobId& task) { return worker.group + "-" + task.text(); }

Result<void> fence_tasks(const TaskEnvironment& environment, const ConnectorConfig& config, int count) {
  kafka::Config settings = config.producer;
  settings["max.block.ms"] = "10000";
  for (int task = 0; task < count; ++task) {
    settings["transactional.id"] = transactional_id(environment.worker, {config.common.text("name"), task});
    auto producer = kafka::Producer::open(settings, environment.runtime);
    const auto fenced = producer ? producer->init_transactions() : std::unexpected(producer.error());
    if (!fenced) return failure("Fencing the earlier tasks failed: " + fenced.error().text);
  }
  return {};
}

}  // namespace highwater::connect
