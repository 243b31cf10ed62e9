#include "connect/verify/topics.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"

namespace highwater::connect::verify {
namespace {

constexpr Milliseconds request_timeout{10'000};

}  // namespace

TaskResult<std::set<std::string>> committed_topics(const Connector& sink) {
  HW_ASSIGN(const std::vector<SourceOffset> offsets, sink.offsets());
  std::set<std::string> topics;
  for (const SourceOffset& entry : offsets) topics.insert(entry.partition["kafka_topic"].text());
  return topics;
}

TaskResult<kafka::Offsets> Topics::offsets_at(std::int64_t timestamp) {
  if (!admin_) {
    HW_ASSIGN(admin_, open_task_admin(sink_.config().admin, sink_.environment().runtime, request_timeout));
  }
  kafka::Partitions partitions;
  for (const std::string& name : names_) {
    const auto topic = admin_->describe_topic(name);
    if (!topic && is_unknown_topic(topic.error())) continue;
    if (!topic) return kafka_error("Describing the topic " + name, topic.error());
    for (const kafka::PartitionFacts& partition : topic->partitions) partitions.insert({name, partition.index});
  }
  kafka::Offsets offsets;
  for (const auto& [partition, offset] : admin_->list_offsets(partitions, timestamp)) {
    if (!offset) return kafka_error("Listing the offsets of " + partition.topic, offset.error());
    offsets[partition] = *offset;
  }
  return offsets;
}

TaskResult<kafka::Offsets> Topics::ends() { return offsets_at(kafka::latest); }

TaskResult<kafka::Offsets> Topics::starts() { return offsets_at(kafka::earliest); }

TaskResult<std::string> Topics::obstacle(const kafka::Offsets& ends) {
  HW_ASSIGN(const kafka::Offsets starts, offsets_at(kafka::earliest));
  const auto committed = admin_->group_offsets(sink_.config().group());
  if (!committed) return kafka_error("Reading the sink's offsets", committed.error());
  std::int64_t count = 0;
  for (const auto& [partition, end] : ends) {
    // Without a committed offset, the sink may hold records that retention has removed since.
    const std::int64_t done =
        committed->contains(partition) ? committed->at(partition) : value_or_default(starts, partition);
    count += std::max<std::int64_t>(0, end - done);
  }
  if (count == 0) return "";
  HW_TRY(sink_.check_running());
  return fmt::format("the sink {} has {} offsets to commit", sink_.connector_name(), count);
}

TaskResult<> Topics::read_since(const kafka::Offsets& starts, const Visit& visit) {
  HW_ASSIGN(kafka::Offsets remaining, ends());
  for (const auto& [partition, start] : starts)
    if (value_or_default(remaining, partition) < start)
      return retriable("The topic " + partition.topic + " has lost records");
  std::erase_if(remaining, [&](const auto& entry) { return entry.second == value_or_default(starts, entry.first); });
  if (remaining.empty()) return {};

  kafka::Config settings = with_defaults({{"isolation.level", "read_uncommitted"},
                                          {"enable.auto.commit", "false"},
                                          {"auto.offset.reset", "none"},
                                          {"allow.auto.create.topics", "false"},
                                          {"fetch.max.bytes", "4194304"}},
                                         sink_.config().consumer);
  for (const char* key : {"group.id", "group.instance.id"}) settings.erase(key);
  auto consumer = kafka::Consumer::open(settings, sink_.environment().runtime);
  if (!consumer) return kafka_error("Creating a consumer", consumer.error());
  kafka::Partitions partitions;
  for (const auto& entry : remaining) partitions.insert(entry.first);
  auto prepared = consumer->assign(partitions);
  for (const kafka::Partition& partition : partitions)
    if (prepared) prepared = consumer->seek(partition, value_or_default(starts, partition));
  if (!prepared) return kafka_error("Reading the topics", prepared.error());

  HW_ASSIGN(Pipeline pipeline, Pipeline::create(sink_.config()));
  for (std::int64_t deadline = monotonic_ms() + request_timeout.count(); !remaining.empty();) {
    const auto records = consumer->poll(Milliseconds(100));
    if (!records) return retriable("Reading the topics failed: " + records.error().text);
    if (sink_.is_cancelled() || (records->empty() && monotonic_ms() > deadline))
      return retriable("The topics cannot be read");
    for (const kafka::Received& received : *records) {
      if (received.offset >=
          value_or_default(remaining, kafka::Partition{std::string(received.topic), received.partition}))
        continue;
      Record record{.origin = std::make_shared<kafka::Received>(received)};
      if (!pipeline.decode(received, record)) {
        HW_TRY(visit(nullptr, {}));
        continue;
      }
      const TypedValue value = record.value;
      const auto verdict = pipeline.transform(record);
      if (!verdict || *verdict == Verdict::keep) HW_TRY(visit(verdict ? &record : nullptr, value));
    }
    if (!records->empty()) deadline = monotonic_ms() + request_timeout.count();
    std::erase_if(remaining, [&](const auto& entry) {
      return consumer->lag(entry.first) && consumer->position(entry.first).value_or(0) >= entry.second;
    });
  }
  return {};
}

}  // namespace highwater::connect::verify
