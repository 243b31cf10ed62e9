// /schemas: by id, by GUID, and the search.
#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "registry/operations/registration.h"
#include "registry/server/call.h"

namespace highwater::registry {
namespace {

constexpr std::size_t max_shortcut_bytes = 64 << 10;
constexpr std::size_t max_shortcut_uses = 16;
constexpr std::size_t max_search_bytes = 128 << 20;
constexpr std::size_t described_version_bytes = 4 * sizeof(Json::Member);  // without the schema

struct Found {
  std::string context;
  Id id = 0;
  SchemaPtr schema;
};

Found find_by_id(const Call& call, const State& state) {
  const Id id = whole_number<Id>(call.request.parameter("id")).value_or(-1);
  Found found{state.context_for(id, call.qualified(call.request.query("subject").value_or(""))), id};
  found.schema = state.schema(found.context, id);
  return found;
}

Outcome<std::vector<VersionKey>> readable_uses(const Call& call, const Found& found, Show show) {
  auto uses = call.store.view()->uses(found.context, found.id, show);
  std::vector<std::string> subjects;
  for (const VersionKey& use : uses) subjects.push_back(use.subject);
  const auto readable = call.rights.readable(std::move(subjects));
  if (!readable) return std::unexpected(readable.error());
  std::erase_if(uses, [&](const VersionKey& use) { return !std::ranges::binary_search(*readable, use.subject); });
  return uses;
}

// A user may read a schema through any subject that has it or refers to it.
Outcome<void> check_readable(const Call& call, const Found& found) {
  if (call.rights.are_unlimited()) return {};
  const auto uses = readable_uses(call, found, Show::all);
  if (!uses) return std::unexpected(uses.error());
  if (!uses->empty()) return {};
  auto all = call.store.view()->uses(found.context, found.id, Show::all);
  const auto is_referenced = call.may_read_referrer(std::move(all));
  if (!is_referenced) return std::unexpected(is_referenced.error());
  if (*is_referenced) return {};
  return refuse(Code::forbidden, "Reading a schema needs DESCRIBE on the topic of one of its subjects.");
}

Outcome<Found> readable_by_id(const Call& call) {
  Found found = find_by_id(call, *call.store.view());
  if (!found.schema)
    return refuse(Code::schema_not_found, fmt::format("Schema {} not found", call.request.parameter("id")));
  if (const auto allowed = check_readable(call, found); !allowed) return std::unexpected(allowed.error());
  return found;
}

Outcome<std::vector<Found>> readable_by_guid(const Call& call) {
  std::vector<Found> all, readable;
  if (const auto guid = parse_guid(call.request.parameter("guid"))) {
    const auto state = call.store.view();
    for (const auto& [context, id] : state->ids_of(*guid)) all.push_back({context, id, state->schema(context, id)});
  }
  Error error = schema_not_found().error();
  for (Found& found : all) {
    const auto allowed = check_readable(call, found);
    if (allowed) {
      readable.push_back(std::move(found));
    } else {
      error = allowed.error();
    }
  }
  if (readable.empty()) return std::unexpected(error);
  return readable;
}

// The versions with the id of which the response may name one: that of the parameter `subject`, then some others.
std::vector<VersionKey> uses_to_name(const Call& call, const State& state, const Found& found) {
  auto uses = state.uses(found.context, found.id, Show::all, max_shortcut_uses);
  std::ranges::sort(uses, {}, [&](const VersionKey& use) {
    return std::pair(state.versions(use.subject).at(use.version).is_deleted, use);
  });
  const std::string subject = qualify(call.request.query("subject").value_or(""), found.context);
  const NumberedVersion* asked = context_of(subject) == found.context ? state.use_in(subject, found.id) : nullptr;
  if (asked != nullptr) uses.insert(uses.begin(), {subject, asked->first});
  return uses;
}

Outcome<Json> describe(const Call& call, const State& state, const Found& found, const VersionKey* use = nullptr) {
  HW_TRY(call.reserve_result(found.schema->bytes()));
  Json object = Json::object();
  if (const auto entry = use ? state.version(use->subject, use->version, Show::all) : schema_not_found()) {
    const auto& [number, version] = **entry;
    object = Json::object({{"subject", use->subject}, {"version", number}, {"deleted", version.is_deleted}});
    if (version.timestamp > 0) object.add("ts", version.timestamp);
  }
  object.add("guid", guid_text(found.schema->guid));
  found.schema->write(object);
  if (call.qualifies_references()) qualify_references(object, found.context);
  if (call.request.query_flag("fetchMaxId")) object.add("maxId", state.max_id(found.context));
  HW_TRY(call.add_found_tags(*found.schema, object));
  if (call.format().empty()) return object;
  auto text = formatted_text(state, found.context, *found.schema, call.format());
  if (!text) return std::unexpected(text.error());
  object.set("schema", std::move(*text));
  return object;
}

Outcome<Json> get_by_id(const Call& call) {
  const auto found = readable_by_id(call);
  if (!found) return std::unexpected(found.error());
  auto uses = uses_to_name(call, *call.store.view(), *found);
  const auto use =
      std::ranges::find_if(uses, [&](const auto& one) { return call.rights.to_read(one.subject).has_value(); });
  if (use != uses.end()) return describe(call, *call.store.view(), *found, &*use);
  HW_ASSIGN(uses, readable_uses(call, *found, Show::all));
  return describe(call, *call.store.view(), *found, uses.empty() ? nullptr : &uses.front());
}

// An id never changes its meaning, so a hit needs no refresh.
Json get_by_id_at_once(const Call& call) {
  if (!call.format().empty() || call.request.query_flag("fetchMaxId") || call.request.query("findTags")) return {};
  const auto state = call.store.view();
  const Found found = find_by_id(call, *state);
  if (!found.schema || found.schema->bytes() > max_shortcut_bytes || found.schema->is_encrypted()) return {};
  for (const VersionKey& use : uses_to_name(call, *state, found))
    if (call.rights.are_unlimited() || call.rights.may_read_cached(use.subject))
      return describe(call, *state, found, &use).value_or(Json());
  return {};
}

Outcome<Json> get_text_by_id(const Call& call) {
  const auto object = get_by_id(call);
  if (!object) return std::unexpected(object.error());
  return (*object)["schema"];
}

Outcome<std::vector<VersionKey>> uses_of_id(const Call& call) {
  const auto found = readable_by_id(call);
  if (!found) return std::unexpected(found.error());
  return readable_uses(call, *found, call.show());
}

Outcome<Json> list_versions_of_id(const Call& call) {
  const auto uses = uses_of_id(call);
  if (!uses) return std::unexpected(uses.error());
  Json list = Json::array();
  for (const VersionKey& use : *uses) list.push(Json::object({{"subject", use.subject}, {"version", use.version}}));
  return call.paged(std::move(list));
}

Outcome<Json> list_subjects_of_id(const Call& call) {
  const auto uses = uses_of_id(call);
  if (!uses) return std::unexpected(uses.error());
  std::vector<std::string> subjects;
  for (const VersionKey& use : *uses)
    if (subjects.empty() || subjects.back() != use.subject) subjects.push_back(use.subject);
  return call.paged(subjects);
}

Outcome<Json> get_by_guid(const Call& call) {
  const auto all = readable_by_guid(call);
  if (!all) return std::unexpected(all.error());
  const Found& found = all->front();
  auto object = describe(call, *call.store.view(), found);
  // A GUID does not tell the client in which context to look for the references.
  if (object) qualify_references(*object, found.context);
  return object;
}

Outcome<Json> list_ids_of_guid(const Call& call) {
  const auto all = readable_by_guid(call);
  if (!all) return std::unexpected(all.error());
  Json list = Json::array();
  for (const Found& found : *all) list.push(Json::object({{"context", found.context}, {"id", found.id}}));
  return list;
}

bool has_rule_of_type(const Schema& schema, std::string_view type) {
  const Json rule_set = contract_document(schema.rule_set);
  for (const auto& list : rule_set.members())
    for (const Json& rule : list.value.items())
      if (rule["type"].text() == type) return true;
  return false;
}

ByName<Json> aliases_by_subject(const State& state) {
  ByName<Json> aliases;
  for (const auto& [scope, config] : state.configs())
    if (const std::string target = state.resolve_alias(scope); target != scope) aliases[target].push(scope);
  return aliases;
}

Outcome<Json> describe_page(const Call& call, std::span<const std::string> subjects, const Page& page) {
  const auto state = call.store.view();
  const auto aliases = call.request.query_flag("aliases") ? aliases_by_subject(*state) : ByName<Json>();
  const std::string_view rule_type = call.request.query("ruleType").value_or("");
  const bool is_latest_only = call.request.query_flag("latestOnly");
  const Show show = call.show();
  Json list = Json::array();
  std::size_t index = 0, bytes = 0;
  for (const std::string& subject : subjects) {
    const Versions& versions = state->versions(subject);
    const NumberedVersion* latest = latest_of(versions, show);
    for (const NumberedVersion& entry : versions) {
      if (!entry.second.is_in(show) || (is_latest_only && &entry != latest)) continue;
      if (!rule_type.empty() && !has_rule_of_type(*entry.second.schema, rule_type)) continue;
      if (!page.includes(index++)) continue;
      if ((bytes += entry.second.schema->bytes()) > max_search_bytes)
        return refuse(Code::too_large, "The response would exceed 128 MiB: use a smaller limit");
      HW_TRY(call.reserve_result(entry.second.schema->bytes() + described_version_bytes));
      Json& item = list.push(describe_version(*state, subject, entry, {}).value_or(Json()));
      if (const auto found = aliases.find(subject); found != aliases.end()) item.add("aliases", found->second);
    }
    if (list.size() == page.limit) break;
  }
  return list;
}

Outcome<Json> search(const Call& call) {
  auto page = call.page();
  if (!page) return std::unexpected(page.error());
  if (page->limit == SIZE_MAX) page->limit = call.options.default_search_limit;
  page->limit = std::min(page->limit, call.options.max_search_limit);
  auto names = call.store.view()->subjects_with_prefix(call.subject_prefix(), Show::all);
  const auto subjects = call.rights.readable(std::move(names));
  if (!subjects) return std::unexpected(subjects.error());
  return describe_page(call, *subjects, *page);
}

Outcome<Json> list_types(const Call& /*call*/) { return Json::array({"JSON", "PROTOBUF", "AVRO"}); }

}  // namespace

std::vector<Operation> schema_operations() {
  // Confluent's Python client sends reference_format.
  const http::Accepts by_id{"subject format referenceFormat reference_format findTags:list fetchMaxId:bool"};
  const std::string of_uses = "subject deleted:bool deletedOnly:bool offset limit";
  return {
      // The last three parameters select associations for the response, which has none here.
      {"GET",
       "/schemas",
       search,
       {"subjectPrefix aliases:bool deleted:bool deletedOnly:bool latestOnly:bool ruleType offset limit "
        "resourceType associationType:list lifecycle"}},
      {"GET", "/schemas/types", list_types},
      {.method = "GET",
       .path = "/schemas/ids/{id}",
       .handler = get_by_id,
       .accepts = by_id,
       .shortcut = get_by_id_at_once},
      {"GET", "/schemas/ids/{id}/schema", get_text_by_id, by_id, Operation::Reply::text},
      // franz-go calls this after a registration, with the same parameters.
      {"GET",
       "/schemas/ids/{id}/versions",
       list_versions_of_id,
       {of_uses + " normalize:bool force:bool verbose:bool format"}},
      {"GET", "/schemas/ids/{id}/subjects", list_subjects_of_id, {of_uses}},
      {"GET", "/schemas/guids/{guid}", get_by_guid, {"format findTags:list"}},
      {"GET", "/schemas/guids/{guid}/ids", list_ids_of_guid},
  };
}

}  // namespace highwater::registry
