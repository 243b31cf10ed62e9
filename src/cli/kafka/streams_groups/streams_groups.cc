#include "cli/kafka/streams_groups/streams_groups.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <set>

#include "cli/kafka/consumer_groups/group_commands.h"
#include "cli/kafka/consumer_groups/reset_offsets.h"
#include "cli/kafka/consumer_groups/reset_plan.h"
#include "cli/kafka/streams_groups/describe_streams_group.h"
#include "cli/kafka/streams_groups/internal_topics.h"
#include "cli/kafka/streams_groups/streams_options.h"
#include "cli/kafka/streams_groups/topology_text.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/shown.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

constexpr std::string_view purpose_text =
    "This tool lists, describes and deletes streams groups, and resets their offsets.";
constexpr std::array<std::string_view, 6> states = {"Stable", "Dead", "Empty", "Assigning", "Reconciling", "NotReady"};
constexpr GroupKind streams_kind{"Streams", states, "does not exist or is not a streams group"};

// The partitions of source topics that have a committed offset.
Outcome<PartitionNames> committed_input(Session& session, const std::string& id) {
  const auto group = describe_streams_group(session, id);
  if (!group) return std::unexpected(at_run_time(in_execution(group.error())));
  const Outcome<GroupOffsets> committed = committed_offsets(session, id);
  if (!committed) return std::unexpected(at_run_time(in_execution(committed.error())));
  std::set<std::string> sources;
  for (const admin::Subtopology& subtopology : group->subtopologies)
    sources.insert(subtopology.sources.begin(), subtopology.sources.end());
  PartitionNames partitions;
  for (const auto& [partition, offset] : *committed)
    if (sources.contains(partition.topic)) partitions.insert(partition);
  return partitions;
}

// Prints why a topic of the topology is spared, or why there is no topology.
admin::TopicNames deletable_topics(Session& session, const std::string& id) {
  const auto group = describe_streams_group(session, id);
  if (!group) {
    say("\nError: Retrieving internal topics failed due to {}\n", group.error().as_thrown());
    return {};
  }
  admin::TopicNames topics;
  for (const std::string& topic : topology_internal_topics(*group)) {
    if (is_named_as_internal(topic, id)) {
      topics.insert(topic);
    } else {
      say("\nError: The internal topic '{}' is not inferred as internal and thus will not be deleted with the group "
          "'{}'.\n",
          shown(topic), shown(id));
    }
  }
  return topics;
}

Outcome<PartitionNames> streams_reset_scope(Session& session, const Options& options, const std::string& id) {
  if (options.has("all-input-topics")) return committed_input(session, id);
  if (!options.has("input-topic")) {
    if (options.has("from-file")) return PartitionNames{};
    return misused("One of the reset scopes should be defined: --all-input-topics, --input-topic.");
  }
  Outcome<PartitionNames> partitions = parse_partitions(session, options.values("input-topic"));
  if (!partitions) return partitions;
  if (const auto checked = check_partitions(session, *partitions); !checked) return std::unexpected(checked.error());
  const Outcome<GroupOffsets> committed = committed_offsets(session, id);
  if (!committed) return std::unexpected(at_run_time(in_execution(committed.error())));
  if (std::ranges::all_of(*partitions, [&](const PartitionName& each) { return committed->contains(each); }))
    return partitions;
  say("\nError: One or more topics are not part of the group '{}'.\n", shown(id));
  return PartitionNames{};
}

