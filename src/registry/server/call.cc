#include "registry/server/call.h"

#include <fmt/core.h>

#include <set>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/server/json_body.h"

namespace highwater::registry {
namespace {

// A parsed schema, its canonical form and its record, per byte of its text. JSON schemas add their document.
constexpr std::size_t parsed_schema_factor = 16;
constexpr std::size_t result_copies = 4;

Outcome<void> reserve_for(const http::Request& request, std::size_t bytes) {
  const auto reserved = request.reserve(bytes);
  if (!reserved) return refuse(static_cast<Code>(reserved.error().status), reserved.error().message);
  return {};
}

}  // namespace

std::string Call::qualified(std::string_view name) const {
  return qualify(name, context_named(request.parameter("context")));
}

std::string Call::subject() const { return store.view()->resolve_alias(scope()); }

std::string Call::subject_prefix() const {
  const std::string_view all = request.parameter("context").empty() ? ":*:" : "";
  return qualified(request.query("subjectPrefix").value_or(request.query("subject").value_or(all)));
}

Outcome<int> Call::version() const {
  const std::string& text = request.parameter("version");
  const int number = http::equals_ignoring_case(text, "latest") ? -1 : whole_number<int>(text).value_or(0);
  if (number > 0 || number == serde::latest_version) return number;
  return refuse(Code::invalid_version,
                fmt::format("The specified version '{}' is not a valid version id. Allowed values "
                            "are between [1, 2^31-1] and the string \"latest\"",
                            text));
}

Show Call::show() const {
  if (request.query_flag("deletedOnly") || request.query_flag("deleted_only")) return Show::deleted;
  return request.query_flag("deleted") ? Show::all : Show::live;
}

Outcome<Json> Call::body() const {
  auto json = http::parse_json_body(request);
  if (!json && json.error().status != 400) return refuse(static_cast<Code>(json.error().status), json.error().message);
  if (!json) return refuse(Code::bad_request, "The request body is not JSON: " + json.error().message);
  if (!json->is_object()) return refuse(Code::bad_request, "The request body must be a JSON object");
  HW_TRY(reserve_for_parsing((*json)["schema"].text()));
  return std::move(*json);
}

Outcome<void> Call::reserve_for_parsing(std::string_view schema) const {
  if (schema.size() > serde::max_schema_bytes) return {};  // refused unparsed
  return reserve_for(request, http::json_memory_bytes(schema) + parsed_schema_factor * schema.size());
}

Outcome<void> Call::reserve_result(std::size_t bytes) const { return reserve_for(request, result_copies * bytes); }

Outcome<bool> Call::may_read_referrer(std::vector<VersionKey> versions) const {
  std::set<std::string> subjects;
  {
    std::set<VersionKey> seen;
    const auto state = store.view();
    for (std::size_t i = 0; i < versions.size(); ++i) {
      for (VersionKey& referrer : state->referrers(versions[i], Show::all)) {
        if (!seen.insert(referrer).second) continue;
        subjects.insert(referrer.subject);
        versions.push_back(std::move(referrer));
      }
    }
  }
  const auto found = rights.readable({subjects.begin(), subjects.end()});
  if (!found) return std::unexpected(found.error());
  return !found->empty();
}

Outcome<VersionKey> Call::readable(VersionKey key) const {
  const auto allowed = rights.to_read(key.subject);
  if (allowed) return key;
  if (allowed.error().code != Code::forbidden) return std::unexpected(allowed.error());
  if (key.version == serde::latest_version) {
    const auto state = store.view();
    if (const NumberedVersion* latest = latest_of(state->versions(key.subject), Show::live))
      key.version = latest->first;
  }
  const auto is_referenced = may_read_referrer({key});
  if (is_referenced.value_or(false)) return key;
  return std::unexpected(is_referenced ? allowed.error() : is_referenced.error());
}

Outcome<void> Call::authorize_references(SchemaRequest& schema_request) const {
  auto& references = schema_request.schema.references;
  if (references.size() > max_references)
    return refuse(Code::too_large, fmt::format("A schema may have at most {} references", max_references));
  for (auto& reference : references) {
    HW_ASSIGN(const VersionKey target,
              readable({qualify(reference.subject, context_of(schema_request.subject)), reference.version}));
    reference.version = target.version;
  }
  return {};
}

Outcome<void> Call::add_found_tags(const Schema& schema, Json& object) const {
  const auto wanted = request.query_all("findTags");
  if (wanted.empty()) return {};
  HW_TRY(reserve_for_parsing(schema.text));
  HW_ASSIGN(Json found, find_tags(schema, wanted));
  if (found.size() > 0) object.add("schemaTags", std::move(found));
  return {};
}

Outcome<Page> Call::page() const {
  const auto offset = whole_number<std::size_t>(request.query("offset").value_or("0"));
  const auto limit = whole_number<std::int64_t>(request.query("limit").value_or("-1"));
  if (!offset || !limit) return refuse(Code::bad_request, "offset and limit must be whole numbers");
  return Page{*offset, *limit > 0 ? static_cast<std::size_t>(*limit) : SIZE_MAX};
}

Outcome<Json> Call::paged(Json all) const {
  const auto wanted = page();
  if (!wanted) return std::unexpected(wanted.error());
  Json items = Json::array();
  for (std::size_t i = wanted->offset; i < all.size() && wanted->includes(i); ++i)
    items.push(std::move(all.items()[i]));
  return items;
}

Outcome<Json> Call::paged(std::span<const std::string> all) const {
  std::size_t bytes = 0;
  for (const std::string& item : all) bytes += sizeof(Json) + item.size();
  HW_TRY(reserve_result(bytes));
  Json items = Json::array();
  for (const std::string& item : all) items.push(item);
  return paged(std::move(items));
}

void qualify_references(Json& schema, std::string_view context) {
  if (Json* references = schema.find("references"))
    for (Json& reference : references->items()) reference.set("subject", qualify(reference["subject"].text(), context));
}

}  // namespace highwater::registry
