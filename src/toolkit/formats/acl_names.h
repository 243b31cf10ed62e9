// What Kafka calls the parts of an ACL whose numbers stand on the wire and in the metadata log. Kafka: ResourceType,
// PatternType, AclOperation, AclPermissionType.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/protocol/api/acl.h"

namespace highwater::tools {

// "TRANSACTIONAL_ID"; a number that Kafka 4.3 does not know is "UNKNOWN".
std::string_view acl_resource_name(std::int8_t resource);
std::string_view acl_pattern_name(std::int8_t pattern);
std::string_view acl_operation_name(std::int8_t operation);
std::string_view acl_permission_name(std::int8_t permission);

using api::AclOperation;
using api::AclPattern;
using api::AclPermission;
using api::AclResource;

// Of a name in any case; nothing when it is none.
std::optional<AclPattern> find_acl_pattern(std::string_view name);
// Of a name like "DescribeConfigs" in any case; `unknown` when it is none. Kafka: SecurityUtils.operation.
AclOperation find_acl_operation(std::string_view name);

}  // namespace highwater::tools
