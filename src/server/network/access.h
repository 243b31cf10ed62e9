// Who may do what. Everything is allowed until an authorizer is built; most handlers ask here already and hide what is
// denied as Kafka does (AuthHelper, KafkaApis). Those that create, grow and delete topics (19, 20, 37) do not ask yet.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/api/acl.h"

namespace highwater::server {

struct Principal {
  std::string type = "User";
  std::string name = "ANONYMOUS";
  bool token_authenticated = false;  // logged in with a delegation token
};

using Operation = api::AclOperation;
using Resource = api::AclResource;

inline constexpr std::string_view cluster_resource = "kafka-cluster";

class Access {
 public:
  bool allows(const Principal& principal, Operation operation, Resource resource, std::string_view name) const {
    static_cast<void>(principal);
    static_cast<void>(operation);
    static_cast<void>(resource);
    static_cast<void>(name);
    return true;
  }
  // The operations a principal may do on a resource, one bit each, as Metadata and DescribeCluster report them
  // (AclEntry.supportedOperations).
  std::int32_t operations(const Principal& principal, Resource resource, std::string_view name) const;
};

}  // namespace highwater::server