// Nothing if the reset of this group is refused; the cause has been printed.
Outcome<std::optional<ResetPlan>> plan_streams_group(Session& session, const Options& options, const std::string& id,
                                                     const OffsetsFile& file) {
  const auto group = describe_streams_group(session, id);
  if (!group && group.error().code != api::ErrorCode::group_id_not_found)
    return std::unexpected(at_run_time(in_execution(group.error())));
  if (group && group->state != "Empty" && group->state != "Dead") {
    say("\nError: Assignments can only be reset if the group '{}' is inactive, but the current state is {}.\n",
        shown(id), group->state);
    return std::nullopt;
  }
  const Outcome<PartitionNames> partitions = streams_reset_scope(session, options, id);
  if (!partitions) return std::unexpected(partitions.error());
  Outcome<ResetPlan> plan = plan_reset(session, options, id, file, *partitions);
  if (!plan) return std::unexpected(plan.error());
  // With --all-input-topics alone, the plan is empty because the group has no offsets.
  if (plan->empty() && (options.has("from-file") || !options.has("all-input-topics"))) return std::nullopt;
  return std::move(*plan);
}

// An active group keeps its topics.
void delete_topics_after_reset(Session& session, const Options& options, const std::string& id) {
  if (options.count({"delete-all-internal-topics", "delete-internal-topic"}) == 0) return;
  const auto group = describe_streams_group(session, id);
  if (!group || !group->members.empty()) return;
  const std::vector<std::string> named = options.values("delete-internal-topic");
  const admin::TopicNames topics = options.has("delete-all-internal-topics")
                                       ? deletable_topics(session, id)
                                       : admin::TopicNames(named.begin(), named.end());
  const Outcome<void> deleted =
      session.check("deleteTopics", session.wait(admin::delete_topics(session.admin(), topics)));
  if (deleted) return;
  const bool is_missing = deleted.error().code == api::ErrorCode::unknown_topic_or_partition;
  say("\nError: Deleting internal topics for group '{}' failed {}\n", shown(id),
      is_missing ? "because the topics do not exist." : "due to " + deleted.error().as_thrown());
}

void print_streams_plans(const ResetPlans& plans) {
  const auto row = [](std::string_view group, std::string_view topic, const auto& partition, const auto& offset) {
    say("\n{:<30} {:<30} {:<10} {:<15}", shown(group), topic, partition, offset);
  };
  if (!plans.empty()) row("GROUP", "TOPIC", "PARTITION", "NEW-OFFSET");
  for (const auto& [group, plan] : plans)
    for (const auto& [partition, offset] : plan) row(group, partition.topic, partition.index, offset);
  say("\n");
}

Outcome<void> reset_streams_offsets(Session& session, const Options& options, const std::vector<std::string>& groups) {
  const Outcome<OffsetsFile> file = read_offsets_file(options, groups);
  if (!file) return std::unexpected(file.error());
  // All groups are planned before any is changed.
  ResetPlans plans;
  std::set<std::string> refused;
  for (const std::string& id : groups) {
    const auto plan = plan_streams_group(session, options, id, *file);
    if (!plan) return std::unexpected(plan.error());
    if (!plan->has_value()) refused.insert(id);
    plans[id] = plan->value_or(ResetPlan{});
  }
  for (const auto& [id, plan] : plans) {
    // A group that keeps its offsets needs its state too, although Apache's tool deletes that.
    if (!options.has("execute") || refused.contains(id)) continue;
    const auto results = session.wait(admin::alter_group_offsets(session.admin(), id, plan));
    if (auto status = session.check("alterStreamsGroupOffsets", results); !status) return status;
    delete_topics_after_reset(session, options, id);
  }
  if (options.has("export")) {
    print_reset_csv(plans, options);
  } else {
    print_streams_plans(plans);
  }
  return {};
}

void delete_internal_topics(Session& session, const std::map<std::string, admin::TopicNames>& topics_by_group) {
  RefusedGroups failures;
  std::vector<std::string> groups;
  for (const auto& [id, topics] : topics_by_group) {
    groups.push_back(id);
    for (const auto& [topic, status] : session.wait(admin::delete_topics(session.admin(), topics))) {
      if (status) continue;
      say("Failed to delete internal topic: {}\n", topic);
      failures.try_emplace(id, session.refusal(status.error(), "deleteTopics"));
    }
  }
  if (failures.empty())
    return say("Deletion of associated internal topics of the streams groups ({}) was successful.\n",
               quoted_names(groups));
  say("Deletion of some associated internal topics failed:\n");
  for (const auto& [id, refusal] : failures)
    say("* Internal topics of the streams group '{}' could not be deleted due to: {}\n", shown(id),
        refusal.as_thrown());
}

