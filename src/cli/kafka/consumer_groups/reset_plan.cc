#include "cli/kafka/consumer_groups/reset_plan.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>

#include "toolkit/framework/console.h"
#include "toolkit/framework/csv.h"
#include "toolkit/framework/shown.h"
#include "toolkit/framework/text_file.h"
#include "toolkit/framework/times.h"
#include "toolkit/queries/groups.h"
#include "toolkit/queries/offsets.h"

namespace highwater::tools {
namespace {

std::string names_of(const PartitionNames& partitions) {
  std::vector<std::string> texts;
  for (const PartitionName& partition : partitions) texts.push_back(partition.text());
  return fmt::format("{}", fmt::join(texts, ","));
}

// Offsets beyond the ends of a log become its ends.
Outcome<ResetPlan> within_logs(Session& session, const ResetPlan& wanted) {
  PartitionNames partitions;
  for (const auto& [partition, offset] : wanted) partitions.insert(partition);
  const Outcome<Offsets> starts = ask_all_offsets(session, partitions, OffsetTime::earliest);
  if (!starts) return std::unexpected(at_run_time(in_execution(starts.error())));
  const Outcome<Offsets> ends = ask_all_offsets(session, partitions, OffsetTime::latest);
  if (!ends) return std::unexpected(at_run_time(in_execution(ends.error())));
  ResetPlan plan;
  for (const auto& [partition, offset] : wanted) {
    plan[partition] = std::clamp(offset, starts->at(partition), ends->at(partition));
    if (plan[partition] == offset) continue;
    write_log(Weight::warning,
              fmt::format("New offset ({}) is {} offset for topic partition {}. Value will be set to {}.", offset,
                          offset > plan[partition] ? "higher than latest" : "lower than earliest", partition.text(),
                          plan[partition]),
              "org.apache.kafka.tools.GroupOffsetsResetter");
  }
  return plan;
}

Outcome<ResetPlan> at_time(Session& session, const PartitionNames& partitions, std::int64_t timestamp) {
  // Negative times have special meanings for brokers.
  Outcome<Offsets> found = ask_all_offsets(session, partitions, std::max<std::int64_t>(timestamp, 0));
  if (!found) return std::unexpected(at_run_time(in_execution(found.error())));
  PartitionNames younger;
  for (const auto& [partition, offset] : *found)
    if (offset == no_offset) younger.insert(partition);
  for (const PartitionName& partition : younger)
    say("\nWarn: Partition {} from topic {} is empty. Falling back to latest known offset.\n", partition.index,
        partition.topic);
  const Outcome<Offsets> ends = ask_all_offsets(session, younger, OffsetTime::latest);
  if (!ends) return std::unexpected(at_run_time(in_execution(ends.error())));
  for (const auto& [partition, offset] : *ends) (*found)[partition] = offset;
  return *found;
}

Outcome<ResetPlan> shifted(Session& session, const std::string& group, const PartitionNames& partitions, Offset by) {
  const Outcome<GroupOffsets> committed = committed_offsets(session, group);
  if (!committed) return std::unexpected(at_run_time(in_execution(committed.error())));
  ResetPlan plan;
  for (const PartitionName& partition : partitions) {
    const auto found = committed->find(partition);
    if (found == committed->end())
      return misused(fmt::format("Cannot shift offset for partition {} since there is no current committed offset",
                                 partition.text()));
    plan[partition] = found->second.offset + std::min(by, INT64_MAX - found->second.offset);
  }
  return within_logs(session, plan);
}

Outcome<ResetPlan> current(Session& session, const std::string& group, const PartitionNames& partitions) {
  const Outcome<GroupOffsets> committed = committed_offsets(session, group);
  if (!committed) return std::unexpected(at_run_time(in_execution(committed.error())));
  ResetPlan known;
  for (const auto& [partition, entry] : *committed) known[partition] = entry.offset;
  return plan_current(session, partitions, known);
}

Outcome<ResetPlan> ends_of(Session& session, const PartitionNames& partitions, OffsetTime time) {
  Outcome<Offsets> offsets = ask_all_offsets(session, partitions, time);
  if (!offsets) return std::unexpected(at_run_time(in_execution(offsets.error())));
  return offsets;
}

// Why the offsets of a partition cannot be read; empty if they can.
std::string partition_problem(const Catalog& catalog, const PartitionName& partition) {
  const Catalog::Topic& topic = catalog.topics.at(partition.topic);
  const std::string name = shown(partition.topic);
  if (topic.error == api::ErrorCode::unknown_topic_or_partition) return fmt::format("topic '{}' does not exist", name);
  if (topic.error != api::ErrorCode::none)
    return fmt::format("topic '{}': {}", name, refused_by_broker(topic.error).text);
  if (!topic.leaders.contains(partition.index))
    return fmt::format("topic '{}' has no partition {}", name, partition.index);
  return catalog.leader(partition) == no_node ? partition.text() + " has no leader" : "";
}

Outcome<ResetPlan> plan_from_file(Session& session, const OffsetsFile& file, const std::string& group) {
  const auto entries = file.groups.find(group);
  if (entries == file.groups.end()) {
    say("\nError: No reset plan for group {} found.\n", group);
    return ResetPlan{};
  }
  std::set<std::string> topics;
  for (const auto& [partition, entry] : entries->second) topics.insert(partition.topic);
  const Outcome<Catalog> catalog = ask_catalog(session, topics);
  if (!catalog) return std::unexpected(at_run_time(in_execution(catalog.error())));
  ResetPlan plan;
  for (const auto& [partition, entry] : entries->second) {
    const std::string problem = partition_problem(*catalog, partition);
    if (!problem.empty()) return csv_error(file.path, entry.line, problem);
    plan[partition] = entry.offset;
  }
  return within_logs(session, plan);
}

}  // namespace

std::int64_t milliseconds_now() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::system_clock::now().time_since_epoch())
      .count();
}

