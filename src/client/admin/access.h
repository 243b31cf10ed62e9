// Admin calls about users, their groups and the authorizer's settings. They use Highwater's own fields of
// DescribeCluster, and return nothing if the broker does not know those.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/client.h"
#include "common/protocol/api/access.h"

namespace highwater::client::admin {

struct LoginFacts {
  std::string principal;
  api::LoginSource source = api::LoginSource::other;
  bool follows_directory = false;   // the groups are those that describe_access() reports
  std::vector<std::string> groups;  // as "Group:name"
  bool groups_known = true;
};

struct AccessPolicy {
  bool has_authorizer = false;
  bool allow_if_no_acl = false;
  std::vector<std::string> super_users;
  bool groups_from_directory = false;
  bool groups_from_tokens = false;
  NodeId node_without_groups = no_node;  // while there is one, only the DENY of a group counts

  bool groups_grant() const { return node_without_groups == no_node; }
};

struct PrincipalFacts {
  api::DirectoryState state = api::DirectoryState::no_directory;
  std::vector<std::string> related;  // principals: a user's groups, or a group's users; nested groups included
  bool is_complete = false;          // of a user: the groups are known
  bool has_scram_credential = false;
};

struct AccessFacts {
  AccessPolicy policy;
  std::map<std::string, PrincipalFacts> principals;
};

// The client's own login. Needs no right.
io::Task<Result<std::optional<LoginFacts>>> describe_login(Client client);

// `principals` are written "User:name" or "Group:name". Needs DESCRIBE on the cluster.
io::Task<Result<std::optional<AccessFacts>>> describe_access(Client client, std::vector<std::string> principals);

}  // namespace highwater::client::admin
