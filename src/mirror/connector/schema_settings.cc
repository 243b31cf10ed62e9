// The configs and modes of a registry's contexts and subjects.
#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"
#include "mirror/clusters/connect_offsets.h"
#include "mirror/connector/schema_copier.h"
#include "mirror/inventory/group_plan.h"

namespace highwater::connect::offset_mirror {
namespace {

using mirroring::Item;
using mirroring::Items;
using mirroring::ItemState;
using mirroring::scope_item_name;
using mirroring::scope_path;
using mirroring::ScopeSettings;
using mirroring::SettingStep;

constexpr Duration scope_step_time = Duration::from_ms(500);

std::optional<std::string> config_text(const Json& config) {
  return config.size() == 0 ? std::nullopt : std::optional(mirroring::sorted_text(config));
}

std::optional<std::string> mode_text(const std::string& mode) {
  return mode.empty() ? std::nullopt : std::optional(mode);
}

// A refusal concerns only this setting.
TaskResult<Item> outcome_of_setting(RegistryClient& registry, const TaskResult<http::Response>& response) {
  if (!response && response.error().is_retriable()) return std::unexpected(response.error());
  if (!response) return Item{ItemState::left_out, response.error().text};  // a right is missing
  if (response->ok() || response->status == 404) return Item();
  return Item{ItemState::conflict, registry.describe(*response)};
}

}  // namespace

TaskResult<bool> SchemaCopier::sync_settings(const mirroring::TopicScope& scope, const mirroring::Inventory& earlier) {
  if (due_scopes_.empty()) {
    const std::set<std::string> scopes = mirroring::scopes_of(originals_);
    due_scopes_.assign(scopes.begin(), scopes.end());
    std::erase_if(scope_items_, [&](const auto& entry) { return !scopes.contains(entry.first); });
    new_subjects_.clear();
  }
  for (const Instant deadline = io::read_monotonic() + scope_step_time;
       !due_scopes_.empty() && io::read_monotonic() < deadline; due_scopes_.pop_front())
    HW_TRY(copy_scope(due_scopes_.front(), scope, items_of(earlier, mirroring::ItemKind::schema_setting)));
  has_settings_ |= due_scopes_.empty();
  return due_scopes_.empty();
}

std::optional<Items> SchemaCopier::setting_items() const {
  if (!has_settings_) return std::nullopt;
  Items items;
  for (const auto& entry : scope_items_) items.insert(entry.second.begin(), entry.second.end());
  for (const auto& [context, error] : reserve_errors_)
    items[scope_item_name("id range", context)] = {
        ItemState::left_out, "A schema registered on the target may get an id that the source also uses. " + error};
  return items;
}

TaskResult<> SchemaCopier::copy_scope(const std::string& scope, const mirroring::TopicScope& topics,
                                      const Items& earlier) {
  const bool is_context = mirroring::is_context_scope(scope);
  if (!is_context && !filter_.matches(scope)) return {};
  const auto topic = is_context ? std::nullopt : mirroring::topic_of_subject(scope, topics);
  if (topic && topics.ended.contains(*topic)) {
    for (const char* setting : {"config", "mode"})
      if (const Item* known = mirroring::find_item(earlier, scope_item_name(setting, scope)))
        scope_items_[scope][scope_item_name(setting, scope)] = *known;
    return {};
  }
  if (const std::string context = mirroring::context_scope(scope); !is_context && !defaults_.contains(context))
    HW_TRY(copy_scope(context, topics, earlier));
  const auto source = mirroring::read_scope_settings(source_.getter(), scope);
  const auto target = mirroring::read_scope_settings(target_.getter(), scope);
  for (const auto* read : {&source, &target}) {
    if (*read) continue;
    if (read->error().is_retriable()) return std::unexpected(read->error());
    scope_items_[scope] = {{scope_item_name("config", scope), {ItemState::left_out, read->error().text}}};
    if (is_context) defaults_[scope] = {Json::object(), Json::object()};
    return {};
  }
  HW_TRY(is_context ? copy_context(scope, *source, *target) : copy_subject(scope, *source, *target, earlier));
  if (topic)
    for (auto& entry : scope_items_[scope]) entry.second.topics = {*topic};
  return {};
}

bool SchemaCopier::has_own_subjects(const std::string& context) const {
  return !copies_ || !plan_ || std::ranges::any_of(*copies_, [&](const auto& entry) {
    const std::string& subject = entry.first.first;
    return !entry.second.is_deleted && mirroring::context_scope(subject) == context &&
           !plan_->subjects.contains(subject);
  });
}

TaskResult<> SchemaCopier::copy_context(const std::string& scope, const ScopeSettings& source,
                                        const ScopeSettings& target) {
  Item config;
  if (source.config.size() > 0 && source.config != target.config) {
    HW_TRY(load_target());
    if (has_own_subjects(scope)) {
      config = {ItemState::left_out,
                "The target has its own subjects, so its default is not changed. Each copied subject gets the source's "
                "default"};
    } else {
      HW_ASSIGN(config, write_config(scope, source.config, target.config));
    }
  }
  defaults_[scope] = {source.config, config.state == ItemState::copied ? source.config : target.config};
  Items& items = scope_items_[scope] = {{scope_item_name("config", scope), std::move(config)}};
  // People make a registry read-only in order to leave it.
  if (source.mode != target.mode)
    items[scope_item_name("mode", scope)] = {
        ItemState::left_out,
        fmt::format("It is {} on the source, and stays {} on the target", mode_text(source.mode).value_or("READWRITE"),
                    mode_text(target.mode).value_or("READWRITE"))};
  return {};
}

TaskResult<> SchemaCopier::copy_subject(const std::string& scope, const ScopeSettings& source, ScopeSettings target,
                                        const Items& earlier) {
  const Defaults& defaults = defaults_.at(mirroring::context_scope(scope));
  const Json effective = mirroring::inherit_config(defaults.source, source.config);
  const Json& wanted = defaults.source == defaults.target ? source.config : effective;
  const std::string config_name = scope_item_name("config", scope), mode_name = scope_item_name("mode", scope);
  SettingStep config_step = mirroring::plan_setting(config_text(wanted), config_text(target.config),
                                                    mirroring::find_item(earlier, config_name));
  if (config_step == SettingStep::conflict && mirroring::inherit_config(defaults.target, target.config) == effective)
    config_step = SettingStep::none;
  SettingStep mode_step =
      mirroring::plan_setting(mode_text(source.mode), mode_text(target.mode), mirroring::find_item(earlier, mode_name));
  const bool changes_config = config_step == SettingStep::set || config_step == SettingStep::remove;
  const Item only_target{
      ItemState::conflict,
      "This setting is set only on the target. Remove it there, or add the subject to subjects.exclude"};
  Items items;
  // A read-only subject takes no config.
  if (mode_step == SettingStep::remove || (changes_config && !target.mode.empty() && !source.mode.empty())) {
    HW_ASSIGN(Item removed, outcome_of_setting(target_, target_.send("DELETE", scope_path("mode", scope))));
    removed.version = target.mode;
    if (removed.state != ItemState::copied) items[mode_name] = std::move(removed);
    if (mode_step == SettingStep::keep) mode_step = SettingStep::set;
  }
  if (changes_config) {
    HW_ASSIGN(Item written, write_config(scope, wanted, target.config));
    written.version = config_text(written.state == ItemState::copied ? wanted : target.config).value_or("");
    if (!written.version.empty() || written.state != ItemState::copied) items[config_name] = std::move(written);
  }
  if (config_step == SettingStep::keep) items[config_name].version = *config_text(wanted);
  if (config_step == SettingStep::conflict) items[config_name] = only_target;
  if (mode_step == SettingStep::set) {
    const Json body = Json::object({{"mode", source.mode}});
    HW_ASSIGN(items[mode_name], outcome_of_setting(target_, target_.send("PUT", scope_path("mode", scope), body)));
  }
  if (mode_step == SettingStep::set || mode_step == SettingStep::keep) items[mode_name].version = source.mode;
  if (mode_step == SettingStep::conflict) items[mode_name] = only_target;
  scope_items_[scope] = std::move(items);
  return {};
}

TaskResult<Item> SchemaCopier::write_config(const std::string& scope, const Json& wanted, const Json& present) {
  const std::string path = scope_path("config", scope);
  if (wanted.size() == 0) return outcome_of_setting(target_, target_.send("DELETE", path));
  Json body = Json::object();
  const auto name_of = [](const std::string& key) { return key == "compatibilityLevel" ? "compatibility" : key; };
  for (const auto& member : present.members()) body.set(name_of(member.key), Json());
  for (const auto& [key, value] : wanted.members()) body.set(name_of(key), value);
  HW_ASSIGN(Item item, outcome_of_setting(target_, target_.send("PUT", path, body)));
  if (item.state != ItemState::copied) return item;
  HW_ASSIGN(const ScopeSettings written, mirroring::read_scope_settings(target_.getter(), scope));
  for (const auto& [key, value] : wanted.members())
    if (written.config[key] != value)
      return Item{ItemState::left_out,
                  fmt::format("The target registry accepted the setting {}, but stored a different value", key)};
  return item;
}

}  // namespace highwater::connect::offset_mirror
