// /subjects and /compatibility.
#include <algorithm>
#include <set>

#include "common/foundation/base/try.h"
#include "registry/operations/deletion.h"
#include "registry/operations/registration.h"
#include "registry/server/call.h"
#include "registry/server/request_members.h"

namespace highwater::registry {
namespace {

Outcome<std::string> readable_subject(const Call& call) {
  std::string subject = call.subject();
  if (const auto allowed = call.rights.to_read(subject); !allowed) return std::unexpected(allowed.error());
  return subject;
}

Outcome<VersionKey> version_of_readable_subject(const Call& call) {
  const auto number = call.version();
  if (!number) return std::unexpected(number.error());
  const auto subject = readable_subject(call);
  if (!subject) return std::unexpected(subject.error());
  return VersionKey{*subject, *number};
}

Outcome<SchemaRequest> read_request(const Call& call, const Outcome<std::string>& subject) {
  if (!subject) return std::unexpected(subject.error());
  const auto body = call.body();
  if (!body) return std::unexpected(body.error());
  auto request = SchemaRequest::read(*subject, *body);
  if (!request) return request;
  HW_TRY(call.authorize_references(*request));
  // Clients always send normalize=false, so it does not override the config.
  if (call.request.query_flag("normalize")) request->form = Form::normalized;
  request->format = call.format();
  request->is_changed_table = call.request.query_flag("tableChanged");
  return request;
}

// As in Confluent's registry, a subject without a context is also tried in the other contexts, in the order of their
// names. If none has it, the error is that of the default context.
template <class Find>
Outcome<Json> find_in_contexts(const Call& call, const Find& find) {
  const std::string subject = call.subject();
  Outcome<Json> first = find(subject);
  if (first || call.request.parameter("subject") != subject || context_of(subject) != default_context ||
      !call.request.parameter("context").empty())
    return first;
  const int status = first.error().status();
  // An outdated state could lack the subject. The service then catches up and asks again.
  if ((status != 404 && status != 403) || call.freshness == Freshness::unknown) return first;
  std::vector<std::string> others;
  {
    const auto state = call.store.view();
    for (const std::string& context : state->contexts())
      if (std::string other = qualify(subject, context); other != subject && !state->versions(other).empty())
        others.push_back(std::move(other));
  }
  for (const std::string& other : others) {
    auto found = find(other);
    if (!found && found.error().status() >= 500) return found;
    // Readers ask by the id and the unqualified subject, which must not lead them to another schema.
    if (found && call.store.view()->context_for(static_cast<Id>((*found)["id"].as_int().value_or(0)), subject) ==
                     context_of(other))
      return found;
  }
  return first;
}

Deletion deletion_of(const Call& call) {
  return call.request.query_flag("permanent") ? Deletion::permanent : Deletion::soft;
}

Outcome<Json> list_subjects(const Call& call) {
  auto subjects = call.store.view()->subjects_with_prefix(call.subject_prefix(), call.show());
  const auto readable = call.rights.readable(std::move(subjects));
  if (!readable) return std::unexpected(readable.error());
  return call.paged(*readable);
}

Outcome<Json> list_versions(const Call& call) {
  const auto subject = readable_subject(call);
  if (!subject) return std::unexpected(subject.error());
  const Show show = call.show();
  const auto state = call.store.view();
  const Versions& versions = state->versions(*subject);
  if (latest_of(versions, show == Show::live ? show : Show::all) == nullptr) return subject_not_found(*subject);
  Json numbers = Json::array();
  for (const auto& [number, version] : versions)
    if (version.is_in(show)) numbers.push(number);
  return call.paged(std::move(numbers));
}

Outcome<Json> get_version_of(const Call& call, const std::string& subject) {
  HW_ASSIGN(const int number, call.version());
  const auto key = call.readable({subject, number});
  if (!key) return std::unexpected(key.error());
  const auto state = call.store.view();
  const auto entry = state->version(key->subject, key->version, call.show());
  if (!entry) return std::unexpected(entry.error());
  HW_TRY(call.reserve_result((*entry)->second.schema->bytes()));
  auto object = describe_version(*state, key->subject, **entry, call.format());
  if (object && call.qualifies_references()) qualify_references(*object, context_of(key->subject));
  if (object) HW_TRY(call.add_found_tags(*(*entry)->second.schema, *object));
  return object;
}

Outcome<Json> get_version(const Call& call) {
  return find_in_contexts(call, [&](const std::string& subject) { return get_version_of(call, subject); });
}

Outcome<Json> get_version_text(const Call& call) {
  const auto object = get_version(call);
  if (!object) return std::unexpected(object.error());
  return (*object)["schema"];
}

Outcome<Json> get_latest_with_metadata(const Call& call) {
  const auto subject = readable_subject(call);
  if (!subject) return std::unexpected(subject.error());
  const auto keys = call.request.query_all("key"), values = call.request.query_all("value");
  if (keys.size() != values.size()) return refuse(Code::bad_request, "Each 'key' parameter needs a 'value' parameter");
  const auto state = call.store.view();
  const Versions& versions = state->versions(*subject);
  if (latest_of(versions, call.show()) == nullptr) return subject_not_found(*subject);
  for (auto entry = versions.rbegin(); entry != versions.rend(); ++entry) {
    if (!entry->second.is_in(call.show()) || entry->second.schema->metadata.empty()) continue;
    const Json metadata = contract_document(entry->second.schema->metadata);
    const auto has = [&](const std::string& key, const std::string& value) {
      return metadata["properties"][key] == value;
    };
    if (!std::ranges::equal(keys, values, has)) continue;
    HW_TRY(call.reserve_result(entry->second.schema->bytes()));
    return describe_version(*state, *subject, *entry, call.format());
  }
  return schema_not_found();
}

Outcome<Json> list_referrers(const Call& call) {
  const auto key = version_of_readable_subject(call);
  if (!key) return std::unexpected(key.error());
  const auto state = call.store.view();
  const auto entry = state->version(key->subject, key->version, Show::all);
  if (!entry) return std::unexpected(entry.error());
  std::set<Id> ids;
  for (const VersionKey& referrer : state->referrers({key->subject, (*entry)->first}, call.show()))
    ids.insert(state->versions(referrer.subject).at(referrer.version).id);
  Json list = Json::array();
  for (const Id id : ids) list.push(id);
  return call.paged(std::move(list));
}

Outcome<Json> add_version(const Call& call) {
  const auto request = read_request(call, readable_subject(call));
  if (!request) return std::unexpected(request.error());
  if (const auto allowed = call.rights.to_register(request->subject); !allowed) return std::unexpected(allowed.error());
  if (request->is_changed_table) HW_TRY(call.rights.to_skip_check(request->subject));
  const Outcome<void> may_import = request->id ? call.rights.to_import() : Outcome<void>();
  return call.write([&](const State& state) -> Outcome<Change> {
    if (!may_import && state.is_importing(request->subject)) return std::unexpected(may_import.error());
    return register_schema(state, *request);
  });
}

Outcome<Json> add_tagged_version(const Call& call) {
  HW_ASSIGN(const VersionKey key, version_of_readable_subject(call));
  HW_TRY(call.rights.to_register(key.subject));
  HW_ASSIGN(const Json body, call.body());
  {
    const auto state = call.store.view();
    if (const auto base = state->version(key.subject, key.version, Show::live))
      HW_TRY(call.reserve_for_parsing((*base)->second.schema->text));
  }
  return call.write([&](const State& state) { return register_tagged(state, key, body); });
}

Outcome<Json> look_up_in(const Call& call, const std::string& subject) {
  const auto request = read_request(call, subject);
  if (!request) return std::unexpected(request.error());
  return look_up_schema(*call.store.view(), *request, call.show());
}

std::vector<VersionKey> version_keys(const State& state, const std::string& subject) {
  std::vector<VersionKey> keys;
  for (const auto& [number, version] : state.versions(subject)) keys.push_back({subject, number});
  return keys;
}

// Serializers also look up what their schema refers to. Such a user learns nothing about the other versions.
Outcome<Json> look_up_if_allowed(const Call& call, const std::string& subject) {
  const auto allowed = call.rights.to_read(subject);
  if (allowed) return look_up_in(call, subject);
  if (allowed.error().code != Code::forbidden) return std::unexpected(allowed.error());
  auto keys = version_keys(*call.store.view(), subject);
  const auto is_referenced = call.may_read_referrer(std::move(keys));
  if (!is_referenced) return std::unexpected(is_referenced.error());
  auto found = *is_referenced ? look_up_in(call, subject) : std::unexpected(allowed.error());
  if (!found) return std::unexpected(allowed.error());
  const auto key = call.readable({subject, static_cast<int>((*found)["version"].as_int().value_or(0))});
  if (!key) return std::unexpected(key.error());
  return found;
}

Outcome<Json> look_up(const Call& call) {
  return find_in_contexts(call, [&](const std::string& subject) { return look_up_if_allowed(call, subject); });
}

Outcome<Json> test_compatibility(const Call& call) {
  std::optional<int> against;
  if (!call.request.parameter("version").empty()) {
    const auto number = call.version();
    if (!number) return std::unexpected(number.error());
    against = *number;
  }
  const auto request = read_request(call, readable_subject(call));
  if (!request) return std::unexpected(request.error());
  const auto problems = test_schema(*call.store.view(), *request, against);
  if (!problems) return std::unexpected(problems.error());
  Json response = Json::object({{"is_compatible", problems->empty()}});
  if (!call.request.query_flag("verbose")) return response;
  Json& messages = response.add("messages", Json::array());
  for (const std::string& problem : *problems) messages.push(problem);
  return response;
}

Outcome<Json> remove_version(const Call& call) {
  const auto key = version_of_readable_subject(call);
  if (!key) return std::unexpected(key.error());
  if (const auto allowed = call.rights.to_delete(key->subject); !allowed) return std::unexpected(allowed.error());
  // A retry must not resolve "latest" again and delete a second version.
  VersionKey target = *key;
  return call.write([&](const State& state) {
    auto change = delete_version(state, target, deletion_of(call));
    if (change) target.version = static_cast<int>(change->response.as_int().value_or(target.version));
    return change;
  });
}

Outcome<Json> remove_subject(const Call& call) {
  const std::string subject = call.subject();
  if (const auto allowed = call.rights.to_delete(subject); !allowed) return std::unexpected(allowed.error());
  return call.write([&](const State& state) { return delete_subject(state, subject, deletion_of(call)); });
}

}  // namespace

std::vector<Operation> subject_operations() {
  const std::string schema = schema_members();
  // Confluent's Python client sends deleted_only, and `subject` for the prefix.
  const std::string listing = "deleted:bool deletedOnly:bool deleted_only:bool offset limit";
  // franz-go repeats the parameters of a registration or a listing in the reads that follow it.
  const http::Accepts of_version{
      "deleted:bool deletedOnly:bool format referenceFormat findTags:list "
      "normalize:bool force:bool verbose:bool subject offset limit"};
  const http::Accepts of_test{"normalize:bool verbose:bool", schema}, of_deletion{"permanent:bool"};
  return {
      {"GET", "/subjects", list_subjects, {"subjectPrefix subject " + listing}},
      {"POST", "/subjects/{subject}", look_up, {"normalize:bool format deleted:bool", schema}},
      {"DELETE", "/subjects/{subject}", remove_subject, of_deletion},
      {"GET", "/subjects/{subject}/metadata", get_latest_with_metadata, {"key:list value:list format deleted:bool"}},
      {"GET", "/subjects/{subject}/versions", list_versions, {listing}},
      {.method = "POST",
       .path = "/subjects/{subject}/versions",
       .handler = add_version,
       .accepts = {"normalize:bool format force:bool verbose:bool tableChanged:bool", schema},
       .is_changing_post = true},
      {.method = "POST",
       .path = "/subjects/{subject}/versions/{version}/tags",
       .handler = add_tagged_version,
       .accepts = {.members = tagging_members()},
       .is_changing_post = true},
      {"GET", "/subjects/{subject}/versions/{version}", get_version, of_version},
      {"DELETE", "/subjects/{subject}/versions/{version}", remove_version, of_deletion},
      {"GET", "/subjects/{subject}/versions/{version}/schema", get_version_text, of_version, Operation::Reply::text},
      {"GET", "/subjects/{subject}/versions/{version}/referencedby", list_referrers, {listing}},
      {"GET", "/subjects/{subject}/versions/{version}/referencedBy", list_referrers, {listing}},
      {"POST", "/compatibility/subjects/{subject}/versions", test_compatibility, of_test},
      {"POST", "/compatibility/subjects/{subject}/versions/{version}", test_compatibility, of_test},
  };
}

}  // namespace highwater::registry
