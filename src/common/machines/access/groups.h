// The groups of a user, as principals of ACLs. Immutable.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/uuid.h"

namespace highwater::access {

inline constexpr std::string_view group_prefix = "Group:";
inline constexpr std::string_view any_group = "Group:*";  // matches whoever is in a group

class Groups;
using GroupsHandle = std::shared_ptr<const Groups>;

class Groups {
 public:
  static constexpr std::size_t count_max = 1024;
  static constexpr std::size_t principal_bytes_max = 4096;

  // `principals` are written "Group:name". Without them the groups are unknown, and so they are beyond the limits: a
  // part of them could lack a DENY.
  explicit Groups(std::optional<std::vector<std::string>> principals);
  // From names without the prefix.
  static GroupsHandle named(std::vector<std::string> names);
  static GroupsHandle unknown();

  // The DENY of any group applies to unknown groups, and no ALLOW does.
  bool are_known() const { return known_; }
  // Sorted and distinct; empty if unknown.
  const std::vector<std::string>& principals() const { return principals_; }
  // A cryptographic hash of the above.
  const Uuid& digest() const { return digest_; }

 private:
  std::vector<std::string> principals_;
  bool known_;
  Uuid digest_;
};

}  // namespace highwater::access
