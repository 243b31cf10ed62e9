// The settings of groups, and whether a share group's dead-letter topic will work.
#include <fmt/format.h>

#include "apply/cluster/plan.h"
#include "apply/cluster/settings.h"
#include "client/internal/admin.h"
#include "client/internal/dead_letters.h"
#include "common/foundation/base/try.h"
#include "common/protocol/api/error_code.h"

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

}  // namespace

void spare_dead_letter_topics(Planner& planner, std::set<std::string>& pruned) {
  for (const auto& [name, group] : planner.wanted.groups) {
    const auto topic = declared_value(planner, group.config, client::admin::dead_letter_topic_key);
    if (topic && pruned.erase(*topic) > 0)
      planner.findings.note(group.place,
                            fmt::format("topic {} stays, because it has the dead letters of group {}", *topic, name));
  }
}

Result<void> plan_groups(Planner& planner) {
  const auto& wanted = planner.wanted.groups;
  for (auto& [name, result] :
       planner.targets.admin.describe_settings_of(kafka::Owner::group, client::admin::keys_of(wanted))) {
    HW_ASSIGN(kafka::Settings settings, checked(std::move(result)));
    const kafka::Settings current = settings_from(kafka::SettingSource::group, std::move(settings));
    const Group& group = wanted.at(name);
    plan_settings(planner, {kafka::Owner::group, name, "group " + name, group.place}, group.config, current);
    check_dead_letters(planner, name, group, current);
  }
  return {};
}

Result<void> export_groups(Targets& targets, State& state) {
  const auto names = targets.admin.list_setting_owners(kafka::Owner::group);
  if (!names && names.error().kind == kafka::Error::Kind::unsupported) return {};  // before Kafka 4.1
  if (!names) return failure(names.error().text);
  for (auto& [name, result] : targets.admin.describe_settings_of(kafka::Owner::group, {names->begin(), names->end()})) {
    if (!result && result.error().code == api::wire_code(api::ErrorCode::group_authorization_failed)) continue;
    HW_ASSIGN(kafka::Settings settings, checked(std::move(result)));
    Values config = exported(settings_from(kafka::SettingSource::group, std::move(settings)));
    if (!config.empty()) state.groups[name].config = std::move(config);
  }
  if (!state.groups.empty()) state.sections.insert("groups");
  return {};
}

}  // namespace highwater::declared
