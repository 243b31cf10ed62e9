#include "connect/runtime/rest/rights.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"
#include "service/host/cluster_user.h"

namespace highwater::connect {
namespace {

using api::AclOperation;
using api::AclResource;

// Not READ and DESCRIBE, which many clusters grant on all groups to every consumer.
AclOperation name_operation(Use use) {
  return use == Use::read ? AclOperation::describe_configs : AclOperation::alter_configs;
}

std::string group_of(const std::string& name) { return "connect-" + name; }

// No connector has the empty name. A right that covers it too was not granted for some connectors: it is on every
// group, or comes from allow.everyone.if.no.acl.found.
ApiResult<bool> has_blanket_right(const services::User& user, Use use) {
  return or_status(503, user.may({name_operation(use), AclResource::group, group_of("")}));
}

}  // namespace

services::Permission cluster_permission(Use use) {
  return {use == Use::read ? AclOperation::describe : AclOperation::alter, AclResource::cluster, {}};
}

bool is_restricted(const ConnectorState& state) { return state.config.contains(restricted_key); }

ApiResult<> require(const services::User& user, const services::Permission& permission) {
  HW_ASSIGN(const auto allowed, or_status(503, user.may(permission)));
  if (!allowed) return api_error(403, services::denial_message(user, permission));
  return {};
}

ApiResult<bool> has_cluster_right(const services::User& user, Use use) {
  return or_status(503, user.may(cluster_permission(use)));
}

ApiResult<> require_name(const services::User& user, Use use, const std::string& name) {
  HW_ASSIGN(const bool is_blanket, has_blanket_right(user, use));
  if (is_blanket) return require(user, cluster_permission(use));
  ApiResult<> allowed = require(user, {name_operation(use), AclResource::group, group_of(name)});
  if (!allowed && allowed.error().status == 403)
    allowed.error().text += fmt::format(" {} on the cluster also allows it.", use == Use::read ? "DESCRIBE" : "ALTER");
  return allowed;
}

ApiResult<> require_connector(const services::User& user, Use use, const std::string& name,
                              const ConnectorState* state) {
  HW_TRY(require_name(user, use, name));
  if (state == nullptr || is_restricted(*state)) return {};
  return api_error(403, fmt::format("Connector {} runs with the worker's permissions, so {}", name,
                                    services::denial_message(user, cluster_permission(use))));
}

ApiResult<> restrict_unless_operator(const services::User& user, const std::string& name, Properties& config) {
  HW_ASSIGN(const bool is_operator, has_cluster_right(user, Use::change));
  if (is_operator) return {};
  HW_TRY(require_name(user, Use::change, name));
  config[std::string(restricted_key)] = "true";
  return {};
}

bool may_change(const services::User& user, const std::string& name, const ConnectorState& state) {
  return has_cluster_right(user, Use::change).value_or(false) ||
         (is_restricted(state) && require_name(user, Use::change, name));
}

ApiResult<Connectors> visible_connectors(const services::User& user, Connectors all) {
  HW_ASSIGN(const bool sees_all, has_cluster_right(user, Use::read));
  if (sees_all) return all;
  HW_ASSIGN(const bool is_blanket, has_blanket_right(user, Use::read));
  if (is_blanket) return Connectors{};
  std::erase_if(all, [](const auto& entry) { return !is_restricted(*entry.second); });
  const auto groups = map_items(all, [&](const auto& entry) { return group_of(entry.first); });
  HW_ASSIGN(const auto allowed, or_status(503, user.may_each(name_operation(Use::read), AclResource::group, groups)));
  Connectors visible;
  for (std::size_t index = 0; const auto& entry : all)
    if (allowed[index++]) visible.insert(entry);
  return visible;
}

}  // namespace highwater::connect
