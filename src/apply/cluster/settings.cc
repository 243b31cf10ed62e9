#include "apply/cluster/settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/protocol/api/lineage.h"
#include "common/protocol/api/mirror.h"
#include "toolkit/queries/setting_risks.h"

namespace highwater::declared {
namespace {

// Those that are set on the object itself.
kafka::Settings own_settings(kafka::Settings settings) {
  std::erase_if(settings, [](const auto& entry) { return is_set_by_command(entry.first); });
  return settings;
}

// For the cluster, those of any broker.
Result<kafka::Settings> effective_settings(kafka::Admin& admin, const SettingsOwner& owner) {
  if (owner.kind != kafka::Owner::broker) return checked(admin.describe_settings(owner.kind, owner.name));
  HW_ASSIGN(const kafka::ClusterFacts cluster, checked(admin.describe_cluster()));
  if (cluster.brokers.empty()) return failure("The cluster has no live broker.");
  return checked(admin.describe_settings(owner.kind, std::to_string(cluster.brokers[0].id)));
}

void warn_of_risks(Planner& planner, const SettingsOwner& owner, const kafka::SettingChanges& changes,
                   std::vector<std::string>& details) {
  if (std::ranges::none_of(changes, [](const auto& change) { return tools::can_be_risky(change.first); })) return;
  const auto warn = [&](const std::string& text) {
    details.push_back("warning: " + text);
    planner.endangered.insert(owner.object);
  };
  const auto effective = effective_settings(planner.targets.admin, owner);
  if (!effective)
    return warn("the current settings could not be read, so the change may lose records: " + effective.error().text);
  Properties present;
  for (const auto& [key, setting] : *effective) present[key] = setting.value.value_or("");
  for (const auto& [key, value] : changes)
    if (const std::string risk = tools::risk_of(key, *value, present); !risk.empty()) warn(risk);
}

// A cluster with eligible leader replicas always has a default min.insync.replicas, and a topic that gets three
// replicas by default gets the value 2.
bool is_set_by_controller(const SettingsOwner& owner, const std::string& key, const std::optional<std::string>& value) {
  return key == "min.insync.replicas" && (owner.kind != kafka::Owner::topic || value == "2");
}

}  // namespace

bool is_set_by_command(std::string_view key) {
  return key.contains(".replication.throttled.") || key.starts_with("highwater.throttled.") || key == api::lineage_key;
}

bool is_mirrored(const kafka::Settings& settings) {
  const auto found = settings.find(std::string(api::mirror_topic_key));
  return found != settings.end() && !found->second.value.value_or("").empty();
}

kafka::Settings settings_from(kafka::SettingSource source, kafka::Settings settings) {
  std::erase_if(settings, [&](const auto& entry) { return entry.second.source != source; });
  return settings;
}

bool is_same_value(std::string left, std::string right) {
  for (std::string* text : {&left, &right}) {
    for (const std::string_view gap : {", ", " ,"})
      for (std::size_t at = 0; (at = text->find(gap)) != std::string::npos;) text->replace(at, 2, ",");
    std::string lower = *text;
    for (char& letter : lower) letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
    if (lower == "true" || lower == "false") *text = lower;
  }
  if (left == right) return true;
  if (const auto number = whole_number<std::int64_t>(left); number && whole_number<std::int64_t>(right))
    return number == whole_number<std::int64_t>(right);
  return whole_number<double>(left) && whole_number<double>(left) == whole_number<double>(right);
}

void report_refusal(Planner& planner, const Place& place, const Values& values, const std::string& text) {
  const Value* named = nullptr;
  std::size_t longest = 0;
  for (const auto& [key, value] : values) {
    if (key.size() <= longest || !text.contains(key)) continue;
    named = &value;
    longest = key.size();
  }
  planner.findings.error(named != nullptr ? named->place : place, text);
}

void plan_settings(Planner& planner, const SettingsOwner& owner, const Values& wanted, const kafka::Settings& current) {
  kafka::SettingChanges changes;
  std::vector<std::string> details;
  for (const auto& [key, value] : wanted) {
    const auto old = current.find(key);
    const auto text = old == current.end() ? planner.require(value) : planner.resolve(value);
    if (!text) continue;
    const bool is_hidden = old != current.end() && !old->second.value;
    if (is_hidden && !planner.options.resets_secrets) {
      planner.findings.note(
          value.place,
          key + " cannot be compared, because its current value is hidden; use --reset-secrets to set it anyway");
    } else if (old == current.end() || is_hidden || !is_same_value(*old->second.value, *text)) {
      changes[key] = text;
      const bool shows_old = old != current.end() && !is_hidden && !has_secret_reference(value.text);
      details.push_back(fmt::format("{}: {}{}", key, shows_old ? *old->second.value + " -> " : "", value.text));
    }
  }
  warn_of_risks(planner, owner, changes, details);
  std::vector<std::string> others;
  for (const auto& [key, setting] : own_settings(current))
    if (!wanted.contains(key) && !is_set_by_controller(owner, key, setting.value)) others.push_back(key);
  if (is_mirrored(current)) others.clear();
  kafka::Admin& admin = planner.targets.admin;
  const auto run = [&admin, owner](const kafka::SettingChanges& all) {
    return checked(admin.change_settings(owner.kind, owner.name, all));
  };
  kafka::SettingChanges removed;
  if (planner.drops_keys(owner.place, owner.object, others)) {
    for (const std::string& key : others) removed[key] = std::nullopt;
    // A default can be a shorter retention.
    planner.remove(fmt::format("{} of {}", fmt::join(others, ", "), owner.object), std::bind_front(run, removed));
  }
  if (!changes.empty())
    planner.changes.push_back(
        {Change::Kind::update, owner.object, details, owner.place, std::bind_front(run, changes)});
  changes.merge(removed);
  if (changes.empty()) return;
  if (const auto valid = admin.validate_settings(owner.kind, owner.name, changes); !valid)
    report_refusal(planner, owner.place, wanted, valid.error().text);
}

Values exported(const kafka::Settings& settings) {
  Values values;
  for (const auto& [key, setting] : own_settings(settings))
    values[key] = {setting.value.value_or(secret_reference("settings/" + key))};
  return values;
}

}  // namespace highwater::declared
