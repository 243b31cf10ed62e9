// What the versions and settings of the source's registry mean for the target's. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "mirror/clusters/filters.h"
#include "mirror/clusters/registry.h"
#include "mirror/inventory/inventory.h"

namespace highwater::connect::mirroring {

// What the target has answered to the import or the deletion of a version. Registries spell schemas differently, so
// only the target can tell whether two texts are one schema.
struct SchemaAttempt {
  enum class Outcome : std::uint8_t { accepted, invalid, refused };

  Outcome outcome = Outcome::accepted;
  std::size_t hash = 0;  // of the version that was imported or deleted
  std::string text;
};

struct SchemaEvidence {
  const SchemaVersions &source, &target;
  const NameFilter& subjects;
  const TopicScope& scope;
  const Items& earlier;
  const std::map<VersionKey, SchemaAttempt>&imports, &deletions;
};

// Nothing is deleted permanently, because the copies may still have records with those ids.
struct SchemaPlan {
  std::vector<VersionKey> imports;    // references first
  std::vector<VersionKey> deletions;  // soft ones, referrers first
  Items subjects;                     // Item::version is the highest version that was copied
  TopicNames held;                    // their records may have an id that means something else on the target
  std::string hold_reason;
};
SchemaPlan plan_schemas(const SchemaEvidence& evidence);

// A reference without a context is to the referrer's.
VersionKey referenced_version(const std::string& referrer, const Json& reference);
// The topic that a subject is named after, as TOPIC-key, TOPIC-value or TOPIC-RECORD.
std::optional<std::string> topic_of_subject(const std::string& subject, const TopicScope& scope);

// The target gives out ids this far above the source's, so that both can register schemas while topics are moved.
inline constexpr std::int64_t schema_id_distance = 100'000;
// The id to use up on the target; nothing if its highest one is far enough, or the ids would run out.
std::optional<std::int64_t> id_to_reserve(std::int64_t source_max, std::int64_t target_max);

// The name of a schema_setting item: "config", or "mode of SCOPE".
std::string scope_item_name(std::string_view setting, const std::string& scope);

}  // namespace highwater::connect::mirroring
