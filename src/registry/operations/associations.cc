#include "registry/operations/associations.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "registry/operations/configuration.h"
#include "registry/operations/deletion.h"

namespace highwater::registry {
namespace {

constexpr std::size_t max_name_bytes = 256;
constexpr const char* topic_type = "topic";

Outcome<std::string> read_name(const Json& object, std::string_view key, const char* fallback = "") {
  const Json& value = object[key];
  std::string name = value.is_null() || value == "" ? fallback : value.is_string() ? value.text() : "";
  if (name.empty() || name.size() > max_name_bytes || !check_scope_name(name))
    return invalid_association(fmt::format("{} must be a name of 1 to {} bytes", key, max_name_bytes));
  return name;
}

std::unexpected<Error> frozen(const Association& association) {
  return refuse(Code::association_is_frozen, fmt::format("The association of type '{}' is frozen for subject '{}'",
                                                         association.key.type, association.key.subject));
}

std::optional<Association> existing_association(const State& state, const std::string& resource_id,
                                                const std::string& type) {
  auto found = find_associations(state, {.resource_id = resource_id, .types = {type}});
  return found.empty() ? std::nullopt : std::optional(std::move(found.front()));
}

// What the request makes of the association that its resource has, if any.
Outcome<Association> resulting_association(const AssociationRequest& request, const std::optional<Association>& old) {
  const AssociationKey& key = request.key;
  Association next{.key = key, .resource_id = request.resource_id};
  next.guid = old ? old->guid : guid_text(md5_of(association_key(key) + request.resource_id));
  next.is_frozen = request.is_frozen.value_or(old && old->is_frozen);
  next.is_strong = request.is_strong.value_or(old ? old->is_strong : next.is_frozen || request.schema.has_value());
  if (old && next != *old) {
    if (request.if_exists == IfExists::refuse)
      return refuse(Code::resource_is_associated, fmt::format("An association of type '{}' already exists for resource "
                                                              "'{}'",
                                                              key.type, request.resource_id));
    if (old->key != key)
      return invalid_association("the subject and the resource names of an existing association cannot be changed");
    if (old->is_frozen && next.is_frozen) return frozen(*old);
  }
  if (next.is_frozen && !next.is_strong)
    return invalid_association("an association with the lifecycle WEAK cannot be frozen");
  return next;
}

// A strong association is its subject's only one.
Outcome<void> check_sharing(const Association& next, const Association& other) {
  if (other.key.subject != next.key.subject || (other.resource_id == next.resource_id && other.key == next.key))
    return {};
  if (next.is_strong)
    return refuse(Code::subject_is_associated,
                  fmt::format("An association already exists for subject '{}'", next.key.subject));
  if (other.is_strong)
    return refuse(Code::subject_is_strongly_associated,
                  fmt::format("A strong association already exists for subject '{}'", next.key.subject));
  return {};
}

Outcome<void> check_subject(const State& state, const AssociationRequest& request,
                            const std::optional<Association>& old) {
  const std::string& subject = request.key.subject;
  HW_TRY(check_writable(state, subject));
  if (!request.schema) {
    if (latest_of(state.versions(subject), Show::live) != nullptr) return {};
    return refuse(Code::no_live_version, fmt::format("Subject '{}' has no version that is not deleted", subject));
  }
  HW_ASSIGN(const Change registration, register_schema(state, *request.schema));
  if (!old || registration.records.empty()) return {};
  if (request.if_exists == IfExists::refuse)
    return refuse(Code::resource_is_associated,
                  fmt::format("Resource '{}' already has this association, with another schema", request.resource_id));
  if (old->is_frozen && request.is_frozen.value_or(true)) return frozen(*old);
  return {};
}

}  // namespace

std::unexpected<Error> invalid_association(std::string_view reason) {
  return refuse(Code::invalid_association, fmt::format("Invalid association: {}", reason));
}

Json summarize(const Association& association) {
  return Json::object({{"subject", association.key.subject},
                       {"associationType", association.key.type},
                       {"lifecycle", association.lifecycle()},
                       {"frozen", association.is_frozen}});
}

std::vector<Association> find_associations(const State& state, const AssociationFilter& filter) {
  const auto fits = [](std::string_view wanted, std::string_view value) { return wanted.empty() || wanted == value; };
  const auto& all = state.associations();
  std::vector<Association> found;
  for (auto entry = all.lower_bound({.resource_name = filter.resource_name});
       entry != all.end() && fits(filter.resource_name, entry->first.resource_name); ++entry) {
    const auto& [key, association] = *entry;
    if ((filter.resource_namespace == "-" || fits(filter.resource_namespace, key.resource_namespace)) &&
        fits(filter.resource_id, association.resource_id) && fits(filter.subject, key.subject) &&
        key.resource_type == (filter.resource_type.empty() ? std::string_view(topic_type) : filter.resource_type) &&
        (filter.types.empty() || std::ranges::count(filter.types, key.type) > 0) &&
        fits(filter.lifecycle, association.lifecycle()))
      found.push_back(association);
  }
  return found;
}

Outcome<AssociationRequest> AssociationRequest::read(const State& state, const Json& resource, const Json& item,
                                                     std::string_view context) {
  AssociationRequest request;
  AssociationKey& key = request.key;
  HW_ASSIGN(key.resource_name, read_name(resource, "resourceName"));
  HW_ASSIGN(key.resource_namespace, read_name(resource, "resourceNamespace"));
  HW_ASSIGN(key.resource_type, read_name(resource, "resourceType", topic_type));
  HW_ASSIGN(request.resource_id, read_name(resource, "resourceId"));
  HW_ASSIGN(key.type, read_name(item, "associationType", "value"));
  if (key.resource_type != topic_type) return invalid_association("resourceType must be topic");
  if (key.type != "key" && key.type != "value") return invalid_association("associationType must be key or value");
  const Json &subject = item["subject"], &lifecycle = item["lifecycle"];
  if (!subject.is_null() && !subject.is_string()) return invalid_association("subject must be a string");
  if (!lifecycle.is_null() && lifecycle != "STRONG" && lifecycle != "WEAK")
    return invalid_association("lifecycle must be STRONG or WEAK");
  if (!item["frozen"].is_null() && !item["frozen"].is_bool())
    return invalid_association("frozen must be true or false");
  if (!lifecycle.is_null()) request.is_strong = lifecycle == "STRONG";
  request.is_frozen = item["frozen"].as_bool();
  if (!subject.is_null()) {
    key.subject = state.resolve_alias(qualify(subject.text(), context));
  } else if (const auto old = existing_association(state, request.resource_id, key.type);
             old && old->key.resource_name == key.resource_name) {
    key.subject = old->key.subject;
  } else {
    key.subject = qualify(fmt::format("{}-{}", key.resource_name, key.type), context_named(key.resource_namespace));
  }
  HW_TRY(check_subject_name(key.subject));
  if (item["schema"].is_null()) return request;
  HW_ASSIGN(request.schema, SchemaRequest::read(key.subject, item["schema"]));
  if (item["normalize"] == true) request.schema->form = Form::normalized;
  return request;
}

Outcome<Change> put_associations(const State& state, std::span<const AssociationRequest> requests) {
  Change change{.response = Json::array()};
  std::vector<Association> accepted;
  for (const AssociationRequest& request : requests) {
    const auto old = existing_association(state, request.resource_id, request.key.type);
    HW_ASSIGN(Association next, resulting_association(request, old));
    for (const Association& other : accepted) {
      if (other.key.type == next.key.type) return invalid_association("each associationType may occur only once");
      HW_TRY(check_sharing(next, other));
    }
    for (const auto& [key, other] : state.associations()) HW_TRY(check_sharing(next, other));
    HW_TRY(check_subject(state, request, old));
    if (!old) HW_TRY(check_capacity(state, next.bytes()));
    if (old != next) change.records.push_back(association_record(next));
    change.response.push(summarize(next));
    accepted.push_back(std::move(next));
  }
  return change;
}

Outcome<Change> delete_associations(const State& state, std::span<const Association> associations, Cascade cascade) {
  Change change;
  for (const Association& association : associations) {
    const std::string& subject = association.key.subject;
    HW_TRY(check_writable(state, subject));
    if (association.is_frozen && cascade == Cascade::no) return frozen(association);
    state.append_tombstones(association_key(association.key), change.records);
    if (association.is_strong && cascade == Cascade::yes && !state.is_importing(subject))
      HW_TRY(append_subject_removal(state, subject, change));
  }
  return change;
}

}  // namespace highwater::registry