Outcome<void> check_partitions(Session& session, const PartitionNames& partitions) {
  std::set<std::string> topics;
  for (const PartitionName& partition : partitions) topics.insert(partition.topic);
  const Outcome<Catalog> catalog = ask_catalog(session, topics);
  if (!catalog) return std::unexpected(at_run_time(in_execution(catalog.error())));
  PartitionNames missing, without_leader;
  for (const PartitionName& partition : partitions) {
    const Catalog::Topic& topic = catalog->topics.at(partition.topic);
    if (topic.error != api::ErrorCode::none)
      return std::unexpected(at_run_time(in_execution(refused_by_broker(topic.error))));
    if (!topic.leaders.contains(partition.index)) {
      missing.insert(partition);
    } else if (catalog->leader(partition) == no_node) {
      without_leader.insert(partition);
    }
  }
  if (!missing.empty())
    return std::unexpected(refused_by_broker(api::ErrorCode::unknown_topic_or_partition,
                                             fmt::format("The partitions \"{}\" do not exist", names_of(missing))));
  if (!without_leader.empty())
    return std::unexpected(
        refused_by_broker(api::ErrorCode::leader_not_available,
                          fmt::format("The partitions \"{}\" have no leader", names_of(without_leader))));
  return {};
}

Outcome<OffsetsFile> read_offsets_file(const Options& options, const std::vector<std::string>& groups) {
  const auto path = options.text("from-file");
  if (!path) return std::unexpected(path.error());
  if (!*path || groups.empty()) return OffsetsFile{};
  const Outcome<std::string> text = read_text_file(**path);
  if (!text) return std::unexpected(at_run_time(text.error()));
  return parse_offsets_file(*text, **path, groups.front());
}

Outcome<ResetPlan> plan_reset(Session& session, const Options& options, const std::string& group,
                              const OffsetsFile& file, const PartitionNames& partitions) {
  const auto offset = options.long_integer("to-offset"), shift = options.long_integer("shift-by");
  const auto datetime = options.text("to-datetime"), duration = options.text("by-duration");
  for (const auto* each : {&offset, &shift})
    if (!*each) return std::unexpected(each->error());
  for (const auto* each : {&datetime, &duration})
    if (!*each) return std::unexpected(each->error());
  if (*offset) {
    ResetPlan plan;
    for (const PartitionName& partition : partitions) plan[partition] = **offset;
    return within_logs(session, plan);
  }
  if (options.has("to-earliest")) return ends_of(session, partitions, OffsetTime::earliest);
  if (options.has("to-latest")) return ends_of(session, partitions, OffsetTime::latest);
  if (*shift) return shifted(session, group, partitions, **shift);
  if (*datetime) {
    const Outcome<std::int64_t> time = parse_datetime(**datetime);
    return time ? at_time(session, partitions, *time) : std::unexpected(at_run_time(time.error()));
  }
  if (*duration) {
    const Outcome<std::int64_t> span = parse_duration(**duration);
    return span ? at_time(session, partitions, milliseconds_now() - *span) : std::unexpected(span.error());
  }
  if (options.has("from-file")) return plan_from_file(session, file, group);
  if (options.has("to-current")) return current(session, group, partitions);
  return misused(
      "Option '[reset-offsets]' requires one of the following scenarios: [[to-earliest], [to-current], [to-latest], "
      "[by-duration], [to-datetime], [from-file], [shift-by], [to-offset]]");
}

Outcome<ResetPlan> plan_current(Session& session, const PartitionNames& partitions, const ResetPlan& known) {
  PartitionNames others;
  for (const PartitionName& partition : partitions)
    if (!known.contains(partition)) others.insert(partition);
  Outcome<ResetPlan> plan = ends_of(session, others, OffsetTime::latest);
  if (!plan) return plan;
  for (const auto& entry : known)
    if (partitions.contains(entry.first)) plan->insert(entry);
  return plan;
}

void print_reset_csv(const ResetPlans& plans, const Options& options) {
  const bool with_group = options.values("group").size() != 1;
  for (const auto& [group, plan] : plans)
    for (const auto& [partition, offset] : plan) {
      std::vector<std::string> fields{partition.topic, std::to_string(partition.index), std::to_string(offset)};
      if (with_group) fields.insert(fields.begin(), group);
      write_out(csv_line(fields));
    }
  say("\n");
}

void print_reset_table(const ResetPlans& plans) {
  std::size_t group_width = 15, topic_width = 15;
  for (const auto& [group, plan] : plans) {
    group_width = std::max(group_width, shown(group).size());
    for (const auto& [partition, offset] : plan) topic_width = std::max(topic_width, partition.topic.size());
  }
  if (!plans.empty())
    say("\n{:<{}} {:<{}} {:<10} {}", "GROUP", group_width, "TOPIC", topic_width, "PARTITION", "NEW-OFFSET");
  for (const auto& [group, plan] : plans)
    for (const auto& [partition, offset] : plan)
      say("\n{:<{}} {:<{}} {:<10} {}", shown(group), group_width, partition.topic, topic_width, partition.index,
          offset);
  say("\n");
}

}  // namespace highwater::tools
