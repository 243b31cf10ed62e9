// The const functions of State.
#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <iterator>

#include "registry/state/state.h"

namespace highwater::registry {
namespace {

// From the most general to the most specific.
std::array<std::string, 3> scopes_of(std::string_view scope) {
  return {std::string(global_scope), qualify("", context_of(scope)), std::string(scope)};
}

bool has_versions_to_show(const Versions& versions, Show show) {
  return show == Show::all || (latest_of(versions, Show::live) != nullptr) == (show == Show::live);
}

}  // namespace

std::unexpected<Error> subject_not_found(std::string_view subject) {
  return refuse(Code::subject_not_found, fmt::format("Subject '{}' not found.", subject));
}

std::unexpected<Error> schema_not_found() { return refuse(Code::schema_not_found, "Schema not found"); }

const NumberedVersion* latest_of(const Versions& versions, Show show) {
  for (auto entry = versions.rbegin(); entry != versions.rend(); ++entry)
    if (entry->second.is_in(show)) return &*entry;
  return nullptr;
}

const Versions& State::versions(std::string_view subject) const {
  static const Versions none;
  const auto found = subjects_.find(subject);
  return found == subjects_.end() ? none : found->second;
}

Outcome<const NumberedVersion*> State::version(std::string_view subject, int number, Show show) const {
  const Versions& all = versions(subject);
  if (const auto found = all.find(number); found != all.end() && found->second.is_in(show)) return &*found;
  const NumberedVersion* latest = latest_of(all, show);
  if (latest == nullptr) return subject_not_found(subject);
  if (number == serde::latest_version) return latest;
  return refuse(Code::version_not_found, fmt::format("Version {} not found.", number));
}

std::vector<std::string> State::subjects_with_prefix(std::string_view prefix, Show show) const {
  const SubjectName wanted = SubjectName::parse(prefix);
  const std::string start = wanted.context == any_context ? "" : wanted.qualified();
  std::vector<std::string> names;
  for (auto entry = subjects_.lower_bound(start); entry != subjects_.end() && entry->first.starts_with(start);
       ++entry) {
    const SubjectName subject = SubjectName::parse(entry->first);
    if ((wanted.context == any_context || wanted.context == subject.context) && subject.name.starts_with(wanted.name) &&
        has_versions_to_show(entry->second, show))
      names.push_back(entry->first);
  }
  return names;
}

std::vector<VersionKey> State::referrers(const VersionKey& key, Show show) const {
  std::vector<VersionKey> keys;
  if (const auto found = referrers_.find(key); found != referrers_.end())
    for (const VersionKey& referrer : found->second)
      if (versions(referrer.subject).at(referrer.version).is_in(show)) keys.push_back(referrer);
  return keys;
}

const State::Context& State::context(std::string_view name) const {
  static const Context none;
  const auto found = contexts_.find(name);
  return found == contexts_.end() ? none : found->second;
}

std::vector<std::string> State::contexts() const {
  auto names = declared_contexts_;
  names.emplace(default_context);
  for (const auto& [name, context] : contexts_)
    if (!context.schemas.empty()) names.insert(name);
  return {names.begin(), names.end()};
}

SchemaPtr State::schema(std::string_view context_name, Id id) const {
  const auto& schemas = context(context_name).schemas;
  const auto found = schemas.find(id);
  return found == schemas.end() ? nullptr : found->second;
}

std::optional<Id> State::id_of(std::string_view context_name, const Schema& schema) const {
  const Context& scope = context(context_name);
  const std::size_t hash = schema.hash();
  for (auto entry = scope.by_hash.lower_bound({hash, 0}); entry != scope.by_hash.end() && entry->first == hash; ++entry)
    if (static_cast<const Schema&>(*scope.schemas.at(entry->second)) == schema) return entry->second;
  return std::nullopt;
}

std::vector<std::pair<std::string, Id>> State::ids_of(const Guid& guid) const {
  std::vector<std::pair<std::string, Id>> ids;
  for (const auto& [name, context] : contexts_) {
    const auto end = context.by_guid.upper_bound({guid, INT32_MAX});
    for (auto entry = context.by_guid.lower_bound({guid, 0}); entry != end; ++entry)
      ids.emplace_back(name, entry->second);
  }
  return ids;
}

std::vector<VersionKey> State::uses(std::string_view context_name, Id id, Show show, std::size_t limit) const {
  const auto& all = context(context_name).uses;
  std::vector<VersionKey> keys;
  for (auto use = all.lower_bound({id, "", 0}); use != all.end() && keys.size() < limit; ++use) {
    const auto& [used_id, subject, number] = *use;
    if (used_id != id) break;
    if (show == Show::all || versions(subject).at(number).is_in(show)) keys.push_back({std::string(subject), number});
  }
  return keys;
}

const NumberedVersion* State::use_in(std::string_view subject, Id id) const {
  const auto& all = context(context_of(subject)).uses;
  const auto after = all.upper_bound({id, subject, INT32_MAX});
  if (after == all.begin()) return nullptr;
  const auto& [used_id, user, number] = *std::prev(after);
  return used_id == id && user == subject ? &*versions(subject).find(number) : nullptr;
}

std::string State::context_for(Id id, std::string_view subject) const {
  const SubjectName given = SubjectName::parse(subject);
  if (given.context != default_context || given.name.empty()) return std::string(given.context);
  for (const auto& [name, context] : contexts_)  // the default context sorts first
    if (use_in(qualify(given.name, name), id) != nullptr) return name;
  return std::string(default_context);
}

Id State::max_id(std::string_view context_name) const { return context(context_name).max_id; }

std::size_t State::schema_count() const {
  std::size_t count = 0;
  for (const auto& [name, context] : contexts_) count += context.schemas.size();
  return count;
}

Json State::effective_config(std::string_view scope) const {
  Json config = Json::object({{"compatibilityLevel", defaults_.compatibility}});
  if (defaults_.validates_fields) config.add("validateFields", true);
  for (const std::string& level : scopes_of(scope))
    if (const auto found = configs_.find(level); found != configs_.end())
      for (const auto& [key, value] : found->second.members())
        if (key != "alias" || level == scope) config.set(key, value);
  return config;
}

std::optional<std::string> State::scope_of_level(std::string_view scope) const {
  std::optional<std::string> nearest;
  for (const std::string& level : scopes_of(scope))
    if (const auto found = configs_.find(level);
        found != configs_.end() && found->second.contains("compatibilityLevel"))
      nearest = level;
  return nearest;
}

std::string State::effective_mode(std::string_view scope) const {
  std::string mode = "READWRITE";
  for (const std::string& level : scopes_of(scope))
    if (const auto found = modes_.find(level); found != modes_.end() && mode != "READONLY_OVERRIDE")
      mode = found->second;
  return mode;
}

bool State::is_importing(std::string_view scope) const {
  const std::string mode = effective_mode(scope);
  return mode == "IMPORT" || mode == "FORWARD";
}

std::string State::resolve_alias(const std::string& subject) const {
  const auto found = configs_.find(subject);
  if (found == configs_.end() || found->second["alias"].text().empty()) return subject;
  return qualify(found->second["alias"].text(), context_of(subject));
}

}  // namespace highwater::registry
