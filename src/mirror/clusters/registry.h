// Reads the versions and settings of a Schema Registry through its REST API. Blocks where `get` does.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "connect/api/connector.h"

namespace highwater::connect::mirroring {

// Null if there is no such resource.
using RegistryGet = std::function<TaskResult<Json>(const std::string& path)>;

struct SchemaVersion {
  std::int64_t id = 0;
  bool is_deleted = false;  // softly
  std::size_t hash = 0;     // of id and text
  Json json;                // as the registry describes it

  static SchemaVersion of(Json json);
  // What a registration or a lookup takes, without id and version.
  Json content() const;
};
using VersionKey = std::pair<std::string, std::int64_t>;  // subject and version
using SchemaVersions = std::map<VersionKey, SchemaVersion>;

// A mirror registers and deletes it to move the target's ids. No listing has it.
inline constexpr std::string_view id_range_subject = "highwater-mirror-ids";
inline constexpr std::size_t schema_versions_max = 1'000'000;

// Of all contexts, with soft-deleted ones, which old records may use.
TaskResult<SchemaVersions> list_versions(const RegistryGet& get);

// A scope is a subject, or a context: ":.name:", or empty for the default one.
std::string context_scope(std::string_view subject);
inline bool is_context_scope(std::string_view scope) { return context_scope(scope) == scope; }
// The contexts, the subjects with a live version, and their aliases. A context sorts before its subjects.
std::set<std::string> scopes_of(const SchemaVersions& versions);
// "/config" or "/config/SCOPE".
std::string scope_path(std::string_view resource, const std::string& scope);

// Of a subject, what is set for it; of a context, also what it inherits.
struct ScopeSettings {
  Json config = Json::object();
  std::string mode;  // empty unless it is read-only
};
TaskResult<ScopeSettings> read_scope_settings(const RegistryGet& get, const std::string& scope);
// The config that applies to a subject.
Json inherit_config(Json context, const Json& subject);

}  // namespace highwater::connect::mirroring
