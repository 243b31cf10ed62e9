// Topics, their settings, and the dynamic defaults of the brokers.
#include <fmt/format.h>

#include <algorithm>

#include "apply/cluster/export.h"
#include "apply/cluster/plan.h"
#include "apply/cluster/settings.h"
#include "apply/cluster/topic_use.h"
#include "common/foundation/base/nearest_word.h"
#include "common/foundation/base/try.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/api/service_topics.h"
#include "toolkit/usage/admin/survey.h"

namespace highwater::declared {
namespace {

using kafka::Owner;

constexpr std::int32_t max_added_partitions = 10'000;  // the controller's limit for a request

kafka::Result<kafka::Settings> read_defaults(kafka::Admin& admin) {
  HW_ASSIGN(kafka::Settings settings, admin.describe_settings(Owner::broker, ""));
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
  planner.effects.new_partitions[name] = topic.partitions.value_or(1);
  planner.changes.push_back({Change::Kind::create, "topic " + name, details, topic.place, {}, {}, std::move(created)});
}

void plan_partitions(Planner& planner, const kafka::TopicFacts& current, const Topic& topic) {
  const auto count = static_cast<std::int32_t>(current.partitions.size());
  const std::int32_t wanted = topic.partitions.value_or(count);
  if (wanted == count) return;
  if (wanted < count)
    return planner.findings.error(
        topic.place, fmt::format("topic {} has {} partitions, and the number cannot be reduced", current.name, count));
  if (wanted - count > max_added_partitions)
    return planner.findings.error(topic.place, fmt::format("topic {} can get at most {} more partitions at once",
                                                           current.name, max_added_partitions));
  if (api::holds_platform_state(current.name))
    return planner.findings.error(
        topic.place,
        fmt::format("topic {} is an internal topic, whose number of partitions must not change", current.name));
  planner.effects.new_partitions[current.name] = wanted;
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
          topic.place,
          fmt::format("the names {} and {} collide, because Kafka treats '.' and '_' in topic names as equal",
                      other->second, name));
  }
}

