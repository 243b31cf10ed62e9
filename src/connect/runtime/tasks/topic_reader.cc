#include "connect/runtime/tasks/topic_reader.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/regex/regex.h"
#include "connect/runtime/tasks/task_runner.h"
#include "serde/cdc/capture_status.h"

namespace highwater::connect {
namespace {

constexpr Milliseconds reader_timeout{10'000};
constexpr Milliseconds reader_poll_time{20};

class KafkaTopicReader final : public TopicReader {
 public:
  KafkaTopicReader(const ConnectorConfig& config, Pipeline pipeline, kafka::Admin admin, kafka::Consumer consumer)
      : config_(config), pipeline_(std::move(pipeline)), admin_(std::move(admin)), consumer_(std::move(consumer)) {
    consumer_.on_topic_event([](const kafka::TopicEvent& event) -> kafka::Result<void> {
      if (event.kind == kafka::TopicEvent::Kind::partitions_added) return {};
      return std::unexpected(kafka::Error{.text = event.text});
    });
  }

  TaskResult<std::vector<std::string>> topics() override {
    std::vector<std::string> names = config_.common.list("topics");
    if (!names.empty()) return names;
    HW_ASSIGN(const auto pattern, or_fatal(Regex::compile(config_.common.text("topics.regex"))));
    HW_ASSIGN(names, all_topics());
    std::erase_if(names, [&](const std::string& name) {
      return cdc::is_status_topic(name) || !pattern.matches(name).value_or(false);
    });
    return names;
  }

  TaskResult<std::vector<std::string>> all_topics() override {
    return task_result("Listing the topics", admin_.list_topics());
  }

  TaskResult<Extent> extent(const std::string& topic) override {
    const auto facts = admin_.describe_topic(topic);
    if (!facts && is_unknown_topic(facts.error())) return Extent();
    if (!facts) return kafka_error("Looking up topic " + topic, facts.error());
    const kafka::Partitions partitions = partitions_of_topic(topic, std::ssize(facts->partitions));
    Extent found{.topic_id = facts->id};
    HW_ASSIGN(found.starts, offsets_at(partitions, kafka::earliest));
    HW_ASSIGN(found.ends, offsets_at(partitions, kafka::latest));
    return found;
  }

  TaskResult<Slice> read(const kafka::Partition& partition, std::int64_t from, std::int64_t end,
                         const Filter& filter) override {
    HW_TRY(move_to(partition, from));
    auto polled = consumer_.poll(reader_poll_time);
    if (!polled) return retriable(fmt::format("Reading topic {} again: {}", partition.topic, polled.error().text));
    if (const auto trouble = polled->empty() ? consumer_.trouble() : std::nullopt; trouble && !trouble->is_transient())
      return kafka_error("Reading topic " + partition.topic, *trouble);
    const auto received = std::make_shared<const kafka::Records>(std::move(*polled));
    // Only the position passes transaction markers.
    const std::int64_t next =
        received->empty() && !consumer_.lag(partition) ? from : consumer_.position(partition).value_or(from);
    Slice slice{.next = std::min(next, end)};
    for (const kafka::Received& record : *received) {
      if (record.offset >= end) break;
      slice.next = std::max(slice.next, record.offset + 1);
      if (filter && !filter(record)) continue;
      HW_TRY(decode({received, &record}, slice.records));
    }
    position_ = {partition, std::max(next, slice.next)};
    return slice;
  }

 private:
  TaskResult<std::vector<std::int64_t>> offsets_at(const kafka::Partitions& partitions, std::int64_t time) {
    HW_ASSIGN(const kafka::Offsets found, task_result("Looking up offsets", consumer_.offsets_for(partitions, time)));
    if (found.size() != partitions.size()) return retriable("Kafka has not returned the offsets of all partitions");
    return map_items(found, &kafka::Offsets::value_type::second);
  }

  TaskResult<> move_to(const kafka::Partition& partition, std::int64_t offset) {
    if (std::exchange(position_, std::nullopt) == std::pair(partition, offset)) return {};
    kafka::Result<void> moved = consumer_.assign({partition});
    if (moved) moved = consumer_.seek(partition, offset);
    return moved ? TaskResult<>() : kafka_error("Reading topic " + partition.topic, moved.error());
  }

  TaskResult<> decode(std::shared_ptr<const kafka::Received> received, std::vector<Record>& records) {
    Record record{.origin = std::move(received)};
    const auto decoded = pipeline_.decode(*record.origin, record);
    const auto verdict = decoded ? pipeline_.transform(record) : std::unexpected(decoded.error());
    if (!verdict && verdict.error().error.is_retriable()) return repeatable(verdict.error().describe());
    if (verdict && *verdict == Verdict::keep) records.push_back(std::move(record));
    return {};
  }

  const ConnectorConfig& config_;
  Pipeline pipeline_;
  kafka::Admin admin_;
  kafka::Consumer consumer_;
  std::optional<std::pair<kafka::Partition, std::int64_t>> position_;  // of the consumer, if it is known
};

}  // namespace

TaskResult<std::unique_ptr<TopicReader>> open_topic_reader(const ConnectorConfig& config, Pipeline pipeline,
                                                           const kafka::Runtime& runtime) {
  kafka::Config settings =
      with_defaults(config.consumer, {{"isolation.level", "read_committed"},
                                      {"fetch.max.bytes", "4194304"},
                                      {"default.api.timeout.ms", std::to_string(reader_timeout.count())}});
  for (const char* key : {"group.id", "group.instance.id", "fetch.min.bytes"}) settings.erase(key);
  settings["enable.auto.commit"] = settings["allow.auto.create.topics"] = "false";
  settings["max.poll.records"] = "2000";
  // The fetch that waits at the end of one partition delays the first of the next.
  settings["fetch.max.wait.ms"] = "10";
  HW_ASSIGN(kafka::Consumer consumer, task_result("Creating the consumer", kafka::Consumer::open(settings, runtime)));
  HW_ASSIGN(kafka::Admin admin, open_task_admin(config.consumer, runtime, reader_timeout));
  return std::make_unique<KafkaTopicReader>(config, std::move(pipeline), std::move(admin), std::move(consumer));
}

}  // namespace highwater::connect
