#include "connect/runtime/tasks/key_schemas.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>

#include "common/foundation/base/try.h"
#include "serde/plain/envelope_schema.h"

namespace highwater::connect {
namespace {

// FNV-1a, which stays the same between versions.
std::string key_schema_digest(const Schema& schema) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : serde::to_envelope_schema(schema, {.decimals_as_base64 = true}).dump())
    hash = (hash ^ static_cast<unsigned char>(byte)) * 0x100000001b3;
  return fmt::format("{:016x}", hash);
}

constexpr std::int64_t key_window_offsets = 1000;

// Nothing if the range has no key of the record's table.
TaskResult<std::optional<bool>> has_other_keys(const Record& record, TopicReader& reader,
                                               const kafka::Partition& partition, std::int64_t from, std::int64_t end,
                                               const TaskContext& context) {
  std::optional<bool> found;
  while (from < end) {
    if (context.is_cancelled()) return retriable("The task is stopping");
    HW_ASSIGN(const TopicReader::Slice slice, reader.read(partition, from, end, {}));
    from = slice.next;
    for (const Record& other : slice.records)
      if (other.key.schema && other.key.schema.name() == record.key.schema.name())
        found = found.value_or(false) || other.key.schema != record.key.schema;
  }
  return found;
}

}  // namespace

TaskResult<bool> overlaps_other_keys(const Record& record, kafka::Consumer& consumer, TableSinkContext& context) {
  const std::string topic(record.origin->topic);
  HW_ASSIGN(const std::int32_t count, context.partition_count(topic));
  kafka::Partitions others;
  for (std::int32_t index = 0; index < count; ++index)
    if (index != record.origin->partition) others.insert({topic, index});
  HW_ASSIGN(const kafka::Offsets committed, context.committed_offsets(others));
  if (committed.empty()) return false;
  HW_ASSIGN(const auto reader, context.open_reader());
  HW_ASSIGN(const TopicReader::Extent extent, reader->extent(topic));
  auto later = consumer.offsets_for(others, std::max<std::int64_t>(0, record.origin->timestamp));
  if (!later) return retriable("Looking up offsets failed: " + later.error().text);
  for (const auto& [partition, offset] : committed) {
    const auto index = static_cast<std::size_t>(partition.index);
    if (index >= extent.ends.size()) continue;
    const std::int64_t next = std::clamp(offset, extent.starts[index], extent.ends[index]);
    const std::int64_t first_later = later->try_emplace(partition, extent.ends[index]).first->second;
    std::optional<bool> found;
    if (context.task_count() > 1) {
      HW_ASSIGN(found, has_other_keys(record, *reader, partition, next,
                                      std::min(first_later, next + key_window_offsets), context));
    }
    for (std::int64_t end = next; end > first_later && !found; end -= key_window_offsets) {
      HW_ASSIGN(found, has_other_keys(record, *reader, partition, std::max(first_later, end - key_window_offsets), end,
                                      context));
    }
    if (found.value_or(false)) return true;
  }
  return false;
}

TaskResult<KeySchemas::Times> KeySchemas::read(const std::string& stream, const std::string& digest) {
  const auto stored = store_.read(name_);
  if (!stored) return repeatable("Reading the schemas of keys failed: " + stored.error().text);
  Times times;
  for (const auto& [id, entry] : *stored) {
    if (entry.partition["stream"].text() != stream) continue;
    std::int64_t& since_ms = entry.partition["schema"].text() == digest ? times.own_ms : times.other_ms;
    since_ms = std::max<std::int64_t>(since_ms, entry.offset["since_ms"].as_int().value_or(0));
  }
  return times;
}

TaskResult<> KeySchemas::note(const std::string& stream, const Record& record,
                              const TableSinkContext::OnOtherKeys& on_other,
                              const std::function<TaskResult<bool>()>& look) {
  const std::string digest = key_schema_digest(record.key.schema);
  const std::int64_t time_ms = std::max<std::int64_t>(0, record.origin->timestamp);
  HW_ASSIGN(const Times before, read(stream, digest));
  if (before.own_ms > before.other_ms) return {};
  // Before the entry is written, after which a redelivery would not show it.
  const TaskResult<bool> overlaps = before.other_ms < 0 ? look() : false;
  if (!overlaps)
    return overlaps.error().is_retriable() ? repeatable(overlaps.error().text) : fatal(overlaps.error().text);
  if (before.other_ms >= 0 || *overlaps) HW_TRY(on_other(*overlaps ? INT64_MAX : before.other_ms));
  if (time_ms <= before.other_ms) return {};
  const SourceOffset entry{Json::object({{"schema", digest}, {"stream", stream}}),
                           Json::object({{"since_ms", time_ms}})};
  if (const auto written = store_.write(name_, {&entry, 1}); !written)
    return repeatable("Storing the schema of a key failed: " + written.error().text);
  // Of two tasks that write at once, at least one sees the other's entry.
  HW_ASSIGN(const Times after, read(stream, digest));
  return after.other_ms > before.other_ms ? on_other(after.other_ms) : TaskResult<>();
}

Result<void> KeySchemas::clear() {
  HW_ASSIGN(const SourceOffsets stored, store_.read(name_));
  const auto removed = map_items(stored, [](const auto& entry) { return SourceOffset{entry.second.partition}; });
  return removed.empty() ? Result<void>() : store_.write(name_, removed);
}

}  // namespace highwater::connect
