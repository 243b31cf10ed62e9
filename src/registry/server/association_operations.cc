// /associations.
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "registry/operations/associations.h"
#include "registry/server/call.h"
#include "registry/server/request_members.h"

namespace highwater::registry {
namespace {

constexpr std::size_t max_batch_requests = 1000;
constexpr std::size_t max_items = 8;  // of one resource, which has only a key and a value

// A subject that belongs to the association's topic, whatever the topic's name ends with.
std::string topic_subject(const AssociationKey& key) { return key.resource_name + "-value"; }

// An association directs the serializers of a topic, and keeps its subject from being deleted.
Outcome<void> check_may_change(const Call& call, const AssociationKey& key) {
  HW_TRY(call.rights.to_configure(topic_subject(key)));
  return call.rights.to_configure(key.subject);
}

Outcome<std::vector<Association>> readable_associations(const Call& call, const AssociationFilter& filter) {
  if (!filter.lifecycle.empty() && filter.lifecycle != "STRONG" && filter.lifecycle != "WEAK")
    return invalid_association("lifecycle must be STRONG or WEAK");
  auto found = find_associations(*call.store.view(), filter);
  std::vector<std::string> subjects;
  std::size_t bytes = 0;
  for (const Association& one : found) {
    subjects.insert(subjects.end(), {topic_subject(one.key), one.key.subject});
    bytes += one.bytes();
  }
  HW_TRY(call.reserve_result(bytes));
  std::ranges::sort(subjects);
  HW_ASSIGN(const auto readable, call.rights.readable(std::move(subjects)));
  std::erase_if(found, [&](const Association& one) {
    return !std::ranges::binary_search(readable, topic_subject(one.key)) &&
           !std::ranges::binary_search(readable, one.key.subject);
  });
  return found;
}

// The route has some of these parameters.
AssociationFilter filter_of(const Call& call) {
  const http::Request& request = call.request;
  return {.resource_name = request.parameter("name") == "-" ? "" : request.parameter("name"),
          .resource_namespace = request.parameter("namespace"),
          .resource_id = request.parameter("resource"),
          .resource_type = std::string(request.query("resourceType").value_or("")),
          .subject = request.parameter("subject").empty() ? "" : call.subject(),
          .types = request.query_all("associationType"),
          .lifecycle = std::string(request.query("lifecycle").value_or(""))};
}

Json describe_resource(const Json& resource, Json associations) {
  Json object = Json::object();
  for (const char* key : {"resourceName", "resourceNamespace", "resourceId"})
    if (resource[key].is_string()) object.add(key, resource[key]);
  object.add("resourceType", "topic");
  object.add("associations", std::move(associations));
  return object;
}

Outcome<AssociationRequest> read_item(const Call& call, const Json& resource, const Json& item, IfExists if_exists) {
  const std::string context = context_named(call.request.query("context").value_or(call.request.parameter("context")));
  auto request = AssociationRequest::read(*call.store.view(), resource, item, context);
  if (!request) return request;
  request->if_exists = if_exists;
  HW_TRY(check_may_change(call, request->key));
  if (!request->schema) return request;
  HW_TRY(call.reserve_for_parsing(request->schema->schema.text));
  HW_TRY(call.rights.to_register(request->key.subject));
  HW_TRY(call.authorize_references(*request->schema));
  if (request->schema->id) HW_TRY(call.rights.to_import());
  return request;
}

// Each schema needs an id, and so a write, of its own. They stay registered if a later step fails.
Outcome<Json> put(const Call& call, std::span<const AssociationRequest> requests) {
  HW_ASSIGN(const Change checked, put_associations(*call.store.view(), requests));
  if (call.request.query_flag("dryRun")) return checked.response;
  std::vector<Json> schemas(requests.size());
  for (std::size_t i = 0; i < requests.size(); ++i) {
    const std::optional<SchemaRequest>& schema = requests[i].schema;
    if (!schema) continue;
    HW_ASSIGN(schemas[i], call.write([&](const State& state) { return register_schema(state, *schema); }));
  }
  HW_ASSIGN(Json list, call.write([&](const State& state) { return put_associations(state, requests); }));
  for (std::size_t i = 0; i < requests.size(); ++i)
    if (!schemas[i].is_null()) list.items()[i].add("schema", std::move(schemas[i]));
  return list;
}

Outcome<Json> remove(const Call& call, const AssociationFilter& filter, Cascade cascade) {
  const auto found = find_associations(*call.store.view(), filter);
  if (found.empty())
    return refuse(Code::association_not_found, fmt::format("Association for '{}' not found.", filter.resource_id));
  for (const Association& association : found) {
    HW_TRY(check_may_change(call, association.key));
    if (cascade == Cascade::yes && association.is_strong) HW_TRY(call.rights.to_delete(association.key.subject));
  }
  return call.write([&](const State& state) {
    // The rights were checked for these only.
    auto remaining = find_associations(state, filter);
    std::erase_if(remaining, [&](const Association& one) { return std::ranges::count(found, one) == 0; });
    auto change = delete_associations(state, remaining, cascade);
    if (change && call.request.query_flag("dryRun")) change->records.clear();
    return change;
  });
}

Outcome<std::span<const Json>> items_in(const Json& resource) {
  const auto items = resource["associations"].items();
  if (items.empty() || items.size() > max_items || !std::ranges::all_of(items, &Json::is_object))
    return invalid_association(fmt::format("'associations' must be a list of 1 to {} objects", max_items));
  return items;
}

Outcome<Json> list_associations(const Call& call) {
  HW_ASSIGN(const auto found, readable_associations(call, filter_of(call)));
  Json list = Json::array();
  for (const Association& association : found) list.push(association.describe());
  return call.paged(std::move(list));
}

// POST creates; PUT, which has the resource's id in its path, also updates.
Outcome<Json> put_resource(const Call& call) {
  HW_ASSIGN(Json resource, call.body());
  const std::string& id = call.request.parameter("resource");
  if (!id.empty() && !resource["resourceId"].is_null() && resource["resourceId"].text() != id)
    return invalid_association("the path and the body have different resource ids");
  if (!id.empty()) resource.set("resourceId", id);
  HW_ASSIGN(const auto items, items_in(resource));
  std::vector<AssociationRequest> requests;
  for (const Json& item : items) {
    HW_ASSIGN(auto request, read_item(call, resource, item, id.empty() ? IfExists::refuse : IfExists::update));
    requests.push_back(std::move(request));
  }
  HW_ASSIGN(Json list, put(call, requests));
  return describe_resource(resource, std::move(list));
}

Outcome<Json> remove_resource(const Call& call) {
  return remove(call, filter_of(call), call.request.query_flag("cascadeLifecycle") ? Cascade::yes : Cascade::no);
}

Outcome<Json> get_in_batch(const Call& call, const Json& query) {
  AssociationFilter filter{.resource_id = query["resourceId"].text(),
                           .resource_type = query["resourceType"].text(),
                           .lifecycle = query["lifecycle"].text()};
  if (filter.resource_id.empty()) {
    filter.resource_name = query["resourceName"].text();
    filter.resource_namespace = query["resourceNamespace"].text();
    if (filter.resource_name.empty()) return invalid_association("a request needs resourceId or resourceName");
  }
  for (const Json& type : query["associationTypes"].items()) filter.types.push_back(type.text());
  HW_ASSIGN(const auto found, readable_associations(call, filter));
  Json list = Json::array();
  for (const Association& association : found) {
    Json& item = list.push(summarize(association));
    const std::string& subject = association.key.subject;
    if (!call.request.query_flag("includeSchemas")) continue;
    HW_TRY(call.rights.to_read(subject));
    const auto state = call.store.view();
    HW_ASSIGN(const NumberedVersion* latest, state->version(subject, serde::latest_version, Show::live));
    HW_TRY(call.reserve_result(latest->second.schema->bytes()));
    item.add("schema", describe_version(*state, subject, *latest, {}).value_or(Json()));
  }
  return describe_resource(found.empty() ? query : found.front().describe(), std::move(list));
}

// The operations run in order, up to the first that fails.
Outcome<Json> mutate_in_batch(const Call& call, const Json& resource) {
  HW_ASSIGN(const auto items, items_in(resource));
  Json list = Json::array();
  for (const Json& item : items) {
    const Json& operation = item["opType"];
    if (operation == "DELETE") {
      const AssociationFilter filter{
          .resource_id = resource["resourceId"].text(),
          .resource_type = resource["resourceType"].text(),
          .types = {item["associationType"].is_null() ? "value" : item["associationType"].text()}};
      if (filter.resource_id.empty()) return invalid_association("resourceId is missing");
      HW_TRY(remove(call, filter, item["cascadeLifecycle"] == true ? Cascade::yes : Cascade::no));
      continue;
    }
    if (operation != "CREATE" && operation != "UPSERT")
      return invalid_association("opType must be CREATE, UPSERT or DELETE");
    HW_ASSIGN(const auto request,
              read_item(call, resource, item, operation == "CREATE" ? IfExists::refuse : IfExists::update));
    HW_ASSIGN(const Json done, put(call, std::span(&request, 1)));
    list.push(done.at(0));
  }
  return describe_resource(resource, std::move(list));
}

template <Outcome<Json> (*Handler)(const Call&, const Json&)>
Outcome<Json> run_batch(const Call& call) {
  HW_ASSIGN(const Json body, call.body());
  const auto requests = body["requests"].items();
  if (requests.empty()) return invalid_association("'requests' must be a non-empty list");
  if (requests.size() > max_batch_requests)
    return refuse(Code::batch_too_large, fmt::format("A batch may have at most {} requests", max_batch_requests));
  // The errors within a batch are not tried again on a current state, as those of other requests are.
  if (call.freshness == Freshness::unknown) HW_TRY(call.store.catch_up());
  Json response = Json::object();
  Json& results = response.add("results", Json::array());
  for (const Json& request : requests) {
    auto outcome = Handler(call, request);
    Json& result = results.push(Json::object());
    if (outcome) {
      result.add("result", std::move(*outcome));
    } else {
      result.add("error", Json::object({{"error_code", static_cast<int>(outcome.error().code)},
                                        {"message", outcome.error().message}}));
    }
  }
  return response;
}

}  // namespace

std::vector<Operation> association_operations() {
  const http::Accepts filter{"resourceType associationType:list lifecycle offset limit"};
  const http::Accepts change{"context dryRun:bool", resource_members()};
  return {
      {"GET", "/associations/subjects/{subject}", list_associations, filter},
      {"GET", "/associations/resources/{namespace}/{name}", list_associations, filter},
      {"GET", "/associations/resources/{resource}", list_associations, filter},
      {.method = "POST", .path = "/associations", .handler = put_resource, .accepts = change, .is_changing_post = true},
      {"PUT", "/associations/resources/{resource}", put_resource, change},
      {"DELETE",
       "/associations/resources/{resource}",
       remove_resource,
       {"resourceType associationType:list lifecycle cascadeLifecycle:bool dryRun:bool"}},
      {"POST",
       "/associations:batchGet",
       run_batch<get_in_batch>,
       {"includeSchemas:bool",
        "requests{resourceName resourceNamespace resourceId resourceType associationTypes lifecycle}"},
       Operation::Reply::multi_status},
      {.method = "POST",
       .path = "/associations:batchMutate",
       .handler = run_batch<mutate_in_batch>,
       .accepts = {change.parameters, "requests{" + resource_members("opType cascadeLifecycle") + " error}"},
       .reply = Operation::Reply::multi_status,
       .is_changing_post = true},
  };
}

}  // namespace highwater::registry
