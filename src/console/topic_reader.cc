#include "console/topic_reader.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/io/linux/clock.h"
#include "common/protocol/api/error_code.h"

namespace highwater::console {
namespace {

// Returns false if `should_stop` has interrupted it: an expensive filter can take long for the records of one poll.
bool deliver_polled(const kafka::Records& records, OffsetRanges& ranges, const TopicReader::OnRecord& on_record,
                    const std::function<bool()>& should_stop, std::set<std::int32_t>& finished) {
  Instant asked_at = io::read_monotonic();
  for (const kafka::Received& record : records) {
    OffsetRange& range = ranges[record.partition];
    if (finished.contains(record.partition) || record.offset < range.first) continue;
    const bool is_inside = record.offset < range.end;
    range.first = is_inside ? record.offset + 1 : range.end;
    if (!is_inside || !on_record(record) || range.empty()) finished.insert(record.partition);
    if (io::read_monotonic() - asked_at < Duration::from_seconds(1)) continue;
    if (should_stop()) return false;
    asked_at = io::read_monotonic();
  }
  return true;
}

}  // namespace

std::int64_t offset_count(const OffsetRanges& ranges) {
  std::int64_t count = 0;
  // A cursor from a client may have any numbers.
  for (const auto& [index, range] : ranges)
    if (!range.empty()) count += std::min(range.end - range.first, INT64_MAX - count);
  return count;
}

kafka::Error topic_is_gone(std::string_view topic, kafka::TopicEvent::Kind change) {
  const bool is_recreated = change == kafka::TopicEvent::Kind::recreated;
  return {.kind = kafka::Error::Kind::refused,
          .code = api::wire_code(api::ErrorCode::unknown_topic_id),
          .text = fmt::format("Topic '{}' was deleted{}.", topic, is_recreated ? " and created again" : "")};
}

bool is_topic_gone(const kafka::Error& error) { return error.code == api::wire_code(api::ErrorCode::unknown_topic_id); }

kafka::Result<TopicReader> TopicReader::open(kafka::Config config, const kafka::Runtime& runtime,
                                             const kafka::TopicFacts& topic, OnRemoval on_removal) {
  config.erase("group.id");
  config["enable.auto.commit"] = "false";
  config["allow.auto.create.topics"] = "false";
  config["auto.offset.reset"] = "earliest";  // retention may delete a range while it is read
  config.emplace("fetch.max.bytes", "8388608");
  config.emplace("max.partition.fetch.bytes", "262144");
  config.emplace("max.poll.records", "5000");
  auto consumer = kafka::Consumer::open(config, runtime);
  if (!consumer) return std::unexpected(consumer.error());
  consumer->on_topic_event([on_removal](const kafka::TopicEvent& event) -> kafka::Result<void> {
    using enum kafka::TopicEvent::Kind;
    if (on_removal == OnRemoval::fail && (event.kind == records_removed || event.kind == log_truncated))
      return std::unexpected(kafka::Error{
          .kind = kafka::Error::Kind::refused,
          .code = api::wire_code(api::ErrorCode::offset_out_of_range),
          .text = fmt::format("Records of partition {} were removed before they were read.", event.partition.index)});
    if (event.kind != deleted && event.kind != recreated) return {};
    return std::unexpected(topic_is_gone(event.partition.topic, event.kind));
  });
  return TopicReader(std::move(*consumer), topic);
}

kafka::Partitions TopicReader::unread(const OffsetRanges& ranges) const {
  kafka::Partitions partitions;
  for (const auto& [index, range] : ranges)
    if (!range.empty()) partitions.insert({topic_, index});
  return partitions;
}

kafka::Result<void> TopicReader::read(OffsetRanges& ranges, const OnRecord& on_record,
                                      const std::function<bool()>& should_stop) {
  kafka::Partitions open = unread(ranges);
  if (open.empty()) return {};
  if (auto done = consumer_.assign(open); !done) return done;
  if (auto done = consumer_.resume(open); !done) return done;
  for (const auto& partition : open)
    if (auto done = consumer_.seek_to(partition, {topic_id_, ranges[partition.index].first}); !done) return done;

  do {
    const auto records = consumer_.poll(kafka::Milliseconds(100));
    if (!records) return std::unexpected(records.error());
    std::set<std::int32_t> finished;
    if (!deliver_polled(*records, ranges, on_record, should_stop, finished)) return {};
    // A range may end with transaction markers or compacted offsets, which only move the position.
    if (records->empty()) {
      for (const auto& partition : open) {
        OffsetRange& range = ranges[partition.index];
        range.first = std::min(std::max(consumer_.position(partition).value_or(0), range.first), range.end);
        if (range.empty()) finished.insert(partition.index);
      }
    }
    kafka::Partitions paused;
    for (const std::int32_t index : finished) paused.insert(open.extract({topic_, index}));
    if (auto done = consumer_.pause(paused); !done) return done;
  } while (!open.empty() && !should_stop());
  return {};
}

kafka::Result<void> TopicReader::limit_to_stable(OffsetRanges& ranges) {
  const auto stable = consumer_.offsets_for(unread(ranges), kafka::latest);
  if (!stable) return std::unexpected(stable.error());
  for (const auto& [partition, offset] : *stable)
    ranges[partition.index].end = std::min(ranges[partition.index].end, offset);
  return {};
}

}  // namespace highwater::console