Outcome<void> delete_streams_groups(Session& session, const Options& options, const std::vector<std::string>& groups) {
  const Outcome<RefusedGroups> refused = undeletable_groups(session, groups, streams_kind);
  if (!refused) return std::unexpected(refused.error());
  // The topology goes with the group, so its topics are looked up first.
  std::map<std::string, admin::TopicNames> topics;
  for (const std::string& id : groups)
    if (options.has("delete-all-internal-topics") && !refused->contains(id)) topics[id] = deletable_topics(session, id);
  const std::vector<std::string> deleted = delete_groups_of_kind(session, groups, *refused, streams_kind);
  std::erase_if(topics, [&deleted](const auto& entry) { return entry.second.empty() || !holds(deleted, entry.first); });
  if (!topics.empty()) delete_internal_topics(session, topics);
  return {};
}

Outcome<void> delete_streams_offsets(Session& session, const Options& options, const std::string& id) {
  if (!options.has("all-input-topics")) return remove_offsets(session, id, options.values("input-topic"));
  const Outcome<PartitionNames> partitions = committed_input(session, id);
  if (!partitions) return std::unexpected(partitions.error());
  std::vector<std::string> topics;
  for (const auto& [topic, index] : *partitions) topics.push_back(fmt::format("{}:{}", topic, index));
  return remove_offsets(session, id, topics);
}

Outcome<void> run_streams_action(Session& session, const Options& options) {
  if (options.has("list")) return print_groups_of_kind(session, options, streams_kind);
  const auto groups = selected_groups(session, options, streams_kind);
  if (!groups) return std::unexpected(groups.error());
  if (options.has("delete")) return delete_streams_groups(session, options, *groups);
  if (options.has("delete-offsets")) return delete_streams_offsets(session, options, groups->front());
  if (options.has("reset-offsets")) return reset_streams_offsets(session, options, *groups);
  return print_streams_groups(session, options, *groups);
}

// Returns the exit status.
Outcome<int> run_streams_command(Session& session, const Options& options) {
  if (!options.has("topology")) {
    const Outcome<void> done = run_streams_action(session, options);
    if (!done) return std::unexpected(done.error());
    return success;
  }
  const auto groups = selected_groups(session, options, streams_kind);
  if (!groups) return std::unexpected(groups.error());
  int status = success;
  for (const std::string& id : *groups) {
    const Outcome<bool> printed = print_topology(session, id);
    if (!printed) return std::unexpected(printed.error());
    if (!*printed) status = failed;
  }
  return status;
}

}  // namespace

int run_streams_groups(std::span<const std::string> arguments) {
  const Outcome<Options> options = Options::read(streams_group_rules(), arguments);
  const Outcome<void> parsed = options ? check_describe_only(*options) : std::unexpected(options.error());
  if (!parsed) {
    complain("{}\n", parsed.error().text);
    return failed;
  }
  if (const auto ended = help_or_version(*options, purpose_text)) return *ended;
  if (const auto checked = check_streams_options(*options); !checked)
    return tell_refusal(streams_group_rules(), checked.error());
  const auto session = open_group_session(*options);
  const Outcome<int> done = session ? run_streams_command(**session, *options) : std::unexpected(session.error());
  if (done) return *done;
  const Refusal& refusal = done.error();
  if (refusal.type.empty() || refusal.type.starts_with("joptsimple."))
    return tell_usage(streams_group_rules(), refusal.text);
  say("\nError: Executing streams group command failed due to {}\n", refusal.text);
  complain("{}\n", refusal.as_thrown());
  return failed;
}

}  // namespace highwater::tools
