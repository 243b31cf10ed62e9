#include "registry/state/records.h"

#include "registry/state/subject_name.h"

namespace highwater::registry {
namespace {

Json subject_of(std::string_view scope) { return scope.empty() ? Json() : Json(scope); }

Json scope_value(std::string_view scope) { return scope.empty() ? Json::object() : Json::object({{"subject", scope}}); }

}  // namespace

std::string schema_key(const VersionKey& key) {
  return Json::object({{"keytype", "SCHEMA"}, {"subject", key.subject}, {"version", key.version}, {"magic", 1}}).dump();
}

std::string scope_key(std::string_view type, std::string_view scope) {
  return Json::object({{"keytype", type}, {"subject", subject_of(scope)}, {"magic", 0}}).dump();
}

std::string context_key(std::string_view context) {
  return Json::object({{"keytype", "CONTEXT"}, {"tenant", "default"}, {"context", context}, {"magic", 0}}).dump();
}

std::string association_key(const AssociationKey& key) {
  Json object = Json::object({{"keytype", "ASSOC"}, {"tenant", "default"}});
  key.write(object);
  object.add("magic", 0);
  return object.dump();
}

Record schema_record(const VersionKey& key, Id id, const Schema& schema, const Guid& guid, Liveness liveness) {
  Json value =
      Json::object({{"subject", key.subject}, {"version", key.version}, {"id", id}, {"guid", guid_text(guid)}});
  schema.write(value);
  if (schema.format == serde::Format::avro) value.erase("schemaType");
  value.add("deleted", liveness == Liveness::deleted);
  return {schema_key(key), value.dump()};
}

Record delete_subject_record(const VersionKey& last) {
  return {scope_key("DELETE_SUBJECT", last.subject),
          Json::object({{"subject", last.subject}, {"version", last.version}}).dump()};
}

Record config_record(std::string_view scope, const Json& config) {
  Json value = scope_value(scope);
  for (const auto& [key, setting] : config.members()) value.add(key, setting);
  return {scope_key("CONFIG", scope), value.dump()};
}

Record mode_record(std::string_view scope, std::string_view mode) {
  Json value = scope_value(scope);
  value.add("mode", mode);
  return {scope_key("MODE", scope), value.dump()};
}

Record context_record(std::string_view context) {
  return {context_key(context), Json::object({{"tenant", "default"}, {"context", context}}).dump()};
}

Record association_record(const Association& association) {
  Json value = association.describe();
  value.add("tenant", "default");
  return {association_key(association.key), value.dump()};
}

Record max_id_record(std::string_view context, Id id) {
  return {scope_key("NOOP", qualify(max_id_subject, context)), Json::object({{"maxId", id}}).dump()};
}

}  // namespace highwater::registry
