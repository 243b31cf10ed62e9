// Copies a range of records to another topic, byte for byte. One request copies for about two seconds and returns a
// cursor for the next, so that the caller sees the progress and knows the exact count wherever it stops.
#include <fmt/core.h>

#include "common/io/linux/clock.h"
#include "console/browse.h"
#include "console/record_routes.h"
#include "console/record_writer.h"

namespace highwater::console {
namespace {

constexpr Duration copy_step_time = Duration::from_seconds(2);
constexpr Duration copy_stall_time = Duration::from_seconds(15);

void drop_finished(OffsetRanges& ranges) {
  std::erase_if(ranges, [](const auto& entry) { return entry.second.empty(); });
}

Outcome<void> check_partitions(const Browse& browse, const OffsetRanges& ranges, const kafka::TopicFacts& target,
                               WriteOptions options) {
  for (const auto& [index, range] : ranges) {
    if (!browse.ranges.contains(index)) return refuse(400, "The cursor is invalid.");
    if (options.keeps_partitions && index >= std::ssize(target.partitions))
      return refuse(400, fmt::format("Topic '{}' has no partition {}. Assign the partitions by record key instead of "
                                     "keeping the original partitions.",
                                     target.name, index));
  }
  return {};
}

// Advances `ranges` past the records that it has examined.
Outcome<void> copy_step(Browse& browse, OffsetRanges& ranges, std::int64_t limit, RecordWriter& writer,
                        std::int64_t& scanned) {
  const Instant start = io::read_monotonic();
  const std::int64_t unread = offset_count(ranges);
  Outcome<void> outcome;
  bool has_ended = false;
  OffsetRanges declined;
  const auto copy = [&](const kafka::Received& record) {
    if (has_ended) {
      declined[record.partition].first = record.offset;
      return false;
    }
    const bool is_match = browse.matches(record);
    outcome = browse.require_registry();
    const kafka::Record duplicate{{}, record.key, record.value, record.headers, record.partition, record.timestamp};
    has_ended = ++scanned == limit;
    if (!outcome || (is_match && !writer.write(duplicate, {record.partition, record.offset}))) has_ended = true;
    return !has_ended;
  };
  const auto should_stop = [&] {
    return has_ended ||
           io::read_monotonic() - start > (offset_count(ranges) < unread ? copy_step_time : copy_stall_time);
  };
  const auto status = browse.reader.read(ranges, copy, should_stop);
  for (const auto& [index, range] : declined) ranges[index].first = range.first;
  if (!status) return refuse(status.error());
  if (unread == 0 || offset_count(ranges) < unread) return outcome;
  if (const auto trouble = browse.reader.trouble()) return refuse(*trouble);
  return refuse(504, "The records could not be read in time.");
}

}  // namespace

Reply copy_records(Registries& registries, Call& call) {
  Input& input = call.input;
  const std::string& source = call.request.parameter("name");
  const std::string name = input.text(input.body(), "target");
  const auto target_id = input.optional_text(input.body(), "target_id");
  const WriteOptions options = WriteOptions::read(input);
  const std::int64_t limit = input.query_integer("limit", {1, INT64_MAX}).value_or(INT64_MAX);
  const auto cursor = read_cursor(call);
  if (name == source) input.reject("The target must be another topic.");
  if (input.failed()) return input.error();
  call.audit("COPY RECORDS", fmt::format("{} to {}", source, name));

  HW_ASSIGN(const kafka::TopicFacts target, writable_topic(call, name));
  if (target_id && target_id != target.id) return refuse(topic_is_gone(name, kafka::TopicEvent::Kind::recreated));
  HW_ASSIGN(Browse browse, begin_browse(registries, call, BrowsePurpose::copy));
  HW_TRY(browse.require_leaders());
  OffsetRanges ranges = cursor.value_or(browse.ranges);
  drop_finished(ranges);
  HW_TRY(check_partitions(browse, ranges, target, options));

  HW_ASSIGN(RecordWriter writer, RecordWriter::open(call, target, options));
  if (options.keeps_timestamps) HW_TRY(changed(writer.rules().check_keeps_timestamps()));
  std::int64_t scanned = 0;
  HW_ASSIGN(Json reply, writer.finish(copy_step(browse, ranges, limit, writer, scanned)));
  drop_finished(ranges);
  reply.add("scanned", scanned);
  reply.add("remaining", offset_count(ranges));
  reply.add("filter", browse.filter.report());
  reply.add("open_transaction", !cursor && browse.ends_at_open_transaction);
  reply.add("cursor", ranges.empty() ? Json() : cursor_json(ranges));
  reply.add("topic_id", browse.reader.topic_id());
  reply.add("target_id", target.id);
  return reply;
}

}  // namespace highwater::console