Result<kafka::Metadata> read_metadata(kafka::Admin& admin) {
  HW_ASSIGN(kafka::Metadata metadata, checked(admin.describe_all_topics()));
  for (const auto& [name, topic] : metadata.topics)
    if (!topic) return failure(topic.error().text);
  return metadata;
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
    if (current.contains(key) || known.contains(key) || key.starts_with("listener.name.") || is_set_by_command(key) ||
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

using Moves = std::map<kafka::Partition, kafka::Reassignment>;

Topic shape_of(const kafka::TopicFacts& topic, const Moves& moves) {
  Topic shape{.partitions = static_cast<std::int32_t>(topic.partitions.size())};
  std::set<std::size_t> counts;
  for (const kafka::PartitionFacts& partition : topic.partitions) {
    const auto move = moves.find({topic.name, partition.index});
    counts.insert(move == moves.end() ? partition.replicas.size()
                                      : move->second.replicas.size() - move->second.removing.size());
  }
  if (counts.size() == 1) shape.replicas = static_cast<std::int16_t>(*counts.begin());
  return shape;
}

// Brokers omit in silence what a user may not describe, but refuse an unused name in such a case.
bool may_describe_scope(kafka::Admin& admin, const Scope& scope) {
  const auto may_describe = [&](const std::string& entry) {
    if (entry.contains(':') || entry == cluster_entry) return true;
    const auto probed = admin.describe_topic(
        entry.ends_with('*') ? entry.substr(0, entry.size() - 1) + "highwater-export-rights-check" : entry);
    return probed || probed.error().code != api::wire_code(api::ErrorCode::topic_authorization_failed);
  };
  return scope.is_given() ? std::ranges::all_of(scope.entries(), may_describe) : may_describe("*");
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
    for (const auto& [name, topic] : wanted.topics)
      if (metadata.topics.contains(name)) existing.insert(name);
    HW_ASSIGN(auto settings, read_topic_settings(admin, existing));
    for (const auto& [name, topic] : wanted.topics) {
      if (existing.contains(name)) {
        plan_partitions(planner, *metadata.topics.at(name), topic);
        HW_TRY(protect_state(planner, name, topic, settings.at(name)));
        plan_settings(planner, {Owner::topic, name, "topic " + name, topic.place}, topic.config, settings.at(name));
      } else {
        plan_creation(planner, name, topic);
      }
    }
  }
  if (!wanted.sections.contains("settings")) return {};
  HW_ASSIGN(const kafka::Settings defaults, checked(read_defaults(admin)));
  HW_TRY(check_broker_keys(planner, defaults));
  const Place place = wanted.settings.empty() ? "" : wanted.settings.begin()->second.place;
  plan_settings(planner, {Owner::broker, "", "the cluster", place}, wanted.settings, defaults);
  return {};
}

Result<void> export_defaults(Exporter& exporter) {
  if (!exporter.state.scope.covers_cluster()) return {};
  kafka::Admin& admin = exporter.targets.admin;
  const auto defaults = read_defaults(admin);
  if (exporter.is_denied(defaults, "the brokers' settings")) return {};
  if (!defaults) return failure(defaults.error().text);
  exporter.state.sections.insert("settings");
  exporter.state.settings = exported(*defaults);
  if (exporter.state.settings.size() < defaults->size())
    exporter.leave_out("replication throttles", "they belong to a reassignment", {"the cluster-wide throttle rates"});
  // The controller stores this default by itself, and in a larger cluster it would replace a higher value.
  std::erase_if(exporter.state.settings,
                [](const auto& entry) { return entry.first == "min.insync.replicas" && entry.second.text == "1"; });
  HW_ASSIGN(const kafka::ClusterFacts cluster, checked(admin.describe_cluster()));
  std::vector<std::string> own;
  for (const kafka::Broker& broker : cluster.brokers) {
    const auto settings = admin.describe_settings(Owner::broker, std::to_string(broker.id));
    if (!settings) own.push_back(fmt::format("all settings of broker {}, which does not respond", broker.id));
    for (const auto& [key, setting] : settings.value_or(kafka::Settings()))
      if (setting.source == kafka::SettingSource::this_broker)
        own.push_back(fmt::format("{} of broker {}", key, broker.id));
  }
  exporter.leave_out("the settings of individual brokers",
                     "files for `highwater apply` can declare only cluster-wide defaults", own);
  exporter.leave_out("subscriptions to client metrics", "files for `highwater apply` have no section for them",
                     admin.list_setting_owners(Owner::client_metrics).value_or(std::vector<std::string>()));
  return {};
}

Result<void> export_topics(Exporter& exporter) {
  kafka::Admin& admin = exporter.targets.admin;
  State& state = exporter.state;
  state.sections.insert("topics");
  HW_ASSIGN(const kafka::Metadata metadata, read_metadata(admin));
  // Listing them needs a right on the cluster.
  const auto listed = admin.list_reassignments();
  if (!listed && !is_denial(listed.error())) return failure(listed.error().text);
  const Moves moves = listed.value_or(Moves());
  std::set<std::string> names;
  std::vector<std::string> with_state;
  // Services may have given their topics any name.
  HW_ASSIGN(const usage::Services* services, exporter.targets.surveyed_services());
  HW_ASSIGN(const usage::UseMap map, checked(usage::survey(admin, *services)));
  const auto is_of_service = [](const usage::Use& use) {
    return use.dependent->kind == usage::Kind::service && use.role == usage::Role::needs;
  };
  for (const auto& [name, topic] : metadata.topics) {
    if (!state.scope.covers_name(name)) continue;
    if (!is_user_topic(*topic) || std::ranges::any_of(map.uses_of(name), is_of_service)) {
      with_state.push_back(name);
      continue;
    }
    names.insert(name);
    Topic& shape = state.topics[name] = shape_of(*topic, moves);
    // A lone broker has no choice, and a larger cluster would take the number for one.
    if (metadata.brokers.size() == 1 && shape.replicas == 1) shape.replicas.reset();
  }
  std::vector<std::string> copies;
  std::vector<std::string> denied;
  for (auto& [name, result] : admin.describe_settings_of(Owner::topic, names)) {
    if (!result && !is_gone(result) && !is_denial(result.error())) return failure(result.error().text);
    const kafka::Settings own = settings_from(kafka::SettingSource::topic, result.value_or(kafka::Settings()));
    state.topics[name].config = exported(own);
    if (is_mirrored(own)) copies.push_back(name);
    if (!result && !is_gone(result)) denied.push_back(name);
    if (is_mirrored(own) || is_gone(result)) state.topics.erase(name);
  }
  exporter.leave_out("these topics", "they are internal topics", with_state);
  exporter.leave_out("these topics", "a mirror writes them", copies);
  exporter.leave_out("the settings of these topics", "you may not describe them", denied);
  if (!may_describe_scope(admin, state.scope))
    exporter.findings.note("",
                           "you may not describe all topics, so this file may lack some. When you apply this file with "
                           "--prune, use --scope to limit it to topics that you may describe");
  return {};
}

}  // namespace highwater::declared
