// Highwater's own question in the principals of DescribeCluster (docs/dev/formats/wire.md).
#pragma once

#include <string_view>

namespace highwater::api {

// "ParentsOf:payments" asks for the groups that every member of Group:payments is in, including that group.
inline constexpr std::string_view group_parents_prefix = "ParentsOf:";

}  // namespace highwater::api
