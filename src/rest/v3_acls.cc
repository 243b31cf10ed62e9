// API v3: the cluster's ACLs. Filters have the meaning of Kafka's AclBindingFilter.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "client/internal/admin.h"
#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "common/protocol/api/acl.h"
#include "common/protocol/api/acl_names.h"
#include "rest/v3_resources.h"
#include "service/host/cluster_user.h"

namespace highwater::rest {
namespace {

namespace acl_names = api::acl_names;
using kafka::Acl;
using AclNames = std::span<const std::string_view>;

constexpr const char* lending_key = "highwater.rest.acls.as.service";
constexpr const char* acl_fields = "resource_type resource_name pattern_type principal host operation permission";
constexpr std::size_t max_batch_acls = 10'000;
constexpr std::int8_t any_code = 1;  // in each of the four enumerations

// An ACL or a filter, with Kafka's numbers. In a filter, an empty text matches all.
struct AclFields {
  std::int8_t resource = any_code;
  std::string name;
  std::int8_t pattern = any_code;
  std::string principal;
  std::string host;
  std::int8_t operation = any_code;
  std::int8_t permission = any_code;

  static AclFields of(const Acl& acl) {
    return {static_cast<std::int8_t>(acl.resource),
            acl.name,
            static_cast<std::int8_t>(acl.pattern),
            acl.principal,
            acl.host,
            static_cast<std::int8_t>(acl.operation),
            static_cast<std::int8_t>(acl.permission)};
  }

  Acl to_acl() const {
    return {static_cast<Acl::Resource>(resource),
            name,
            static_cast<Acl::Pattern>(pattern),
            principal,
            host,
            static_cast<Acl::Operation>(operation),
            static_cast<Acl::Permission>(permission)};
  }

  Json to_json() const {
    return Json::object({{"resource_type", acl_names::name_of(acl_names::resources, resource)},
                         {"resource_name", name},
                         {"pattern_type", acl_names::name_of(acl_names::patterns, pattern)},
                         {"principal", principal},
                         {"host", host},
                         {"operation", acl_names::name_of(acl_names::operations, operation)},
                         {"permission", acl_names::name_of(acl_names::permissions, permission)}});
  }

