// The settings of groups, and whether a share group's dead-letter topic will work.
#include <fmt/format.h>

#include "apply/cluster/export.h"
#include "apply/cluster/plan.h"
#include "apply/cluster/settings.h"
#include "client/internal/admin.h"
#include "client/internal/dead_letters.h"
#include "common/foundation/base/try.h"

namespace highwater::declared {
namespace {

using client::admin::DeadLetterSetup;

std::optional<std::string> declared_value(Planner& planner, const Values& values, std::string_view key) {
  const auto found = values.find(std::string(key));
  return found == values.end() ? std::nullopt : planner.resolve(found->second);
}

// As it will be once the topics and the brokers' settings of the file are applied.
DeadLetterSetup planned_setup(Planner& planner, const std::string& topic) {
  namespace admin = client::admin;
  const kafka::AdminBody& body = kafka::AdminBody::of(planner.targets.admin);
  DeadLetterSetup setup = body.wait(admin::describe_dead_letter_topic(body.handle(), topic));
  const State& wanted = planner.wanted;
  if (auto prefix = declared_value(planner, wanted.settings, admin::dead_letter_prefix_key))
    setup.prefix = std::move(prefix);
  if (const auto creates = declared_value(planner, wanted.settings, admin::dead_letter_creation_key))
    setup.creates_topics = is_same_value(*creates, "true");
  const auto found = wanted.topics.find(topic);
  if (found == wanted.topics.end()) return setup;
  setup.topic_exists = true;
  if (const auto enabled = declared_value(planner, found->second.config, admin::dead_letter_enable_key)) {
    setup.topic_is_enabled = is_same_value(*enabled, "true");
  } else if (planner.prunes("settings")) {
    setup.topic_is_enabled = false;
  }
  return setup;
}

// The cluster accepts any name. A setting that it has already is only noted, so that its export can be applied.
void check_dead_letters(Planner& planner, const std::string& name, const Group& group, const kafka::Settings& current) {
  const std::string key(client::admin::dead_letter_topic_key);
  const auto topic = declared_value(planner, group.config, key);
  const std::string problem = topic ? planned_setup(planner, *topic).problem() : "";
  if (problem.empty()) return;
  const std::string text = fmt::format("group {} cannot write dead letters: {}", name, problem);
  if (current.contains(key) && current.at(key).value == topic) {
    planner.findings.note(group.config.at(key).place, text);
  } else {
    planner.findings.error(group.config.at(key).place, text);
  }
}

// Those of the groups that have any. The list of such groups needs a right on the cluster; without it, only existing
// groups are found, and `is_complete` is false.
Result<std::map<std::string, kafka::Settings>> read_group_settings(kafka::Admin& admin, const Scope& scope,
                                                                   bool& is_complete) {
  auto names = admin.list_setting_owners(kafka::Owner::group);
  is_complete = names || !is_denial(names.error());
  if (!names && names.error().kind == kafka::Error::Kind::unsupported) names.emplace();  // before Kafka 4.1
  if (!is_complete) {
    HW_ASSIGN(const std::vector<kafka::GroupName> groups, checked(admin.list_groups()));
    names.emplace();
    for (const kafka::GroupName& group : groups) names->push_back(group.id);
  }
  if (!names) return failure(names.error().text);
  std::erase_if(*names, [&](const std::string& name) { return !scope.covers_name(name); });
  std::map<std::string, kafka::Settings> found;
  for (auto& [name, result] : admin.describe_settings_of(kafka::Owner::group, {names->begin(), names->end()})) {
    if (!result && is_denial(result.error())) {
      is_complete = false;
      continue;
    }
    HW_ASSIGN(kafka::Settings settings, checked(std::move(result)));
    settings = settings_from(kafka::SettingSource::group, std::move(settings));
    if (!settings.empty()) found[name] = std::move(settings);
  }
  return found;
}

Result<void> prune_groups(Planner& planner) {
  kafka::Admin& admin = planner.targets.admin;
  bool is_complete = true;
  HW_ASSIGN(const auto current, read_group_settings(admin, planner.wanted.scope, is_complete));
  if (!is_complete)
    planner.findings.note("", "the settings of groups that you may not list or describe are not changed");
  for (const auto& [name, settings] : current) {
    if (planner.wanted.groups.contains(name)) continue;
    kafka::SettingChanges removed;
    for (const auto& [key, setting] : settings) removed[key] = std::nullopt;
    planner.remove(
        fmt::format("{} of group {}", fmt::join(client::admin::keys_of(settings), ", "), name),
        [&admin, name, removed] { return checked(admin.change_settings(kafka::Owner::group, name, removed)); });
  }
  return {};
}

}  // namespace

Result<void> plan_groups(Planner& planner) {
  const auto& wanted = planner.wanted.groups;
  for (auto& [name, result] :
       planner.targets.admin.describe_settings_of(kafka::Owner::group, client::admin::keys_of(wanted))) {
    HW_ASSIGN(kafka::Settings settings, checked(std::move(result)));
    const kafka::Settings current = settings_from(kafka::SettingSource::group, std::move(settings));
    const Group& group = wanted.at(name);
    plan_settings(planner, {kafka::Owner::group, name, "group " + name, group.place}, group.config, current);
    check_dead_letters(planner, name, group, current);
    const auto dead_letters = declared_value(planner, group.config, client::admin::dead_letter_topic_key);
    planner.effects.topic_users.emplace_back(
        "group " + name, [dead_letters](const std::string& topic) { return dead_letters == topic; });
  }
  return planner.prunes("groups") ? prune_groups(planner) : Result<void>();
}

Result<void> export_groups(Exporter& exporter) {
  bool is_complete = true;
  HW_ASSIGN(const auto groups, read_group_settings(exporter.targets.admin, exporter.state.scope, is_complete));
  exporter.state.sections.insert("groups");
  for (const auto& [name, settings] : groups) exporter.state.groups[name].config = exported(settings);
  if (!is_complete) exporter.findings.note("", "the settings of groups that you may not list or describe are left out");
  return {};
}

}  // namespace highwater::declared
