#include "connect/verify/topics.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "client/internal/read_to_end.h"
#include "common/foundation/base/try.h"

namespace highwater::connect::verify {
namespace {

constexpr Milliseconds request_timeout{10'000};

}  // namespace

TaskResult<std::set<std::string>> consumed_topics(Connector& sink) {
  HW_ASSIGN(const std::vector<SourceOffset> offsets, sink.offsets());
  std::set<std::string> topics;
  for (const SourceOffset& entry : offsets) topics.insert(entry.partition["kafka_topic"].text());
  // A busy sink may have written rows long before its first commit in their topic.
  for (const std::string& topic : sink.environment().statuses.topics(sink.connector_name())) {
    if (topics.contains(topic)) continue;
    HW_ASSIGN(const kafka::Offsets ends, Topics(sink, {topic}).ends());
    if (!ends.empty()) topics.insert(topic);
  }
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
    if (const std::string known = std::exchange(ids_[name], topic->id); !known.empty() && known != topic->id)
      return retriable("The topic " + name + " was recreated");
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

TaskResult<> Topics::read_since(const kafka::Offsets& starts, Reading reading, const Visit& visit) {
  HW_ASSIGN(kafka::Offsets remaining, ends());
  for (const auto& [partition, start] : starts)
    if (value_or_default(remaining, partition) < start)
      return retriable("The topic " + partition.topic + " has lost records");
  std::erase_if(remaining, [&](const auto& entry) { return entry.second == value_or_default(starts, entry.first); });
  if (remaining.empty()) return {};

  kafka::Config settings =
      with_defaults({{"isolation.level", reading == Reading::all ? "read_uncommitted" : "read_committed"},
                     {"enable.auto.commit", "false"},
                     {"auto.offset.reset", "none"},
                     {"allow.auto.create.topics", "false"},
                     {"fetch.max.bytes", "4194304"}},
                    sink_.config().consumer);
  for (const char* key : {"group.id", "group.instance.id"}) settings.erase(key);
  auto consumer = kafka::Consumer::open(settings, sink_.environment().runtime);
  if (!consumer) return kafka_error("Creating a consumer", consumer.error());

  HW_ASSIGN(Pipeline pipeline, Pipeline::create(sink_.config()));
  if (keeps_change_events_) pipeline.keep_change_events();
  const auto decode = [&](const kafka::Received& received) -> TaskResult<> {
    Record record{.origin = std::make_shared<kafka::Received>(received)};
    if (!pipeline.decode(received, record)) return visit(nullptr, {});
    const TypedValue value = record.value;
    const auto verdict = pipeline.transform(record);
    return !verdict || *verdict == Verdict::keep ? visit(verdict ? &record : nullptr, value) : TaskResult<>();
  };
  kafka::TopicRead read{.stall_limit = request_timeout, .should_stop = [this] { return sink_.is_cancelled(); }};
  for (const auto& [partition, end] : remaining) read.ranges[partition] = {value_or_default(starts, partition), end};
  TaskResult<> visited;
  const auto done = kafka::read_to_end(*consumer, read, [&](const kafka::Received& received) {
    visited = decode(received);
    return visited ? kafka::AfterRecord::go_on : kafka::AfterRecord::stop;
  });
  HW_TRY(visited);
  if (!done) return retriable("Reading the topics failed: " + done.error().text);
  if (!read.is_done()) return retriable("Reading the topics was cancelled");
  return {};
}

}  // namespace highwater::connect::verify
