// Topics, their settings, and the dynamic defaults of the brokers.
#include <fmt/format.h>

#include <algorithm>

#include "apply/cluster/plan.h"
#include "apply/cluster/settings.h"
#include "common/foundation/base/nearest_word.h"
#include "common/foundation/base/try.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/api/mirror.h"
#include "common/protocol/api/service_topics.h"

namespace highwater::declared {
namespace {

using kafka::Owner;

constexpr std::int32_t max_added_partitions = 10'000;  // the controller's limit for a request

Result<kafka::Settings> read_defaults(kafka::Admin& admin) {
  HW_ASSIGN(kafka::Settings settings, checked(admin.describe_settings(Owner::broker, "")));
  return settings_from(kafka::SettingSource::all_brokers, std::move(settings));
}

Result<std::map<std::string, kafka::Settings>> read_topic_settings(kafka::Admin& admin,
                                                                   const std::set<std::string>& names) {
  std::map<std::string, kafka::Settings> found;
  for (auto& [name, result] : admin.describe_settings_of(Owner::topic, names)) {
    HW_ASSIGN(kafka::Settings settings, checked(std::move(result)));
    found[name] = settings_from(kafka::SettingSource::topic, std::move(settings));
  }
  return found;
}

void plan_creation(Planner& planner, const std::string& name, const Topic& topic) {
  kafka::NewTopic created{name, topic.partitions, topic.replicas};
  std::vector<std::string> details;
  if (topic.partitions) details.push_back(fmt::format("partitions: {}", *topic.partitions));
  if (topic.replicas) details.push_back(fmt::format("replicas: {}", *topic.replicas));
  for (const auto& [key, value] : topic.config) {
    created.settings[key] = planner.require(value).value_or("");
    details.push_back(fmt::format("{}: {}", key, value.text));
  }
  kafka::Admin& admin = planner.targets.admin;
  if (const auto valid = admin.validate_topic(created); !valid)
    report_refusal(planner, topic.place, topic.config, valid.error().text);
  planner.changes.push_back({Change::Kind::create, "topic " + name, details, topic.place, {}, {}, std::move(created)});
}

void plan_partitions(Planner& planner, const kafka::TopicFacts& current, const Topic& topic) {
  const auto count = static_cast<std::int32_t>(current.partitions.size());
  const std::int32_t wanted = topic.partitions.value_or(count);
  if (wanted == count) return;
  if (wanted < count)
    return planner.findings.error(topic.place,
                                  fmt::format("topic {} has {} partitions, and cannot get fewer", current.name, count));
  if (wanted - count > max_added_partitions)
    return planner.findings.error(topic.place, fmt::format("topic {} can get at most {} more partitions at once",
                                                           current.name, max_added_partitions));
  if (api::holds_platform_state(current.name))
    return planner.findings.error(topic.place,
                                  fmt::format("topic {} holds state by partition, and cannot get more", current.name));
  planner.changes.push_back({Change::Kind::update,
                             "topic " + current.name,
                             {fmt::format("partitions: {} -> {} (keys move to other partitions)", count, wanted)},
                             topic.place,
                             [&admin = planner.targets.admin, name = current.name, wanted] {
                               return checked(admin.add_partitions(name, wanted));
                             }});
}

// The controller compares a new name only with the topics that exist.
void check_collisions(Planner& planner) {
  std::map<std::string, std::string> names;
  for (const auto& [name, topic] : planner.wanted.topics) {
    std::string unified = name;
    std::ranges::replace(unified, '.', '_');
    if (const auto [other, is_new] = names.emplace(unified, name); !is_new)
      planner.findings.error(
          topic.place, fmt::format("the names {} and {} collide, because . and _ count as equal", other->second, name));
  }
}

Result<kafka::Metadata> read_metadata(kafka::Admin& admin) {
  HW_ASSIGN(kafka::Metadata metadata, checked(admin.describe_all_topics()));
  for (const auto& [name, topic] : metadata.topics)
    if (!topic) return failure(topic.error().text);
  return metadata;
}

bool is_user_topic(const kafka::TopicFacts& topic) {
  return !topic.is_internal && !api::holds_platform_state(topic.name);
}

// Connect, registries and stream applications create topics for their state, under any name.
Result<void> plan_deletions(Planner& planner, const std::set<std::string>& names) {
  kafka::Admin& admin = planner.targets.admin;
  for (auto& [name, result] :
       admin.describe_settings_of(Owner::topic, names, {{"cleanup.policy", std::string(api::mirror_topic_key)}})) {
    HW_ASSIGN(kafka::Settings settings, checked(std::move(result)));
    if (is_mirrored(settings)) {
      planner.findings.note("", fmt::format("topic {} stays, because a mirror writes it", name));
    } else if (name.starts_with('_') || name.ends_with("-repartition") || name.ends_with("ksql_processing_log") ||
               settings["cleanup.policy"].value != "delete") {
      planner.findings.note(
          "", fmt::format(
                  "topic {0} stays, because it may hold an application's state; highwater topic delete {0} deletes it",
                  name));
    } else {
      planner.removals.push_back(
          {Change::Kind::remove, fmt::format("topic {} and its records", name), {}, {}, {}, {}, kafka::NewTopic{name}});
    }
  }
  return {};
}

// Brokers store any key, because a plugin could read it. An export has a reference as the value of such a key.
Result<void> check_broker_keys(Planner& planner, const kafka::Settings& current) {
  const auto is_new = [&](const auto& entry) { return !current.contains(entry.first); };
  if (std::ranges::none_of(planner.wanted.settings, is_new)) return {};
  kafka::Admin& admin = planner.targets.admin;
  HW_ASSIGN(const kafka::ClusterFacts cluster, checked(admin.describe_cluster()));
  if (cluster.brokers.empty()) return failure("The cluster has no live broker.");
  HW_ASSIGN(const auto known, checked(admin.describe_settings(Owner::broker, std::to_string(cluster.brokers[0].id))));
  for (const auto& [key, value] : planner.wanted.settings) {
    if (current.contains(key) || known.contains(key) || key.starts_with("listener.name.") || is_throttle(key) ||
        key == "replica.alter.log.dirs.io.max.bytes.per.second" || has_secret_reference(value.text))
      continue;
    NearestWord nearest(key);
    for (const auto& [name, setting] : known) nearest.offer(name);
    if (nearest.found().empty()) {
      planner.findings.note(value.place,
                            fmt::format("the brokers do not list the key '{}', so it may have no effect", key));
    } else {
      planner.findings.error(value.place, fmt::format("unknown key '{}'; did you mean '{}'?", key, nearest.found()));
    }
  }
  return {};
}

}  // namespace

Result<void> plan_topics(Planner& planner) {
  const State& wanted = planner.wanted;
  kafka::Admin& admin = planner.targets.admin;
  if (wanted.sections.contains("topics") || wanted.minimum_replicas) {
    HW_ASSIGN(const kafka::Metadata metadata, read_metadata(admin));
    check_collisions(planner);
    // First, because new partitions get as many replicas as the old ones, and min.insync.replicas may count on them.
    HW_TRY(plan_replicas(planner, metadata));
    std::set<std::string> existing;
    std::set<std::string> others;
    for (const auto& [name, topic] : metadata.topics) {
      if (wanted.topics.contains(name)) {
        existing.insert(name);
      } else if (planner.prunes("topics") && is_user_topic(*topic) && !wanted.unmanaged_topics.contains(name)) {
        others.insert(name);
      }
    }
    spare_dead_letter_topics(planner, others);
    HW_TRY(plan_deletions(planner, others));
    HW_ASSIGN(const auto settings, read_topic_settings(admin, existing));
    for (const auto& [name, topic] : wanted.topics) {
      if (existing.contains(name)) {
        plan_partitions(planner, *metadata.topics.at(name), topic);
        plan_settings(planner, {Owner::topic, name, "topic " + name, topic.place}, topic.config, settings.at(name));
      } else {
        plan_creation(planner, name, topic);
      }
    }
  }
  if (!wanted.sections.contains("settings")) return {};
  HW_ASSIGN(const kafka::Settings defaults, read_defaults(admin));
  HW_TRY(check_broker_keys(planner, defaults));
  const Place place = wanted.settings.empty() ? "" : wanted.settings.begin()->second.place;
  plan_settings(planner, {Owner::broker, "", "the cluster", place}, wanted.settings, defaults);
  return {};
}

// Brokers omit in silence what a user may not describe. They refuse an unused name unless the user may describe all.
bool may_describe_all_topics(Targets& targets) {
  const auto probed = targets.admin.describe_topic("highwater-export-rights-check");
  return probed || probed.error().code != api::wire_code(api::ErrorCode::topic_authorization_failed);
}

Result<void> export_topics(Targets& targets, State& state) {
  state.sections.insert({"settings", "topics"});
  HW_ASSIGN(const kafka::Settings defaults, read_defaults(targets.admin));
  state.settings = exported(defaults);
  HW_ASSIGN(const kafka::Metadata metadata, read_metadata(targets.admin));
  HW_ASSIGN(const auto moves, checked(targets.admin.list_reassignments()));
  std::set<std::string> names;
  for (const auto& [name, topic] : metadata.topics) {
    if (!is_user_topic(*topic)) continue;
    names.insert(name);
    Topic& entry = state.topics[name];
    entry.partitions = static_cast<std::int32_t>(topic->partitions.size());
    std::set<std::size_t> counts;
    for (const kafka::PartitionFacts& partition : topic->partitions) {
      const auto move = moves.find({name, partition.index});
      counts.insert(move == moves.end() ? partition.replicas.size()
                                        : move->second.replicas.size() - move->second.removing.size());
    }
    if (counts.size() == 1) entry.replicas = static_cast<std::int16_t>(*counts.begin());
  }
  HW_ASSIGN(const auto settings, read_topic_settings(targets.admin, names));
  for (const auto& [name, own] : settings) {
    state.topics[name].config = exported(own);
    if (is_mirrored(own)) state.topics.erase(name);
  }
  return {};
}

}  // namespace highwater::declared
