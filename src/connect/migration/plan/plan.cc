#include "connect/migration/plan/plan.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "connect/api/config.h"
#include "connect/migration/plan/worker_settings.h"

namespace highwater::connect::migration {
namespace {

using enum Operation;

constexpr Step forward_steps[] = {Phase::preparing, create_new,      prepare,   Phase::stopping, stop_old,
                                  take_over,        Phase::starting, start_new, Phase::moved,    watch_new};
constexpr Step back_steps[] = {Phase::returning, stop_new,  return_offsets, release,  Phase::resuming,
                               delete_new,       start_old, Phase::none,    watch_old};

void move_from(ConnectorPlan& plan, std::span<const Step> steps, Step first) {
  if (!plan.reasons.empty()) return;
  plan.outcome = Outcome::move;
  plan.steps.assign(std::ranges::find(steps, first), steps.end());
}

// Of Debezium's offsets and ours.
bool is_in_snapshot(const Json& entry) {
  const Json& offset = entry["offset"];
  if (!entry["partition"].contains("server")) return false;
  if (offset.contains("snapshot_queue") || offset.contains("incremental_snapshot_collections")) return true;
  return offset.contains("snapshot") && offset["snapshot"].text() != "false" && offset["snapshot"] != "INCREMENTAL" &&
         offset["snapshot_completed"].text() != "true" && offset["last_snapshot_record"].text() != "true";
}

// Notes the state that it is to have after the move.
void check_can_leave(const Instance& instance, const Result<Json>& offsets, ConnectorPlan& plan) {
  const std::string& state = plan.progress.state = instance.state();
  if (state != "RUNNING" && state != "PAUSED" && state != "STOPPED")
    plan.reasons.push_back(fmt::format("Its state is {}, so its stop could not be confirmed. Restart it.",
                                       state.empty() ? "unknown" : state));
  if (!offsets) {
    plan.reasons.push_back("Its offsets cannot be read: " + offsets.error().text);
  } else if (has_unfinished_snapshot(*offsets)) {
    plan.reasons.emplace_back("It is taking a snapshot, which the other cluster cannot continue. Let it finish.");
  }
}

// Separated by commas.
std::string differing_keys(const Evidence& evidence) {
  Properties both = evidence.on_old->config;
  both.insert(evidence.on_new->config.begin(), evidence.on_new->config.end());
  // The new worker shows a kept setting until a configuration omits it.
  const auto is_kept = [&](const std::string& key) { return evidence.on_new->status["kept_settings"].contains(key); };
  std::string keys;
  for (const auto& [key, value] : both)
    if (!key.starts_with("highwater.") && !evidence.progress.edited_keys.contains(key) && !is_kept(key) &&
        trimmed_value(evidence.on_old->config, key) != trimmed_value(evidence.on_new->config, key))
      keys.append(keys.empty() ? "" : ", ").append(key);
  return keys;
}

// The stored progress is that of another cluster's connector with the same name. Empty otherwise.
std::string find_other_origin(const Evidence& evidence, const Identity& given, Direction direction) {
  const bool is_name_free = direction == Direction::forward && !evidence.on_new && evidence.is_unstarted();
  if (evidence.progress.phase == Phase::none || is_name_free) return "";
  const Identity& origin = evidence.progress.origin;
  constexpr std::string_view taken = "The new cluster's connector of this name was migrated from another cluster";
  const bool has_groups = !origin.group.empty() && !given.group.empty();
  if (has_groups && origin.group != given.group) return fmt::format("{}, with group.id={}.", taken, origin.group);
  const auto is_present = [&](const std::string& worker) { return given.workers.contains(worker); };
  if (!evidence.on_old || origin.workers.empty() || std::ranges::any_of(origin.workers, is_present)) return "";
  // All workers may have been replaced since.
  const std::string keys = evidence.on_new ? differing_keys(evidence) : "";
  if (keys.empty() && (has_groups || evidence.on_old->state() == "STOPPED")) return "";
  return fmt::format(
      "{}, which had the worker {}. The --from cluster does not list that worker, so it seems to be a different "
      "cluster. If it is the same cluster, confirm that both connectors are the same one as follows, and repeat the "
      "command: {}.",
      taken, *origin.workers.begin(),
      keys.empty() ? "stop the old connector" : "give the old and the new connector the same values for " + keys);
}

// Somebody has started the instance whose offsets are not valid. Empty otherwise.
std::string find_conflict(const Evidence& evidence) {
  const Phase phase = evidence.progress.phase;
  if (phase == Phase::none || !evidence.on_old || !evidence.on_new) return "";
  if (phase < Phase::starting || phase == Phase::resuming)
    return evidence.on_new->is_active() ? "It was started on the new cluster without its offsets. Stop it there." : "";
  return evidence.on_old->is_active()
             ? "It has moved, but was resumed on the old cluster. Stop it there, or delete it on the new one."
             : "";
}

void plan_whole_move(const Evidence& evidence, const Cluster& old_cluster, Properties& needed, ConnectorPlan& plan) {
  const Assessment& assessment = evidence.assessment;
  plan.translation = translate(*evidence.on_old, old_cluster);
  plan.progress = {.edited_keys = plan.translation.edited_keys,
                   .origin = old_cluster.identity,
                   .kept_keys = plan.translation.kept_keys};
  for (const auto& [key, text] : assessment.errors) {
    plan.reasons.push_back(text);
    add_settings_to_allow(key, trimmed_value(plan.translation.config, key), old_cluster, needed);
  }
  if (assessment.errors.contains("connector.class")) return;
  for (const std::string& text : plan.translation.obstacles) plan.reasons.push_back(text);
  for (const std::string& text : assessment.obstacles) plan.reasons.push_back(text);
  if (evidence.on_new && evidence.progress.phase == Phase::none)
    plan.reasons.emplace_back("The new cluster already has a connector of this name.");
  check_can_leave(*evidence.on_old, evidence.offsets, plan);
  plan.notes = assessment.notes;
  if (std::ranges::any_of(evidence.on_old->status["tasks"].items(),
                          [](const Json& task) { return task["state"] == "FAILED"; }))
    plan.notes.emplace_back("A task has failed, and may fail again after the move.");
  // The warning about the slot advises this command.
  for (const auto& [key, text] : assessment.warnings)
    if (key != "slot.name") plan.notes.push_back(text);
  if (!evidence.on_old->is_sink() &&
      trimmed_value(plan.translation.config, "connector.class").starts_with("io.debezium."))
    plan.notes.emplace_back("`highwater connector verify` can compare and repair only the sinks that move too.");
  move_from(plan, forward_steps, Phase::preparing);
}

void plan_rest_of_move(const Evidence& evidence, ConnectorPlan& plan) {
  const Phase phase = evidence.progress.phase;
  if (phase >= Phase::returning) {
    plan.reasons.emplace_back("Its move back was interrupted. Finish that with --back.");
  } else if (phase == Phase::stopping) {
    if (!evidence.on_new || !differing_keys(evidence).empty())
      plan.reasons.emplace_back("It was changed or deleted during an interrupted move. Undo that move with --back.");
    move_from(plan, forward_steps, stop_old);
  } else if (!evidence.on_new) {
    plan.reasons.emplace_back(
        "It has moved, and was then deleted on the new cluster. Run this command with --back to restore it on the old "
        "cluster; it can then be migrated again.");
  } else if (phase == Phase::starting) {
    move_from(plan, forward_steps, start_new);
  } else {
    plan.outcome = Outcome::moved;
  }
}

void note_lost_reports(const Instance& instance, ConnectorPlan& plan) {
  const Json& problem = instance.status["problem"];
  if (problem["kind"] == "failed" || problem["kind"] == "incomplete")
    plan.notes.push_back("After the move back, the old cluster may run the connector without reporting this problem: " +
                         problem["cause"].text());
}

// The new cluster has kept its offsets, but shows only those of a connector that exists.
void plan_return_of_deleted(const Instance& on_old, const Cluster& old_cluster, ConnectorPlan& plan) {
  if (on_old.state() != "STOPPED") {
    plan.outcome = Outcome::moved;
    return;
  }
  Translation translation = translate(on_old, old_cluster);
  plan.translation.config = std::move(translation.config);
  plan.progress.edited_keys = std::move(translation.edited_keys);
  plan.progress.state = "STOPPED";
  plan.notes.emplace_back(
      "It was deleted on the new cluster, so the connector on the old cluster gets the offsets that the deleted "
      "connector had reached, but remains stopped in case the deletion was meant to end it.");
  move_from(plan, back_steps, Phase::returning);
  plan.steps.insert(plan.steps.begin() + 1, create_new);
}

// Such a release refuses the offset, and ignores the schema history's records with GTIDs. MySQL's GTIDs have a colon.
void check_reads_gtids(const Evidence& evidence, const Translation& translation, ConnectorPlan& plan) {
  const auto release = parse_release(translation.version);
  const auto has_mariadb_gtids = [](const Json& entry) {
    const std::string& gtids = entry["offset"]["gtids"].text();
    return !gtids.empty() && !gtids.contains(':');
  };
  if (release && *release < Release{2, 5} && evidence.offsets &&
      std::ranges::any_of(evidence.offsets->items(), has_mariadb_gtids))
    plan.reasons.emplace_back(
        "Its offset has MariaDB's GTIDs, which this release of Debezium refuses. Upgrade Debezium, and give both "
        "connectors the class MariaDbConnector.");
}

void plan_move_back(const Evidence& evidence, const Cluster& old_cluster, ConnectorPlan& plan) {
  const Phase phase = evidence.progress.phase;
  if (phase == Phase::none) {
    plan.outcome = Outcome::moved;
  } else if (phase == Phase::preparing) {
    plan.outcome = Outcome::move;
    plan.steps = {delete_new, Phase::none};
  } else if (phase == Phase::stopping || phase == Phase::resuming) {
    move_from(plan, back_steps, phase == Phase::stopping ? release : delete_new);
  } else if (!evidence.on_new) {
    plan_return_of_deleted(*evidence.on_old, old_cluster, plan);
  } else {
    plan.reasons = evidence.assessment.obstacles;
    const Translation translation = translate(*evidence.on_old, old_cluster);
    plan.notes = translation.return_notes;
    if (phase == Phase::moved && !old_cluster.is_highwater()) check_reads_gtids(evidence, translation, plan);
    note_lost_reports(*evidence.on_new, plan);
    if (phase == Phase::moved) check_can_leave(*evidence.on_new, evidence.offsets, plan);
    if (const std::string keys = differing_keys(evidence); !keys.empty())
      plan.reasons.push_back(fmt::format("Its two configurations differ in {}. Make them equal.", keys));
    move_from(plan, back_steps, Phase::returning);
  }
}

// Another URL may lead to the same workers.
bool is_one_cluster(const Cluster& old_cluster, const Cluster& new_cluster, std::span<const Evidence> connectors) {
  return old_cluster.root == new_cluster.root && std::ranges::any_of(connectors, [](const Evidence& one) {
           if (!one.on_old || !one.on_new) return false;
           const std::string& worker = one.on_old->status["connector"]["worker_id"].text();
           return !worker.empty() && worker == one.on_new->status["connector"]["worker_id"].text();
         });
}

std::vector<std::string> find_obstacles(const Cluster& old_cluster, const Cluster& new_cluster) {
  std::vector<std::string> obstacles;
  if (!has_offsets_api(old_cluster))
    obstacles.push_back(fmt::format(
        "The old workers have version {}, and a move needs the offsets API of Kafka 3.6. Upgrade them first.",
        old_cluster.root["version"].text()));
  const std::string& theirs = old_cluster.root["kafka_cluster_id"].text();
  const std::string& ours = new_cluster.root["kafka_cluster_id"].text();
  if (theirs.empty() || ours.empty()) {
    obstacles.emplace_back("A worker does not report its Kafka cluster. Check that both reach their brokers.");
  } else if (theirs != ours) {
    obstacles.push_back(fmt::format(
        "The old workers use the Kafka cluster {}, and the new ones {}. Point the new ones to the same cluster.",
        theirs, ours));
  }
  return obstacles;
}

}  // namespace

bool has_offsets_api(const Cluster& cluster) {
  const std::string& version = cluster.root["version"].text();
  const bool is_confluent = version.ends_with("-ccs") || version.ends_with("-ce");
  const auto number = parse_release(version);
  return !number || *number >= Release{is_confluent ? 7 : 3, 6};
}

bool has_unfinished_snapshot(const Json& offsets) { return std::ranges::any_of(offsets.items(), is_in_snapshot); }

Plan make_plan(const Cluster& old_cluster, const Cluster& new_cluster, std::span<const Evidence> connectors,
               Direction direction) {
  if (is_one_cluster(old_cluster, new_cluster, connectors))
    return {.obstacles = {"--from and --url name the same Connect cluster."}};
  Plan plan{.obstacles = find_obstacles(old_cluster, new_cluster)};
  if (!old_cluster.is_highwater())
    plan.notes.emplace_back(
        "A Kubernetes operator such as Strimzi undoes state changes of the old connectors. If one manages them, follow "
        "\"Under Strimzi\" in docs/connect/connect-migration.md.");
  if (direction == Direction::forward) {
    add_settings_of_file(old_cluster, new_cluster, plan.worker_settings);
    if (!old_cluster.settings)
      plan.notes.emplace_back("Without --worker-config, exactly-once support and client settings are not compared.");
  }
  const Properties of_file = plan.worker_settings;
  for (const Evidence& evidence : connectors) {
    ConnectorPlan& one =
        plan.connectors.emplace_back(ConnectorPlan{.name = evidence.name, .progress = evidence.progress});
    if (const auto& instance = evidence.on_new ? evidence.on_new : evidence.on_old)
      one.translation.config = instance->config;
    one.translation.commits_signals = evidence.on_old && translate(*evidence.on_old, old_cluster).commits_signals;
    if (const std::string other = find_other_origin(evidence, old_cluster.identity, direction); !other.empty()) {
      one.reasons.push_back(other);
    } else if (!evidence.on_old) {
      one.reasons.emplace_back("The old cluster does not have it. Create it there with initial_state STOPPED.");
    } else if (const std::string conflict = find_conflict(evidence); !conflict.empty()) {
      one.outcome = Outcome::conflict;
      one.reasons.push_back(conflict);
    } else if (direction == Direction::back) {
      plan_move_back(evidence, old_cluster, one);
    } else if (evidence.is_unstarted()) {
      for (const std::string& key : essential_settings(*evidence.on_old, of_file))
        one.reasons.push_back(
            fmt::format("The new workers need {}={}, to match the old workers.", key, of_file.at(key)));
      plan_whole_move(evidence, old_cluster, plan.worker_settings, one);
    } else {
      plan_rest_of_move(evidence, one);
    }
  }
  return plan;
}

Json offset_changes(const Json& present, const Json& wanted) {
  const auto id_of = [](Json partition) {
    std::ranges::sort(partition.members(), {}, &Json::Member::key);
    return partition.dump();
  };
  std::map<std::string, Json> others;
  for (const Json& entry : present.items()) others[id_of(entry["partition"])] = entry;
  Json changes = Json::array();
  for (const Json& entry : wanted.items()) {
    const auto known = others.extract(id_of(entry["partition"]));
    if (!known || known.mapped() != entry) changes.push(entry);
  }
  for (const auto& other : others) changes.push(other.second).set("offset", nullptr);
  return changes;
}

}  // namespace highwater::connect::migration
