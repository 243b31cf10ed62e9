// What the numbers of ACLs mean, on the wire and in the metadata log. Kafka: ResourceType, PatternType, AclOperation,
// AclPermissionType.
#pragma once

#include <cstdint>
#include <span>

namespace highwater::api {

enum class AclResource : std::int8_t {
  any = 1,
  topic = 2,
  group = 3,
  cluster = 4,
  transactional_id = 5,
  delegation_token = 6,
  user = 7
};
enum class AclPattern : std::int8_t { any = 1, match = 2, literal = 3, prefixed = 4 };
enum class AclOperation : std::int8_t {
  unknown = 0,
  any = 1,
  all = 2,
  read = 3,
  write = 4,
  create = 5,
  remove = 6,  // DELETE
  alter = 7,
  describe = 8,
  cluster_action = 9,
  describe_configs = 10,
  alter_configs = 11,
  idempotent_write = 12,
  create_tokens = 13,
  describe_tokens = 14,
  two_phase_commit = 15
};
enum class AclPermission : std::int8_t { any = 1, deny = 2, allow = 3 };

// What can be done to a resource, without `all`. Kafka: AclEntry.supportedOperations.
std::span<const AclOperation> supported_operations(AclResource resource);

}  // namespace highwater::api
