#include "registry/operations/configuration.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>

#include "registry/operations/evolution.h"
#include "registry/state/contract.h"

namespace highwater::registry {
namespace {

constexpr std::size_t max_config_bytes = 1 << 20;
constexpr std::size_t small_config_bytes = 512;

bool is_context(std::string_view scope) { return SubjectName::parse(scope).name.empty(); }

// Null for a key without meaning here, such as aliasForDeks, which belongs to the key registry.
Outcome<Json> read_setting(std::string_view key, const Json& value) {
  const auto needs = [&](std::string_view what) {
    return refuse(Code::invalid_config, fmt::format("{} must be {}", key, what));
  };
  if (key == "compatibility" || key == "compatibilityLevel") {
    const std::string level = absl::AsciiStrToUpper(value.text());
    if (std::ranges::find(compatibility_levels, level) != compatibility_levels.end()) return Json(level);
    return refuse(Code::invalid_config, fmt::format("Invalid compatibility level. Valid values are {}",
                                                    fmt::join(compatibility_levels, ", ")));
  }
  if (key == "compatibilityPolicy") {
    const std::string policy = absl::AsciiStrToUpper(value.text());
    return policy == "STRICT" || policy == "LENIENT" ? Outcome<Json>(policy) : needs("STRICT or LENIENT");
  }
  if (key == "normalize" || key == "validateFields" || key == "validateRules" || key == "validateNewSchemas")
    return value.text() == "true" || value.text() == "false" ? Outcome<Json>(value.text() == "true")
                                                             : needs("true or false");
  if (key == "alias" || key == "compatibilityGroup")
    return value.is_string() ? Outcome<Json>(value) : needs("a string");
  if (key == "defaultMetadata" || key == "overrideMetadata") return read_metadata(value);
  if (key == "defaultRuleSet" || key == "overrideRuleSet") return read_rule_set(value);
  return Json();
}

bool has_live_subjects(const State& state, const std::string& scope) {
  if (!is_context(scope)) return latest_of(state.versions(scope), Show::live) != nullptr;
  return !state.subjects_with_prefix(scope == global_scope ? ":*:" : scope, Show::live).empty();
}

}  // namespace

Outcome<void> check_writable(const State& state, std::string_view scope) {
  const std::string mode = state.effective_mode(scope);
  if (!mode.starts_with("READONLY")) return {};
  return refuse(Code::not_permitted, scope.empty() ? "The registry is in read-only mode"
                                                   : fmt::format("Subject {} is in read-only mode", scope));
}

Outcome<void> check_capacity(const State& state, std::size_t bytes) {
  const Defaults& defaults = state.defaults();
  if (state.bytes() + bytes <= defaults.max_bytes)
    return defaults.check_memory == nullptr ? Outcome<void>() : defaults.check_memory(bytes);
  return refuse(Code::not_permitted,
                "The registry is full: delete schemas permanently, or raise highwater.registry.max.state.bytes");
}

Outcome<Json> get_config(const State& state, const std::string& scope, Inherit inherit) {
  if (inherit == Inherit::yes || scope.empty()) return state.effective_config(scope);
  const auto found = state.configs().find(scope);
  if (found == state.configs().end())
    return refuse(Code::config_not_found,
                  fmt::format("Subject '{}' does not have subject-level compatibility configured", scope));
  Json config = found->second;
  config.set("compatibilityLevel", state.effective_config(scope)["compatibilityLevel"]);  // clients require it
  return config;
}

Outcome<Change> update_config(const State& state, const std::string& scope, const Json& body) {
  auto allowed = check_scope_name(scope);
  if (allowed) allowed = check_writable(state, scope);
  if (!allowed) return std::unexpected(allowed.error());
  const auto found = state.configs().find(scope);
  Json config = found == state.configs().end() ? Json::object() : found->second;
  Json response = Json::object();
  // Removals come first, because a body may have both spellings of the level.
  for (const auto& [key, value] : body.members())
    if (value.is_null() && config.erase(key == "compatibility" ? "compatibilityLevel" : key))
      response.set(key == "compatibilityLevel" ? "compatibility" : key, Json());
  for (const auto& [key, value] : body.members()) {
    if (value.is_null()) continue;
    const auto setting = read_setting(key, value);
    if (!setting) return std::unexpected(setting.error());
    if (setting->is_null()) continue;
    config.set(key == "compatibility" ? "compatibilityLevel" : key, *setting);
    response.set(key == "compatibilityLevel" ? "compatibility" : key, *setting);
  }
  if (response.size() == 0) return Change{.response = std::move(response)};
  Record record = config_record(scope, config);
  if (record.value->size() > max_config_bytes) return refuse(Code::too_large, "A config may have at most 1 MiB");
  // A full registry must still be able to change a level.
  const auto old = state.configs().find(scope);
  const std::size_t old_bytes = old == state.configs().end() ? 0 : config_record(scope, old->second).value->size();
  const bool grows =
      (old_bytes == 0 && !scope.empty()) || record.value->size() > std::max(old_bytes, small_config_bytes);
  if (const auto fits = check_capacity(state, record.value->size()); !fits && grows)
    return std::unexpected(fits.error());
  return Change{{std::move(record)}, std::move(response)};
}

Outcome<Change> delete_config(const State& state, const std::string& scope) {
  auto previous = get_config(state, scope, Inherit::no);
  if (!previous) return subject_not_found(scope);
  if (const auto writable = check_writable(state, scope); !writable) return std::unexpected(writable.error());
  Change change{.response = std::move(*previous)};
  if (state.configs().contains(scope)) state.append_tombstones(scope_key("CONFIG", scope), change.records);
  return change;
}

Outcome<Json> get_mode(const State& state, const std::string& scope, Inherit inherit) {
  if (inherit == Inherit::yes || scope.empty()) return Json::object({{"mode", state.effective_mode(scope)}});
  const auto found = state.modes().find(scope);
  if (found != state.modes().end()) return Json::object({{"mode", found->second}});
  return refuse(Code::mode_not_found, fmt::format("Subject '{}' does not have subject-level mode configured", scope));
}

Outcome<Change> update_mode(const State& state, const std::string& scope, const Json& body, Force force) {
  if (const auto valid = check_scope_name(scope); !valid) return std::unexpected(valid.error());
  if (body.contains("mode") && body["mode"].is_null()) {
    Change change{.response = Json::object()};
    if (state.modes().contains(scope)) state.append_tombstones(scope_key("MODE", scope), change.records);
    return change;
  }
  const std::string mode = absl::AsciiStrToUpper(body["mode"].text());
  if (std::ranges::find(known_modes, mode) == known_modes.end())
    return refuse(Code::invalid_mode, fmt::format("Invalid mode. Valid values are {}", fmt::join(known_modes, ", ")));
  if (mode == "FORWARD" && !scope.empty() && scope != global_scope)
    return refuse(Code::invalid_mode, "The mode FORWARD applies only to the whole registry: use PUT /mode");
  if (mode == "IMPORT" && force == Force::no && state.effective_mode(scope) != mode && has_live_subjects(state, scope))
    return refuse(Code::not_permitted, "Cannot import since found existing subjects. Set force=true to import anyway");
  // A full registry must still be able to leave a read-only mode, so that schemas can be deleted.
  if (const auto fits = check_capacity(state, scope.size()); !fits && !state.modes().contains(scope))
    return std::unexpected(fits.error());
  return Change{{mode_record(scope, mode)}, Json::object({{"mode", mode}})};
}

Outcome<Change> delete_mode(const State& state, const std::string& scope, Recursive recursive) {
  const bool includes_subjects = recursive == Recursive::yes && is_context(scope);
  auto previous = get_mode(state, scope, includes_subjects ? Inherit::yes : Inherit::no);
  if (!previous) return subject_not_found(scope);
  Change change{.response = std::move(*previous)};
  if (state.modes().contains(scope)) state.append_tombstones(scope_key("MODE", scope), change.records);
  if (includes_subjects)
    for (const auto& [other, mode] : state.modes())
      if (other != scope && context_of(other) == context_of(scope))
        state.append_tombstones(scope_key("MODE", other), change.records);
  return change;
}

}  // namespace highwater::registry
