// DescribeAcls (29), CreateAcls (30) and DeleteAcls (31). v2 flexible · v3 the USER resource (KIP-373). Kafka: AclApis.

#include <fmt/core.h>

#include "broker/server/handlers/controller_call.h"
#include "broker/server/handlers/handlers.h"
#include "broker/server/handlers/pace.h"
#include "broker/server/network/authorizer.h"
#include "broker/server/network/peer_text.h"
#include "broker/server/network/pipeline.h"
#include "common/machines/access/acl_filter.h"
#include "common/machines/access/acl_warnings.h"
#include "common/machines/configs/broker_settings.h"
#include "common/protocol/messages/create_acls_request.h"
#include "common/protocol/messages/create_acls_response.h"
#include "common/protocol/messages/delete_acls_request.h"
#include "common/protocol/messages/delete_acls_response.h"
#include "common/protocol/messages/describe_acls_request.h"
#include "common/protocol/messages/describe_acls_response.h"

namespace highwater::server {
namespace {

using namespace messages;

void add_acl(const metadata::AclImage& acl, DescribeAclsResponse& response) {
  auto& resources = response.resources;
  if (resources.empty() || resources.back().resource_type != acl.resource_type ||
      resources.back().pattern_type != acl.pattern_type || resources.back().resource_name.view() != acl.resource_name)
    resources.push_back({acl.resource_type, wire::Text::borrow(acl.resource_name), acl.pattern_type, {}});
  resources.back().acls.push_back(
      {wire::Text::borrow(acl.principal), wire::Text::borrow(acl.host), acl.operation, acl.permission_type});
}

io::Task<DescribeAclsResponse> describe_acls(const DescribeAclsRequest& request, RequestContext& context) {
  if (context.doors.authorizer == nullptr)
    co_return controller::refused<DescribeAclsResponse>(
        request, {api::ErrorCode::security_disabled, "No Authorizer is configured on the broker"});
  const access::AclFilter filter = access::filter_of(request);
  if (!filter.problem().empty())
    co_return controller::refused<DescribeAclsResponse>(
        request, {api::ErrorCode::invalid_request, std::string(filter.problem())});
  DescribeAclsResponse response;
  Pace pace(context);
  for (access::AclCandidates candidates(context.image->acl_index(), filter); const auto* entry = candidates.next();) {
    if (filter.matches(*entry->second)) add_acl(*entry->second, response);
    if (pace.ends_turn(1)) co_await pace.next_turn();
  }
  if (pace.turns_ended() > 0) context.answer_length = AnswerLength::long_list;
  co_return response;
}

// A DENY that one node ignores would protect nothing. AclMonitor warns about principals, but does not see hosts.
std::optional<controller::Refusal> review(const CreateAclsRequest& request, const Authorizer& authorizer) {
  const NodeId node = authorizer.node_without_groups();
  bool has_warned = false;
  for (const auto& acl : request.creations) {
    const api::AclPermission permission{acl.permission_type};
    if (node != no_node && permission == api::AclPermission::deny &&
        acl.principal.view().starts_with(access::group_prefix))
      return controller::Refusal{
          api::ErrorCode::policy_violation,
          fmt::format("Node {} ignores groups, so it would not enforce the DENY of a group. Deny "
                      "users instead, or upgrade or unregister that node.",
                      node)};
    // The controller refuses a range that would match nobody.
    if (has_warned || acl.host.view().contains('/')) continue;
    const std::string warning = access::acl_warning("User:", acl.host.view(), permission, {});
    if (warning.empty()) continue;
    authorizer.log().warn("New ACL for the host {}: {}", shown(acl.host.view()), warning);
    has_warned = true;
  }
  return std::nullopt;
}

// A node that is only a broker forwards even without an authorizer, so ACLs can be created before brokers enforce them.
template <class Request, class Response>
io::Task<Response> alter_acls(const Request& request, RequestContext& context) {
  if (context.doors.authorizer == nullptr && context.doors.settings->is_controller)
    co_return controller::refused<Response>(request,
                                            {api::ErrorCode::security_disabled, "No Authorizer is configured."});
  if constexpr (std::is_same_v<Request, CreateAclsRequest>) {
    const auto refusal =
        context.doors.authorizer == nullptr ? std::nullopt : review(request, *context.doors.authorizer);
    if (refusal) co_return controller::refused<Response>(request, *refusal);
  }
  context.answer_length = AnswerLength::long_list;  // a short filter may match thousands
  auto asked = ask_controller<Response>(request, context, controller_caller(context));
  auto response = co_await std::move(asked);
  co_return response;
}

template <class Request, class Response>
constexpr Handler altering() {
  return list_handler<Request, Response, alter_acls<Request, Response>, rule::cluster(Operation::alter)>(
      ListenerReach::both);
}

constexpr Handler handler_table[] = {
    list_handler<DescribeAclsRequest, DescribeAclsResponse, describe_acls, rule::cluster(Operation::describe)>(
        ListenerReach::both),
    altering<CreateAclsRequest, CreateAclsResponse>(),
    altering<DeleteAclsRequest, DeleteAclsResponse>(),
};

}  // namespace

std::span<const Handler> acl_handlers() { return handler_table; }

}  // namespace highwater::server
