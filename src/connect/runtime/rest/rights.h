// What a user may do with a connector (docs/connect/connect.md). An operator has ALTER on the cluster and may do
// everything. Other users manage restricted connectors, by the ACLs on the group connect-NAME. Calls may block.
#pragma once

#include <cstdint>
#include <string>

#include "connect/runtime/cluster/config_writer.h"
#include "service/host/user.h"

namespace highwater::connect {

enum class Use : std::uint8_t { read, change };

services::Permission cluster_permission(Use use);
bool is_restricted(const ConnectorState& state);

// A failure is a 403 or a 503.
ApiResult<> require(const services::User& user, const services::Permission& permission);
ApiResult<bool> has_cluster_right(const services::User& user, Use use);
// By the name alone, for a user without the cluster's right.
ApiResult<> require_name(const services::User& user, Use use, const std::string& name);
// The same for a connector that may exist; `state` is null if it does not.
ApiResult<> require_connector(const services::User& user, Use use, const std::string& name,
                              const ConnectorState* state);
// Before a configuration from the user is parsed: checks the name and adds restricted_key.
ApiResult<> restrict_unless_operator(const services::User& user, const std::string& name, Properties& config);
// Whether the user may change the connector, and so knows its secrets.
bool may_change(const services::User& user, const std::string& name, const ConnectorState& state);
ApiResult<Connectors> visible_connectors(const services::User& user, Connectors all);

}  // namespace highwater::connect
