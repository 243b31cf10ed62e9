#include "cli/kafka/streams_application_reset/input_offsets.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/kafka/consumer_groups/reset_plan.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/times.h"
#include "toolkit/queries/groups.h"

namespace highwater::tools {
namespace {

Outcome<Offsets> clamped_to_logs(Session& session, const PartitionNames& partitions, Offsets wanted) {
  const Outcome<Offsets> starts = ask_all_offsets(session, partitions, OffsetTime::earliest);
  if (!starts) return std::unexpected(starts.error());
  const Outcome<Offsets> ends = ask_all_offsets(session, partitions, OffsetTime::latest);
  if (!ends) return std::unexpected(ends.error());
  for (auto& [partition, offset] : wanted) {
    const Offset start = starts->at(partition), end = ends->at(partition);
    // Apache's tool says so at the very ends too.
    if (offset >= end) {
      say("New offset ({}) is higher than latest offset. Value will be set to {}\n", offset, end);
    } else if (offset <= start) {
      say("New offset ({}) is lower than earliest offset. Value will be set to {}\n", offset, start);
    }
    offset = std::min(std::max(offset, start), end);
  }
  return wanted;
}

Outcome<Offsets> offsets_at_time(Session& session, const PartitionNames& partitions,
                                 const Outcome<std::int64_t>& time) {
  if (!time) return std::unexpected(time.error());
  const Outcome<Offsets> ends = ask_all_offsets(session, partitions, OffsetTime::latest);
  if (!ends) return std::unexpected(ends.error());
  Outcome<Offsets> found = ask_all_offsets(session, partitions, std::max<std::int64_t>(*time, 0));
  if (!found) return found;
  for (auto& [partition, offset] : *found) {
    if (offset != no_offset) continue;
    offset = ends->at(partition);
    say("Partition {} from topic {} is empty, without a committed record. Falling back to latest known offset.\n",
        partition.index, partition.topic);
  }
  return found;
}

// A partition without a committed offset is shifted from its end.
Outcome<Offsets> shifted_offsets(Session& session, const std::string& application, const PartitionNames& partitions,
                                 std::int64_t by) {
  const Outcome<GroupOffsets> committed = committed_offsets(session, application);
  if (!committed) return std::unexpected(committed.error());
  Outcome<Offsets> offsets = ask_all_offsets(session, partitions, OffsetTime::latest);
  if (!offsets) return offsets;
  for (auto& [partition, offset] : *offsets) {
    if (committed->contains(partition)) offset = committed->at(partition).offset;
    offset += std::min(by, INT64_MAX - offset);
  }
  return clamped_to_logs(session, partitions, std::move(*offsets));
}

Outcome<Offsets> offsets_of_file(Session& session, const Options& options, const std::string& application,
                                 const PartitionNames& partitions) {
  Outcome<OffsetsFile> file = read_offsets_file(options, {application});
  if (!file) return std::unexpected(file.error());
  const auto& entries = file->groups[application];
  Offsets offsets;
  for (const auto& [partition, entry] : entries) {
    if (!partitions.contains(partition))
      return thrown("java.text.ParseException", fmt::format("{}, line {}: {} is not a partition of --input-topics",
                                                            file->path, entry.line, partition.text()));
    offsets[partition] = entry.offset;
  }
  for (const PartitionName& partition : partitions)
    if (!offsets.contains(partition))
      return thrown("java.text.ParseException", fmt::format("{} has no offset for {}", file->path, partition.text()));
  return clamped_to_logs(session, partitions, std::move(offsets));
}

}  // namespace

Outcome<Offsets> plan_input_offsets(Session& session, const Options& options, const std::string& application,
                                    const PartitionNames& partitions) {
  const auto offset = options.long_integer("to-offset"), shift = options.long_integer("shift-by");
  const auto datetime = options.text("to-datetime"), duration = options.text("by-duration");
  for (const auto* each : {&offset, &shift})
    if (!*each) return std::unexpected(each->error());
  for (const auto* each : {&datetime, &duration})
    if (!*each) return std::unexpected(each->error());
  if (*offset) {
    Offsets wanted;
    for (const PartitionName& partition : partitions) wanted[partition] = **offset;
    return clamped_to_logs(session, partitions, std::move(wanted));
  }
  if (*shift) return shifted_offsets(session, application, partitions, **shift);
  if (*datetime) return offsets_at_time(session, partitions, parse_datetime(**datetime));
  if (*duration) {
    const Outcome<std::int64_t> span = parse_duration(**duration);
    return offsets_at_time(session, partitions, span ? milliseconds_now() - *span : span);
  }
  if (options.has("from-file")) return offsets_of_file(session, options, application, partitions);
  return ask_all_offsets(session, partitions, options.has("to-latest") ? OffsetTime::latest : OffsetTime::earliest);
}

}  // namespace highwater::tools
