// What a source task may ask of its worker: its offsets and signals, clients, topics, and the state of other
// connectors.
#pragma once

#include "connect/api/kafka_source.h"
#include "connect/runtime/config/connector_classes.h"
#include "connect/runtime/tasks/source_commits.h"
#include "connect/runtime/tasks/source_offsets.h"
#include "connect/runtime/tasks/task_runner.h"

namespace highwater::connect {

class WorkerSourceContext : public TaskRunner, public KafkaSourceContext {
 public:
  using TaskRunner::TaskRunner;

  Json offset(const Json& partition) const override {
    return value_or_default(start_offsets_, partition_id(partition)).offset;
  }

  TaskResult<> reject(std::string_view reason) override { return tolerate(std::string(reason)); }

  TaskResult<kafka::Consumer> open_consumer() override {
    kafka::Config settings = with_defaults(config().consumer, {{"client.id", "connector-consumer-" + spec_.id.text()},
                                                               {"auto.offset.reset", "earliest"},
                                                               {"isolation.level", "read_committed"}});
    settings.erase("group.id");
    settings["enable.auto.commit"] = settings["allow.auto.create.topics"] = "false";
    HW_ASSIGN(auto consumer, task_result("Creating the consumer", kafka::Consumer::open(settings, runtime())));
    consumer.on_ready(waker());
    return consumer;
  }

  TaskResult<kafka::Producer> open_producer() override {
    kafka::Config settings = with_defaults(
        config().producer, {{"client.id", "connector-state-" + spec_.id.text()}, {"max.block.ms", "10000"}});
    settings.erase("transactional.id");
    settings["acks"] = "all";
    return task_result("Creating the producer", kafka::Producer::open(settings, runtime()));
  }

  TaskResult<> create_topic(kafka::NewTopic topic) override {
    HW_TRY(ensure_topic(config().admin, environment_.runtime, topic));
    if (!has_warned_of_topic_) warn_of_other_settings(topic);
    return {};
  }

  std::optional<Json> take_signal() override {
    auto signal = environment_.statuses.next_signal(connector_name(), commits_.taken_signals());
    if (!signal) return std::nullopt;
    commits_.on_signal_taken(std::move(signal->id));
    return std::move(signal->body);
  }

  const kafka::Runtime& runtime() const override { return environment_.runtime; }
  std::function<void()> poll_waker() const override { return waker(); }
  const kafka::Config& worker_client(ClientKind kind) const override {
    if (kind == ClientKind::admin) return config().admin;
    return kind == ClientKind::producer ? config().producer : config().consumer;
  }
  std::vector<SourceOffset> stored_offsets() const override {
    return map_items(start_offsets_, [&](const auto& entry) { return entry.second; });
  }
  Result<OtherConnector> other_connector(const std::string& name) override {
    HW_ASSIGN(const SourceOffsets stored, environment_.offsets.read(name));
    OtherConnector other{.is_running = has_running_task(name), .topics = environment_.statuses.topics(name)};
    for (const auto& entry : stored) other.offsets.push_back(entry.second);
    return other;
  }
  std::vector<SimilarConnector> connectors_with_same(std::string_view key) override {
    std::vector<SimilarConnector> found;
    for (const auto& [name, state] : environment_.configs.snapshot().connectors) {
      if (name == connector_name() ||
          find_connector_class(trimmed_value(state->config, "connector.class")) != config().type)
        continue;
      const ConnectorConfig other = parse_connector_config(state->config, worker());
      if (!other.errors.empty() || other.own.text(key) != config().own.text(key)) continue;
      found.push_back({other.own, state->target != TargetState::stopped && has_running_task(name)});
      if (const auto store = open_offset_store(environment_, other))
        for (const auto& entry : (*store)->read(name).value_or(SourceOffsets()))
          found.back().offsets.push_back(entry.second);
    }
    return found;
  }
  Result<void> write_offsets_of(const std::string& connector, std::span<const SourceOffset> offsets) override {
    return environment_.offsets.write(connector, offsets);
  }
  std::string offsets_topic() const override {
    return environment_.worker.is_standalone ? "" : environment_.offsets.topic();
  }
  void publish(std::shared_ptr<const TaskReport> report) override { set_report(std::move(report)); }
  bool has_transforms() const override { return !config().transforms.empty(); }
  bool passes_bytes() const override { return pipeline_.passes_bytes(); }
  void report_error(std::string_view text) override { warn(text); }
  void report_lag(std::optional<std::int64_t> records) override { set_lag(records, {}); }
  void count_written(std::int64_t records) override {
    counters_.read += records;
    counters_.written += records;
    if (records > 0) on_progress();
  }

 protected:
  SourceOffsets start_offsets_;
  SourceCommits commits_{boundary()};

 private:
  bool has_running_task(const std::string& connector) const {
    bool is_running = false;
    for (const auto& [job, status] : environment_.statuses.of_connector(connector))
      is_running |= job.is_task() && status.state != JobState::failed && status.state != JobState::stopped;
    return is_running;
  }

  Boundary boundary() const {
    if (worker().exactly_once != ExactlyOnce::enabled) return Boundary::none;
    const std::string& name = config().common.text("transaction.boundary");
    return name == "poll" ? Boundary::poll : name == "interval" ? Boundary::interval : Boundary::connector;
  }

  // Without the right to describe the settings, they stay unknown.
  void warn_of_other_settings(const kafka::NewTopic& topic) {
    auto admin = open_task_admin(config().admin, environment_.runtime, probe_timeout);
    if (!admin) return;
    auto settings = admin->describe_settings(kafka::Owner::topic, topic.name);
    if (!settings) return;
    for (const auto& [key, wanted] : topic.settings) {
      const std::string found = (*settings)[key].value.value_or(wanted);
      if (found == wanted) continue;
      has_warned_of_topic_ = true;
      log().warn("Topic {0} has {1}={2}, but the connector needs {1}={3} to keep its state there", topic.name, key,
                 found, wanted);
    }
  }

  bool has_warned_of_topic_ = false;
};

}  // namespace highwater::connect
