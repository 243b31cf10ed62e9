#include "registry/operations/tags.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "common/foundation/base/try.h"

namespace highwater::registry {
namespace {

const char* type_name(EntityType type) { return type == EntityType::record ? "sr_record" : "sr_field"; }

Outcome<std::vector<TaggedEntity>> read_entities(const Json& list) {
  const auto malformed = [] {
    return refuse(Code::invalid_schema, R"(Tags must have the form [{"schemaEntity":{"entityPath":"PATH",)"
                                        R"("entityType":"sr_field" or "sr_record"},"tags":["TAG"]}])");
  };
  if (!list.is_null() && !list.is_array()) return malformed();
  std::vector<TaggedEntity> entities;
  for (const Json& item : list.items()) {
    const Json& type = item["schemaEntity"]["entityType"];
    std::string_view path = item["schemaEntity"]["entityPath"].text();
    if (path.starts_with('.')) path.remove_prefix(1);
    if (path.empty() || (type != "sr_record" && type != "sr_field") || !item["tags"].is_array() ||
        !std::ranges::all_of(item["tags"].items(), &Json::is_string))
      return malformed();
    entities.push_back({type == "sr_record" ? EntityType::record : EntityType::field, std::string(path), {}});
    for (const Json& tag : item["tags"].items()) entities.back().tags.push_back(tag.text());
  }
  return entities;
}

Outcome<std::string> visit_entities(const Schema& schema, const EntityVisitor& visit) {
  if (schema.format == serde::Format::avro) return visit_avro_entities(schema.text, visit);
  if (schema.format == serde::Format::protobuf) return visit_protobuf_entities(schema.text, visit);
  return visit_json_entities(schema.text, visit);
}

// All changes of one entity.
struct Edit {
  Tags added;
  std::set<std::string> removed;
  bool is_applied = false;

  void apply(Tags& tags) {
    std::set<std::string> present(tags.begin(), tags.end());
    for (const std::string& tag : added)
      if (present.insert(tag).second) tags.push_back(tag);
    std::erase_if(tags, [&](const std::string& tag) { return removed.contains(tag); });
    is_applied = true;
  }
};

}  // namespace

Outcome<TagChanges> TagChanges::read(const Json& added, const Json& removed) {
  TagChanges changes;
  HW_ASSIGN(changes.added, read_entities(added));
  HW_ASSIGN(changes.removed, read_entities(removed));
  return changes;
}

Outcome<std::vector<TaggedEntity>> tagged_entities(const Schema& schema) {
  std::vector<TaggedEntity> entities;
  std::size_t bytes = 0;
  HW_TRY(visit_entities(schema, [&](EntityType type, std::span<const std::string> paths, const Tags& tags) {
    if (tags.empty()) return;
    bytes += paths.front().size();
    if (bytes <= serde::max_schema_bytes) entities.push_back({type, paths.front(), tags});
  }));
  if (bytes > serde::max_schema_bytes)
    return refuse(Code::too_large, "The paths of the tagged fields exceed the maximum schema size");
  return entities;
}

Outcome<Json> find_tags(const Schema& schema, std::span<const std::string> wanted) {
  HW_ASSIGN(const auto entities, tagged_entities(schema));
  const std::set<std::string> names(wanted.begin(), wanted.end());
  const auto is_wanted = [&](const std::string& tag) { return names.contains("*") || names.contains(tag); };
  Json list = Json::array();
  for (const TaggedEntity& entity : entities) {
    if (std::ranges::none_of(entity.tags, is_wanted)) continue;
    const Json place = Json::object({{"entityPath", entity.path}, {"entityType", type_name(entity.type)}});
    Json& tags = list.push(Json::object({{"schemaEntity", place}})).add("tags", Json::array());
    for (const std::string& tag : entity.tags) tags.push(tag);
  }
  return list;
}

Outcome<std::string> change_tags(const Schema& schema, const TagChanges& changes) {
  std::map<std::pair<EntityType, std::string_view>, Edit> edits;
  for (const TaggedEntity& one : changes.added) {
    Tags& added = edits[{one.type, one.path}].added;
    added.insert(added.end(), one.tags.begin(), one.tags.end());
  }
  for (const TaggedEntity& one : changes.removed)
    edits[{one.type, one.path}].removed.insert(one.tags.begin(), one.tags.end());
  auto text = visit_entities(schema, [&](EntityType type, std::span<const std::string> paths, Tags& tags) {
    for (const std::string& path : paths)
      if (const auto found = edits.find({type, path}); found != edits.end()) found->second.apply(tags);
  });
  for (const auto& [entity, edit] : edits)
    if (text && !edit.is_applied)
      return refuse(Code::invalid_schema,
                    fmt::format("The schema has no {} with the path '{}'", type_name(entity.first), entity.second));
  return text;
}

}  // namespace highwater::registry
