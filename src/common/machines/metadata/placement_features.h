// Features in the registrations of Highwater's nodes that tell the controller what a node's file says about new topics
// (docs/dev/formats/wire.md). They are never finalized.
#pragma once

#include <string_view>

namespace highwater::metadata {

// Of a broker whose file sets the key. The highest level is the value.
inline constexpr std::string_view replication_factor_feature = "highwater.default.replication.factor";
inline constexpr std::string_view min_insync_feature = "highwater.min.insync.replicas";

// Of a controller that also has the broker role.
inline constexpr std::string_view broker_role_feature = "highwater.broker.role";

}  // namespace highwater::metadata
