// The records of the topic _schemas, in the layout of Confluent Schema Registry: see docs/dev/formats/schemas.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "registry/state/association.h"
#include "registry/state/schema.h"

namespace highwater::registry {

struct Record {
  std::string key;
  std::optional<std::string> value;  // nothing: a tombstone
};

struct VersionKey {
  std::string subject;
  int version = 0;

  auto operator<=>(const VersionKey&) const = default;
};

// The subject of the NOOP record that keeps a context's highest id.
inline constexpr std::string_view max_id_subject = "__highwater_max_id";

enum class Liveness : std::uint8_t { live, deleted };

std::string schema_key(const VersionKey& key);
// For the key types that have only a subject. The empty scope is the default context.
std::string scope_key(std::string_view type, std::string_view scope);
std::string context_key(std::string_view context);
std::string association_key(const AssociationKey& key);

Record schema_record(const VersionKey& key, Id id, const Schema& schema, const Guid& guid, Liveness liveness);
// Soft-deletes all versions up to that of the key.
Record delete_subject_record(const VersionKey& last);
Record config_record(std::string_view scope, const Json& config);
Record mode_record(std::string_view scope, std::string_view mode);
Record context_record(std::string_view context);
Record association_record(const Association& association);
Record max_id_record(std::string_view context, Id id);

}  // namespace highwater::registry
