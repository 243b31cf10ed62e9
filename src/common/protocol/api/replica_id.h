// Replica ids in requests that do not name a broker.
#pragma once

#include <cstdint>

namespace highwater::api {

// In OffsetForLeaderEpoch: our controller asks a replica that need not lead. Kafka's own ids end at -3.
inline constexpr std::int32_t recovery_replica_id = -1001;

}  // namespace highwater::api
