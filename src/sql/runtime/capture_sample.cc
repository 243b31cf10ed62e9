#include "sql/runtime/capture_sample.h"

#include <fmt/core.h>
#include <highwater/runtime.h>

#include <algorithm>

#include "common/io/linux/wait.h"
#include "sql/formats/change_event_format.h"

namespace highwater::sql {

SqlResult<Columns> sample_captured_columns(Clients& clients, const Source& source, const TopicExtent& extent,
                                           const RegistryPtr& registry) {
  constexpr std::int64_t last_offsets = 16;  // some are tombstones or transaction markers
  const std::string context = fmt::format("Cannot read the last events of topic '{}'", source.topic);
  HW_ASSIGN(kafka::Consumer consumer, clients.open_consumer({{"auto.offset.reset", "earliest"},
                                                             {"isolation.level", "read_uncommitted"},
                                                             {"fetch.max.wait.ms", "20"}}));
  const kafka::Partitions partitions = all_partitions(source.topic, static_cast<std::int32_t>(extent.ends.size()));
  if (const auto assigned = consumer.assign(partitions); !assigned) return cluster_error(context, assigned.error());
  kafka::Offsets ends;
  for (std::size_t index = 0; const kafka::Partition& partition : partitions) {
    ends[partition] = extent.ends[index];
    const auto moved =
        consumer.seek_to(partition, {extent.id, std::max(extent.starts[index++], ends[partition] - last_offsets)});
    if (!moved) return cluster_error(context, moved.error());
  }
  const auto is_unread = [&](const auto& end) { return consumer.position(end.first).value_or(-1) < end.second; };
  const kafka::BlockingScope blocking;
  const Instant deadline = io::deadline_after(kafka::Milliseconds(20'000));
  Columns columns = source.columns;
  for (std::int64_t newest = -1; std::ranges::any_of(ends, is_unread);) {
    if (io::has_passed(deadline)) return unavailable(context + " in time.");
    const auto records = consumer.poll(kafka::Milliseconds(20));
    if (!records) return cluster_error(context, records.error());
    for (const kafka::Received& record : *records) {
      // A truncate event has no key, and may be of a table that no longer has columns.
      if (!record.key || !record.value || record.timestamp < newest ||
          record.offset >= ends[{source.topic, record.partition}])
        continue;
      if (auto found = columns_as_captured(source, registry, *record.value, record.headers)) {
        columns = std::move(*found);
        newest = record.timestamp;
      }
    }
  }
  return columns;
}

}  // namespace highwater::sql