  auto operator<=>(const AclFields&) const = default;
};

enum class AclUse : std::uint8_t { search, deletion, creation };

std::int8_t read_acl_code(Fields& fields, std::string_view name, AclNames names, AclUse use) {
  if (use != AclUse::search) fields.require({name});
  const std::string word = fields.text(name).value_or("ANY");
  std::vector<std::string_view> allowed;
  for (std::size_t code = any_code; code < names.size(); ++code) {
    if (use == AclUse::creation && (code == any_code || names[code] == "MATCH")) continue;
    if (http::equals_ignoring_case(word, names[code])) return static_cast<std::int8_t>(code);
    allowed.push_back(names[code]);
  }
  fields.reject(name, fmt::format("must be one of {}", fmt::join(allowed, ", ")));
  return any_code;
}

Outcome<AclFields> read_acl_fields(const Json& json, AclUse use) {
  Fields fields(json, Code::bad_request);
  const auto text = [&](std::string_view name) {
    std::string value = fields.text(name).value_or("");
    if (use == AclUse::creation && value.empty()) fields.reject(name, "is missing");
    return value;
  };
  AclFields acl{read_acl_code(fields, "resource_type", acl_names::resources, use),
                text("resource_name"),
                read_acl_code(fields, "pattern_type", acl_names::patterns, use),
                text("principal"),
                text("host"),
                read_acl_code(fields, "operation", acl_names::operations, use),
                read_acl_code(fields, "permission", acl_names::permissions, use)};
  if (fields.error()) return refuse(*fields.error());
  return acl;
}

// An empty parameter is refused, because an unset variable would widen a deletion.
Outcome<AclFields> read_acl_filter(const http::Request& request, AclUse use) {
  Json query = Json::object();
  for (const auto& [name, value] : request.query_parameters) {
    if (value.empty() && use == AclUse::deletion)
      return refuse(Code::bad_request, fmt::format("'{}' is empty; leave it out to match every value", name));
    query.set(name, value);
  }
  return read_acl_fields(query, use);
}

bool matches_resource(const AclFields& filter, const Acl& acl) {
  if (filter.pattern == static_cast<std::int8_t>(api::AclPattern::match)) {
    if (filter.name.empty()) return true;
    if (acl.pattern == Acl::Pattern::prefixed) return filter.name.starts_with(acl.name);
    return acl.name == filter.name || acl.name == "*";
  }
  return (filter.pattern == any_code || filter.pattern == static_cast<std::int8_t>(acl.pattern)) &&
         (filter.name.empty() || filter.name == acl.name);
}

bool matches_filter(const AclFields& filter, const Acl& acl) {
  const auto same_code = [](std::int8_t wanted, auto code) {
    return wanted == any_code || wanted == static_cast<std::int8_t>(code);
  };
  const auto same_text = [](const std::string& wanted, const std::string& text) {
    return wanted.empty() || wanted == text;
  };
  return same_code(filter.resource, acl.resource) && matches_resource(filter, acl) &&
         same_text(filter.principal, acl.principal) && same_text(filter.host, acl.host) &&
         same_code(filter.operation, acl.operation) && same_code(filter.permission, acl.permission);
}

Outcome<std::vector<Acl>> find_matching_acls(const AdminRequest& request, const AclFields& filter) {
  HW_ASSIGN(std::vector<Acl> acls, checked(request.admin().list_acls()));
  std::erase_if(acls, [&](const Acl& acl) { return !matches_filter(filter, acl); });
  std::ranges::sort(acls, {}, AclFields::of);
  return acls;
}

// An ACL has no id: its path is the search that finds it.
std::string acl_path(const AclFields& acl) {
  std::string path = "/acls";
  const Json fields = acl.to_json();
  for (const auto& [name, value] : fields.members())
    path += fmt::format("{}{}={}", path.contains('?') ? '&' : '?', name, http::escape(value.text()));
  return path;
}

Json acl_resources(const AdminRequest& request, const std::vector<Acl>& acls) {
  Json resources = Json::array();
  for (const Acl& acl : acls) {
    const AclFields fields = AclFields::of(acl);
    Json& resource =
        resources.push(Json::object({{"kind", "KafkaAcl"},
                                     {"metadata", Json::object({{"self", request.cluster_url + acl_path(fields)}})},
                                     {"cluster_id", request.cluster_id}}));
    const Json members = fields.to_json();
    for (const auto& [name, value] : members.members()) resource.add(name, value);
  }
  return resources;
}

Outcome<Json> search_acls(const AdminRequest& request) {
  HW_ASSIGN(const AclFields filter, read_acl_filter(request.http, AclUse::search));
  HW_ASSIGN(const std::vector<Acl> acls, find_matching_acls(request, filter));
  return v3_list(request, "KafkaAcl", acl_path(filter), acl_resources(request, acls));
}

Outcome<Json> delete_acls(const AdminRequest& request) {
  HW_ASSIGN(const AclFields filter, read_acl_filter(request.http, AclUse::deletion));
  // The cluster is not asked to delete anything if nothing matches, so it cannot refuse that.
  const services::UserPtr user = services::user_of(request.http);
  const services::Permission permission{api::AclOperation::alter, api::AclResource::cluster, "kafka-cluster"};
  const Result<bool> allowed = user->may(permission);
  if (!allowed) return refuse(Code::unavailable, allowed.error().text);
  if (!*allowed) return refuse(Code::unauthorized, services::denial_message(*user, permission));
  HW_ASSIGN(const std::vector<Acl> acls, find_matching_acls(request, filter));
  for (std::size_t first = 0; first < acls.size(); first += max_batch_acls) {
    const auto batch = std::span(acls).subspan(first, std::min(max_batch_acls, acls.size() - first));
    if (const auto deleted = kafka::delete_acl_batch(request.admin(), batch); !deleted) return refuse(deleted.error());
  }
  return Json::object({{"data", acl_resources(request, acls)}});
}

// Returns the URL of the ACL.
Outcome<Json> create_acl(const AdminRequest& request) {
  HW_ASSIGN(const Json body, parse_body(request.http));
  HW_ASSIGN(const AclFields acl, read_acl_fields(body, AclUse::creation));
  if (const auto created = request.admin().create_acls({acl.to_acl()}); !created) return refuse(created.error());
  return Json(request.cluster_url + acl_path(acl));
}

Outcome<Json> create_acl_batch(const AdminRequest& request) {
  HW_ASSIGN(const Json body, parse_body(request.http));
  Fields fields(body, Code::bad_request);
  const std::span<const Json> items = fields.array("data");
  if (items.empty() || items.size() > max_batch_acls)
    fields.reject("data", fmt::format("must have 1 to {} ACLs", max_batch_acls));
  if (fields.error()) return refuse(*fields.error());
  std::vector<Acl> acls;
  for (const Json& item : items) {
    const Outcome<AclFields> acl = read_acl_fields(item, AclUse::creation);
    if (!acl) return refuse(acl.error().at(fmt::format("data[{}]", acls.size())));
    acls.push_back(acl->to_acl());
  }
  if (const auto created = kafka::create_acl_batch(request.admin(), acls); !created) return refuse(created.error());
  return Json();
}

}  // namespace

void add_v3_acl_routes(const Routes& routes) {
  // Who can change ACLs can take every right in the cluster, so the proxy does not lend its identity by default.
  const bool lends_identity = routes.context.settings().flag(lending_key).value_or(false);
  const auto call = [&routes, lends_identity](const http::Request& request, AdminHandler handler) -> Outcome<Json> {
    if (lends_identity || !services::user_of(request)->acts_as_service()) return call_v3(routes, request, handler);
    return refuse(Code::unauthorized,
                  fmt::format("Managing ACLs requires a login as a user of the cluster. To let callers use the proxy's "
                              "own permissions instead, set {}=true in the proxy's properties.",
                              lending_key));
  };
  const auto add = [&](std::string_view method, std::string_view path, AdminHandler handler, http::Accepts accepts) {
    routes.router.add(
        method, fmt::format("/v3/clusters/{{cluster}}{}", path),
        [call, handler](const http::Request& request) { return to_response(call(request, handler), plain_json); },
        {.accepts = std::move(accepts)});
  };
  add("GET", "/acls", search_acls, {acl_fields});
  add("DELETE", "/acls", delete_acls, {acl_fields});
  add("POST", "/acls:batch", create_acl_batch, {.members = fmt::format("data{{{}}}", acl_fields)});
  routes.router.add("POST", "/v3/clusters/{cluster}/acls",
                    [call](const http::Request& request) {
                      const Outcome<Json> url = call(request, create_acl);
                      if (!url) return error_response(url.error());
                      return http::Response{.status = 201, .headers = {{"Location", url->text()}}};
                    },
                    {.accepts = {.members = acl_fields}});
}

}  // namespace highwater::rest
