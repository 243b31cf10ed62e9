#include "common/protocol/api/acl.h"

#include <array>

namespace highwater::api {

std::span<const AclOperation> supported_operations(AclResource resource) {
  using enum AclOperation;
  static constexpr std::array of_topics = {read,   write, create,           describe,
                                           remove, alter, describe_configs, alter_configs};
  static constexpr std::array of_groups = {read, describe, remove, describe_configs, alter_configs};
  static constexpr std::array of_clusters = {create,           cluster_action, describe_configs, alter_configs,
                                             idempotent_write, alter,          describe};
  static constexpr std::array of_transactional_ids = {describe, write, two_phase_commit};
  static constexpr std::array of_tokens = {describe};
  static constexpr std::array of_users = {create_tokens, describe_tokens};

  switch (resource) {
    case AclResource::topic:
      return of_topics;
    case AclResource::group:
      return of_groups;
    case AclResource::cluster:
      return of_clusters;
    case AclResource::transactional_id:
      return of_transactional_ids;
    case AclResource::delegation_token:
      return of_tokens;
    case AclResource::user:
      return of_users;
    case AclResource::any:
      break;
  }
  return {};
}

}  // namespace highwater::api
