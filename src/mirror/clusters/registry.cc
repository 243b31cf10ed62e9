#include "mirror/clusters/registry.h"

#include <fmt/core.h>

#include <algorithm>
#include <vector>

#include "common/foundation/base/try.h"
#include "common/http/url.h"

namespace highwater::connect::mirroring {
namespace {

constexpr std::size_t schema_page_size = 200;

// Returns whether it is new.
bool add_listed_version(SchemaVersions& versions, Json version) {
  const auto number = version["version"].as_int();
  if (!number || !version["subject"].is_string() || !version["id"].as_int()) return false;
  VersionKey key(version["subject"].text(), *number);
  return versions.emplace(std::move(key), SchemaVersion::of(std::move(version))).second;
}

// For registries without GET /schemas.
TaskResult<> list_by_subject(const RegistryGet& get, const std::string& query, SchemaVersions& versions) {
  HW_ASSIGN(const Json subjects, get("/subjects" + query));
  if (!subjects.is_array()) return fatal("GET /subjects found no Schema Registry; check the registries' URLs");
  for (const Json& subject : subjects.items()) {
    const std::string path = "/subjects/" + http::escape(subject.text()) + "/versions";
    HW_ASSIGN(const Json numbers, get(path + query));
    for (const Json& number : numbers.items()) {
      HW_ASSIGN(Json version, get(fmt::format("{}/{}{}", path, http::escape(number.text()), query)));
      add_listed_version(versions, std::move(version));
    }
  }
  return {};
}

TaskResult<SchemaVersions> list_with(const RegistryGet& get, const Json& contexts, const std::string& query) {
  SchemaVersions versions;
  std::vector<std::string> filters{""};
  for (const Json& context : contexts.items())
    if (context.text() != ".") filters.push_back("&subjectPrefix=" + http::escape(":" + context.text() + ":"));
  for (const std::string& filter : filters) {
    // A registry may return less than a page, or ignore the offset.
    for (std::size_t offset = 0, added = 1; added > 0;) {
      HW_ASSIGN(Json page, get(fmt::format("/schemas{}&aliases=true&offset={}&limit={}{}", query, offset,
                                           schema_page_size, filter)));
      if (!page.is_array()) {
        HW_TRY(list_by_subject(get, query, versions));
        return versions;
      }
      added = 0;
      offset += page.size();
      for (Json& version : page.items()) added += add_listed_version(versions, std::move(version)) ? 1u : 0u;
      if (versions.size() > schema_versions_max)
        return fatal(fmt::format("A registry has more than {} versions", schema_versions_max));
    }
  }
  return versions;
}

}  // namespace

SchemaVersion SchemaVersion::of(Json json) {
  return {json["id"].as_int().value_or(0), json["deleted"].as_bool().value_or(false),
          std::hash<std::string>()(json["id"].text() + " " + json["schema"].text()), std::move(json)};
}

Json SchemaVersion::content() const {
  Json body = Json::object();
  for (const char* member : {"schema", "schemaType", "references", "metadata", "ruleSet"})
    if (!json[member].is_null()) body.add(member, json[member]);
  return body;
}

TaskResult<SchemaVersions> list_versions(const RegistryGet& get) {
  HW_ASSIGN(const Json contexts, get("/contexts"));
  HW_ASSIGN(SchemaVersions versions, list_with(get, contexts, "?deleted=true"));
  std::erase_if(versions, [](const auto& entry) { return entry.first.first.ends_with(id_range_subject); });
  if (versions.empty() ||
      std::ranges::any_of(versions, [](const auto& one) { return one.second.json.contains("deleted"); }))
    return versions;
  // This registry does not say which ones are deleted.
  HW_ASSIGN(const SchemaVersions live, list_with(get, contexts, "?deleted=false"));
  for (auto& [key, version] : versions) version.is_deleted = !live.contains(key);
  return versions;
}

std::string context_scope(std::string_view subject) {
  const std::size_t end = subject.starts_with(":.") ? subject.find(':', 1) : std::string_view::npos;
  return end == std::string_view::npos ? "" : std::string(subject.substr(0, end + 1));
}

std::set<std::string> scopes_of(const SchemaVersions& versions) {
  std::set<std::string> scopes{""};
  for (const auto& [key, version] : versions) {
    if (version.is_deleted) continue;
    scopes.insert({key.first, context_scope(key.first)});
    for (const Json& alias : version.json["aliases"].items())
      scopes.insert({alias.text(), context_scope(alias.text())});
  }
  return scopes;
}

std::string scope_path(std::string_view resource, const std::string& scope) {
  return fmt::format("/{}{}{}", resource, scope.empty() ? "" : "/", http::escape(scope));
}

TaskResult<ScopeSettings> read_scope_settings(const RegistryGet& get, const std::string& scope) {
  const bool is_context = is_context_scope(scope);
  const std::string query = is_context && !scope.empty() ? "?defaultToGlobal=true" : "";
  HW_ASSIGN(const Json config, get(scope_path("config", scope) + query));
  HW_ASSIGN(const Json mode, get(scope_path("mode", scope) + query));
  ScopeSettings settings;
  for (const char* key : {"compatibilityLevel", "compatibilityPolicy", "compatibilityGroup", "normalize", "alias",
                          "validateFields", "validateRules", "validateNewSchemas", "defaultMetadata",
                          "overrideMetadata", "defaultRuleSet", "overrideRuleSet"})
    if (!config[key].is_null() && !(is_context && config[key].as_bool() == false))
      settings.config.add(key, config[key]);
  if (mode["mode"].text().starts_with("READONLY")) settings.mode = mode["mode"].text();
  return settings;
}

Json inherit_config(Json context, const Json& subject) {
  for (const auto& [key, value] : subject.members()) context.set(key, value);
  return context;
}

}  // namespace highwater::connect::mirroring
