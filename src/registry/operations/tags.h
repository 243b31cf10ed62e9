// Inline tags: the labels, such as PII, that a schema's text gives to records and fields. Clients select the fields to
// encrypt or transform by them. Paths are those of Confluent's API: see docs/services/registry.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "registry/state/schema.h"

namespace highwater::registry {

// A path repeats the names of all its ancestors, so long names could take quadratic time and memory.
inline constexpr std::size_t max_path_bytes = 4096;

enum class EntityType : std::uint8_t { record, field };
using Tags = std::vector<std::string>;

struct TaggedEntity {
  EntityType type = EntityType::field;
  std::string path;
  Tags tags;
};

struct TagChanges {
  std::vector<TaggedEntity> added, removed;

  // From two lists of {"schemaEntity":{"entityPath":..., "entityType":...},"tags":[...]}.
  static Outcome<TagChanges> read(const Json& added, const Json& removed);
  bool empty() const { return added.empty() && removed.empty(); }
};

Outcome<std::vector<TaggedEntity>> tagged_entities(const Schema& schema);
// For the parameter findTags: the entities with one of the tags, or with any for "*".
Outcome<Json> find_tags(const Schema& schema, std::span<const std::string> wanted);
// The new text. Fails if a path names nothing. The schema's text must be canonical.
Outcome<std::string> change_tags(const Schema& schema, const TagChanges& changes);

// The formats call this for each record and field, with all its paths, the usual one first. They write changed tags
// back and return the resulting text.
using EntityVisitor = std::function<void(EntityType type, std::span<const std::string> paths, Tags& tags)>;
Outcome<std::string> visit_avro_entities(const std::string& text, const EntityVisitor& visit);
Outcome<std::string> visit_json_entities(const std::string& text, const EntityVisitor& visit);
Outcome<std::string> visit_protobuf_entities(const std::string& text, const EntityVisitor& visit);

}  // namespace highwater::registry
