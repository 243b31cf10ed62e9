// Finds ACLs that do not do what their author expects.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "common/foundation/base/ids.h"
#include "common/machines/metadata/image.h"
#include "common/protocol/api/acl.h"

namespace highwater::access {

struct GroupUse {
  bool has_source = true;  // a directory or a token's claim gives users groups
  NodeId node_without_groups = no_node;
};

// Which ACLs for address ranges a cluster applies.
enum class RangeUse : std::uint8_t { none, denials, all };

// Why the ACL matches nobody or is not enforced, as a clause such as "it matches nobody, because ...". Empty if it
// acts.
std::string acl_warning(std::string_view principal, std::string_view host, api::AclPermission permission,
                        const GroupUse& groups, RangeUse ranges = RangeUse::all);

// A registered node other than `self` that ignores the ACLs of groups, or no_node. A controller stays registered
// after its removal, so it counts only if it is one of the `voters`, or if those are not known.
NodeId find_node_without_groups(const metadata::MetadataImage& image, std::span<const NodeId> voters, NodeId self);

}  // namespace highwater::access
