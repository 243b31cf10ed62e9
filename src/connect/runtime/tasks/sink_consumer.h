// The consumer of a sink task: its settings and membership, which of its partitions give records, and its lag.
#pragma once

#include "client/internal/read_turn.h"
#include "connect/runtime/tasks/task_runner.h"

namespace highwater::connect {

class SinkConsumer {
 public:
  enum class Reads : bool { no, yes };
  SinkConsumer(const TaskEnvironment& environment, const TaskSpec& spec) : environment_(environment), spec_(spec) {}

  bool is_open() const { return consumer_.has_value(); }
  kafka::Consumer& operator*() { return *consumer_; }
  kafka::Consumer* operator->() { return &*consumer_; }
  const kafka::Consumer* operator->() const { return &*consumer_; }
  const kafka::Partitions& assigned() const { return assigned_; }
  bool is_reading() const { return is_reading_; }
  bool has_joined() const { return has_joined_; }

  TaskResult<> open(const kafka::OnRebalance& listener, kafka::OnTopicEvent on_topic_event) {
    const ConnectorConfig& config = *spec_.config;
    kafka::Config settings = with_defaults(config.consumer, {{"client.id", "connector-consumer-" + spec_.id.text()},
                                                             {"auto.offset.reset", "earliest"},
                                                             {"allow.auto.create.topics", "false"},
                                                             {"isolation.level", "read_committed"},
                                                             {"fetch.max.bytes", "4194304"},
                                                             {"default.api.timeout.ms", "10000"}});
    // Heartbeats are most of an idle sink's work. A short interval only speeds up rebalances with other members.
    if (spec_.count == 1 && !config.consumer.contains("group.id") && !settings.contains("session.timeout.ms") &&
        !settings.contains("group.protocol"))
      settings.emplace("heartbeat.interval.ms", "10000");
    // Nothing else makes a pattern see a new topic.
    if (config.common.list("topics").empty()) settings.emplace("metadata.max.age.ms", "10000");
    settings["group.id"] = config.group();
    settings["enable.auto.commit"] = "false";
    settings.emplace(client::read_turn_key, "");
    HW_ASSIGN(auto consumer,
              task_result("Creating the consumer", kafka::Consumer::open(settings, environment_.runtime)));
    consumer.on_topic_event(std::move(on_topic_event));
    const std::vector<std::string> topics = config.common.list("topics");
    HW_TRY(task_result("Subscribing", topics.empty()
                                          ? consumer.subscribe_pattern(config.common.text("topics.regex"), listener)
                                          : consumer.subscribe(topics, listener)));
    consumer_ = std::move(consumer);
    return {};
  }

  void close(const Logger& log) {
    std::string member_id = consumer_ ? consumer_->member_id() : "";
    if (consumer_ && !consumer_->close() && !member_id.empty()) {
      log.info("The consumer could not leave its group; it is removed when the coordinator is back");
      environment_.old_members.remove(spec_.config->consumer, spec_.config->group(), std::move(member_id));
    }
    consumer_.reset();
    assigned_ = paused_ = {};
    has_joined_ = false;
  }

  void on_assigned(const kafka::Partitions& added) {
    has_joined_ = true;
    assigned_.insert(added.begin(), added.end());
    if (!is_reading_) static_cast<void>(consumer_->pause(added));
  }
  void on_lost(const kafka::Partition& partition) {
    assigned_.erase(partition);
    paused_.erase(partition);
  }

  // Both return whether that is a change.
  bool set_reading(Reads reads) {
    if (Reads{std::exchange(is_reading_, reads == Reads::yes)} == reads) return false;
    static_cast<void>(is_reading_ ? consumer_->resume(unpaused()) : consumer_->pause(assigned_));
    return true;
  }
  bool set_paused(const kafka::Partitions& partitions) {
    if (partitions == paused_) return false;
    paused_ = partitions;
    static_cast<void>(consumer_->pause(paused_));
    if (is_reading_) static_cast<void>(consumer_->resume(unpaused()));
    return true;
  }

  void put_back(const kafka::Records& records) {
    kafka::Offsets starts;
    for (const kafka::Received& record : records)
      starts.try_emplace({std::string(record.topic), record.partition}, record.offset);
    for (const auto& [partition, offset] : starts) static_cast<void>(consumer_->seek(partition, offset));
  }

  // As the last fetches have reported it.
  std::optional<std::int64_t> known_lag() const {
    std::int64_t lag = 0;
    for (const kafka::Partition& partition : assigned_) {
      const std::optional<std::int64_t> behind = consumer_->lag(partition);
      if (!behind) return std::nullopt;
      lag += *behind;
    }
    return lag;
  }

  // Asks the brokers. Only the consumer's position skips transaction markers, but it is ahead of `pending` records.
  std::optional<std::int64_t> measure_lag(const kafka::Offsets& pending) {
    if (!has_joined_ || consumer_->trouble()) return std::nullopt;
    const auto ends = assigned_.empty() ? kafka::Offsets() : consumer_->offsets_for(assigned_, kafka::latest);
    if (!ends) return std::nullopt;
    std::int64_t lag = 0;
    for (const auto& [partition, end] : *ends) {
      const auto position = pending.contains(partition) ? pending.at(partition) : consumer_->position(partition);
      if (!position) return std::nullopt;
      lag += std::max<std::int64_t>(0, end - *position);
    }
    return lag;
  }

 private:
  kafka::Partitions unpaused() const {
    kafka::Partitions partitions = assigned_;
    for (const kafka::Partition& partition : paused_) partitions.erase(partition);
    return partitions;
  }

  const TaskEnvironment& environment_;
  const TaskSpec& spec_;
  kafka::Partitions assigned_;
  kafka::Partitions paused_;  // of assigned_, by the task
  bool is_reading_ = false;   // otherwise all of assigned_ is paused
  bool has_joined_ = false;
  std::optional<kafka::Consumer> consumer_;
};

}  // namespace highwater::connect
