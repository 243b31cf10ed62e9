#include "cli/kafka/consumer_groups/reset_offsets.h"

#include <fmt/format.h>

#include "cli/kafka/consumer_groups/reset_plan.h"
#include "common/foundation/base/whole_number.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

Outcome<PartitionNames> scope(Session& session, const Options& options, const std::string& group) {
  if (options.has("all-topics")) {
    const Outcome<GroupOffsets> committed = committed_offsets(session, group);
    if (!committed) return std::unexpected(at_run_time(in_execution(committed.error())));
    PartitionNames partitions;
    for (const auto& [partition, offset] : *committed) partitions.insert(partition);
    return partitions;
  }
  if (options.has("topic")) return parse_partitions(session, options.values("topic"));
  if (options.has("from-file")) return PartitionNames{};
  return misused("One of the reset scopes should be defined: --all-topics, --topic.");
}

Outcome<ResetPlan> plan_group(Session& session, const Options& options, const std::string& group,
                              const OffsetsFile& file) {
  const Outcome<GroupDescription> description = describe_group(session, group);
  if (!description && description.error().code != api::ErrorCode::group_id_not_found)
    return std::unexpected(at_run_time(in_execution(description.error())));
  if (description && description->state != "Empty" && description->state != "Dead") {
    say("\nError: Assignments can only be reset if the group '{}' is inactive, but the current state is {}.\n", group,
        description->state);
    return ResetPlan{};
  }
  const Outcome<PartitionNames> partitions = scope(session, options, group);
  if (!partitions) return std::unexpected(partitions.error());
  if (const auto checked = check_partitions(session, *partitions); !checked) return std::unexpected(checked.error());
  return plan_reset(session, options, group, file, *partitions);
}

}  // namespace

Outcome<PartitionNames> parse_numbered(const std::string& text) {
  const std::vector<std::string_view> pieces = split(text, ':');
  if (pieces.size() != 2)
    return misused(fmt::format("Invalid topic arg '{}', expected topic name and partitions", text));
  PartitionNames partitions;
  for (const std::string_view word : split(pieces[1], ',')) {
    const auto index = whole_number<std::int32_t>(word);
    if (!index) return misused(fmt::format("Invalid partition '{}' specified in topic arg '{}''", word, text));
    partitions.insert({std::string(pieces[0]), *index});
  }
  return partitions;
}

Outcome<PartitionNames> parse_partitions(Session& session, const std::vector<std::string>& texts) {
  PartitionNames partitions;
  std::set<std::string> topics;
  for (const std::string& text : texts) {
    if (text.find(':') == std::string::npos) {
      topics.insert(text);
      continue;
    }
    Outcome<PartitionNames> numbered = parse_numbered(text);
    if (!numbered) return numbered;
    partitions.merge(*numbered);
  }
  if (topics.empty()) return partitions;
  const Outcome<Catalog> catalog = ask_catalog(session, topics);
  if (!catalog) return std::unexpected(catalog.error());
  for (const auto& [name, topic] : catalog->topics) {
    if (topic.error != api::ErrorCode::none) return std::unexpected(refused_by_broker(topic.error));
    for (const auto& [index, leader] : topic.leaders) partitions.insert({name, index});
  }
  return partitions;
}

Outcome<void> reset_offsets(Session& session, const Options& options, const std::vector<std::string>& groups) {
  const Outcome<OffsetsFile> file = read_offsets_file(options, groups);
  if (!file) return std::unexpected(file.error());
  // All groups are planned before any is changed, so that a mistake leaves all of them as they were.
  ResetPlans plans;
  for (const std::string& group : groups) {
    Outcome<ResetPlan> plan = plan_group(session, options, group, *file);
    if (!plan) return std::unexpected(plan.error());
    plans[group] = std::move(*plan);
  }
  if (options.has("execute")) {
    for (const auto& [group, plan] : plans) {
      const auto results = session.wait(admin::alter_group_offsets(session.admin(), group, plan));
      if (auto status = session.check("alterConsumerGroupOffsets", results); !status) return status;
    }
  }
  if (options.has("export")) {
    print_reset_csv(plans, options);
  } else {
    print_reset_table(plans);
  }
  return {};
}

}  // namespace highwater::tools
