#include "cli/grow/grow.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "cli/balance/balance.h"
#include "cli/grow/growth_plan.h"
#include "client/admin/configs.h"
#include "client/balance/execution.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/machines/metadata/features.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/voters.h"

namespace highwater::tools {
namespace {

constexpr std::array grow_rules = {
    server_rule,
    config_rule,
    output_rule,
    ArgumentRule{"--execute", "", Takes::nothing, Need::none,
                 "Execute the plan. Without this option, nothing is changed."},
    ArgumentRule{"--internal-only", "", Takes::nothing, Need::none,
                 "Add the voters, but add replicas only to the internal topics of brokers and services."},
    ArgumentRule{"--replicas", "", Takes::integer, Need::none,
                 "Minimum number of replicas of each partition (default: 3)."},
    ArgumentRule{"--min-in-sync", "", Takes::integer, Need::none,
                 "Raise min.insync.replicas to this value (default: 2, or 1 with fewer than three replicas)."},
    ArgumentRule{
        "--throttle", "", Takes::long_integer, Need::none,
        "Replication throttle per broker, in bytes per second on top of the rate of new writes (default: 52428800)."}};
constexpr ProgramRule grow_program{"highwater grow",
                                   "Adds controller voters and partition replicas until any one node may fail. Run it "
                                   "after the first start of a cluster, or after nodes have joined a single one.\n"
                                   "highwater grow -b kafka1:9092 --execute",
                                   grow_rules,
                                   {}};

constexpr Duration traffic_sample = Duration::from_seconds(1);

Outcome<GrowthGoal> read_goal(const Arguments& arguments) {
  const std::int32_t replicas = arguments.integer("--replicas").value_or(3);
  const std::int32_t in_sync = arguments.integer("--min-in-sync").value_or(replicas < 3 ? 1 : 2);
  if (replicas < 1) return terse("--replicas must be at least 1.");
  if (in_sync < 1 || in_sync > replicas) return terse(fmt::format("--min-in-sync must be from 1 to {}.", replicas));
  if (const auto throttle = arguments.long_integer("--throttle"); throttle && *throttle < 1024)
    return terse("--throttle must be at least 1024 bytes per second.");
  return GrowthGoal{static_cast<std::size_t>(replicas), static_cast<std::size_t>(in_sync),
                    arguments.has("--internal-only")};
}

Outcome<void> read_broker_settings(Session& session, GrowthEvidence& evidence) {
  HW_ASSIGN(const auto cluster, session.call("listNodes", admin::describe_cluster(session.admin())));
  for (const admin::Node& node : cluster.nodes) {
    const admin::ConfigResource resource{admin::ConfigKind::broker, std::to_string(node.id)};
    HW_ASSIGN(const auto entries, session.call("describeConfigs", admin::describe_config(session.admin(), resource)));
    GrowthEvidence::Broker& broker = evidence.brokers[node.id];
    broker.host = node.host;
    for (const admin::ConfigEntry& entry : entries)
      if (entry.value && (entry.name != min_in_sync_key || entry.source != api::ConfigSource::this_broker))
        broker.settings[entry.name] = *entry.value;
  }
  return {};
}

Outcome<void> read_own_min_in_sync(Session& session, GrowthEvidence& evidence) {
  std::set<admin::ConfigResource> topics;
  for (const balance::Partition& each : evidence.cluster.partitions)
    topics.insert({admin::ConfigKind::topic, each.name.topic});
  const admin::ConfigQuery query{.keys = {min_in_sync_key}};
  for (const auto& [topic, entries] : session.wait(admin::describe_configs(session.admin(), topics, query))) {
    if (!entries && entries.error().is(api::ErrorCode::unknown_topic_or_partition)) continue;
    if (!entries) return std::unexpected(session.refusal(entries.error(), "describeConfigs"));
    for (const admin::ConfigEntry& entry : *entries)
      if (const auto value = whole_number<std::size_t>(entry.value.value_or(""));
          value && entry.source == api::ConfigSource::topic)
        evidence.own_min_in_sync[topic.name] = *value;
  }
  return {};
}

Outcome<GrowthPlan> survey_and_plan(Session& session, const GrowthGoal& goal, Duration sample) {
  GrowthEvidence evidence;
  HW_ASSIGN(evidence.cluster, session.call("describeLogDirs", balance::survey(session.admin(), sample)));
  HW_TRY(read_broker_settings(session, evidence));
  HW_TRY(read_own_min_in_sync(session, evidence));
  HW_ASSIGN(evidence.quorum, session.call("describeMetadataQuorum", admin::describe_quorum(session.admin())));
  return plan_growth(evidence, goal);
}

Json growth_json(const GrowthPlan& plan, const GrowthGoal& goal) {
  Json voters = Json::array(), in_sync = Json::array(), warnings = Json::array();
  for (const GrowthPlan::Voter& voter : plan.voters) voters.push(voter.id);
  for (const auto& [topic, value] : plan.low_min_in_sync)
    in_sync.push(Json::object(
        {{"topic", topic.empty() ? Json() : Json(topic)}, {"current", value}, {"value", goal.min_in_sync}}));
  for (const std::string& warning : plan.warnings) warnings.push(warning);
  const Json copies = balance::to_json(plan.copies);
  return Json::object({{"makes_quorum_dynamic", plan.makes_quorum_dynamic},
                       {"new_voters", voters},
                       {"partitions", copies["partitions"]},
                       {"bytes_to_copy", plan.copies.bytes_to_copy()},
                       {"min_insync_replicas", in_sync},
                       {"warnings", warnings}});
}

void print_growth(const GrowthPlan& plan, const GrowthGoal& goal) {
  if (plan.makes_quorum_dynamic) write_out("Make the quorum dynamic (kraft.version=1), which cannot be undone.\n");
  for (const GrowthPlan::Voter& voter : plan.voters) say("Make node {} a voter.\n", voter.id);
  std::map<std::string, std::int64_t> bytes;
  for (const balance::Move& move : plan.copies.moves) bytes[move.partition.topic] += move.bytes_to_copy();
  for (const auto& [topic, count] : bytes)
    say("Increase topic {} to {} replicas ({} to copy).\n", printable(topic), goal.replicas,
        balance::bytes_text(count));
  for (const auto& [topic, value] : plan.low_min_in_sync)
    say("Raise {} of {} from {} to {}.\n", min_in_sync_key, topic.empty() ? "the cluster" : printable(topic), value,
        goal.min_in_sync);
}

Outcome<void> add_voters(Session& session, const GrowthPlan& plan) {
  if (plan.makes_quorum_dynamic) {
    const admin::FeatureUpdate update{.levels = {{std::string(metadata::kraft_version_feature), 1}}};
    HW_TRY(session.check("updateFeatures", session.wait(admin::update_features(session.admin(), update))));
  }
  for (const GrowthPlan::Voter& voter : plan.voters) {
    const Outcome<void> added = add_voter_with_retries(session, voter.id, voter.directory, voter.endpoints);
    // It may have joined by itself, or through an attempt whose response was lost.
    if (added || added.error().code == api::ErrorCode::duplicate_voter) continue;
    return terse(fmt::format("Node {} did not become a voter: {}", voter.id, added.error().text));
  }
  return {};
}

// min.insync.replicas comes last, since it would refuse writes while the new replicas copy.
Outcome<void> execute_growth(Session& session, const GrowthPlan& plan, const GrowthGoal& goal,
                             std::optional<std::int64_t> throttle) {
  HW_TRY(add_voters(session, plan));
  HW_TRY(execute_moves(session, plan.copies, throttle));
  const std::vector<admin::ConfigChange> change = {{min_in_sync_key, std::to_string(goal.min_in_sync)}};
  for (const auto& [topic, value] : plan.low_min_in_sync) {
    const admin::ConfigResource resource{topic.empty() ? admin::ConfigKind::broker : admin::ConfigKind::topic, topic};
    HW_TRY(session.call("incrementalAlterConfigs", admin::alter_config(session.admin(), resource, change)));
  }
  for (Attempts attempts(session.reactor(), balance::metadata_delay_max); attempts.again();) {
    HW_ASSIGN(const GrowthPlan rest, survey_and_plan(session, goal, Duration()));
    if (rest.obstacle.empty() && rest.is_empty()) return {};
  }
  return terse("The plan was executed, but the cluster has changed in the meantime. Run the command again.");
}

Outcome<void> grow_cluster(const Arguments& arguments) {
  HW_ASSIGN(const GrowthGoal goal, read_goal(arguments));
  HW_ASSIGN(const Target target, open_target(arguments));
  Session& session = *target.session;
  const bool executes = arguments.has("--execute");
  const auto throttle = arguments.long_integer("--throttle");
  if (executes) HW_TRY(await_earlier_moves(session, throttle));
  GrowthPlan plan;
  // Nodes that have just started may not be in the metadata yet.
  Attempts attempts(session.reactor(), balance::metadata_delay_max);
  do {
    HW_ASSIGN(plan, survey_and_plan(session, goal, executes ? traffic_sample : Duration()));
  } while (executes && !plan.obstacle.empty() && attempts.again());
  if (!plan.obstacle.empty()) return terse(printable(plan.obstacle));
  if (target.output == Output::json) {
    say("{}\n", growth_json(plan, goal).dump());
  } else {
    print_growth(plan, goal);
  }
  flush_out();
  if (executes) HW_TRY(execute_growth(session, plan, goal, throttle));
  for (const std::string& warning : plan.warnings) complain("Warning: {}\n", printable(warning));
  if (target.output == Output::json) return {};
  if (plan.is_empty()) {
    write_out("Nothing to add.\n");
  } else {
    write_out(executes ? "Done. To spread the leaders, run highwater balance.\n"
                       : "Nothing has changed. Add --execute to apply this plan.\n");
  }
  return {};
}

}  // namespace

int run_grow(std::span<const std::string> words) {
  const auto arguments = Arguments::read(grow_program, words);
  if (!arguments) return tell_person(grow_program, arguments.error());
  const Outcome<void> done = grow_cluster(*arguments);
  return done ? end_well() : tell_person(done.error());
}

}  // namespace highwater::tools
