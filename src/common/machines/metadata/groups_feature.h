// A feature in the registration of brokers and controllers that apply the ACLs of groups. It is never finalized.
#pragma once

#include <string_view>

namespace highwater::metadata {

inline constexpr std::string_view groups_feature = "highwater.groups";

}  // namespace highwater::metadata
