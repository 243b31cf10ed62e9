// Quotas of users, clients and addresses (KIP-546), as kafka-configs shows and changes them.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cli/kafka/configs/entities.h"
#include "toolkit/queries/resource_configs.h"

namespace highwater::tools {

bool is_quota(std::string_view key);             // of users and clients
bool is_connection_quota(std::string_view key);  // of addresses

Outcome<void> describe_quotas(Session& session, const Entities& entities);
Outcome<void> alter_quotas(Session& session, const Entities& entities, const std::vector<ConfigChange>& changes);

}  // namespace highwater::tools
