// KIP-599: newer clients retry THROTTLING_QUOTA_EXCEEDED; older ones are served and then muted.
#pragma once

#include <cstdint>

namespace highwater::api {

constexpr bool create_topics_knows_quota_error(std::int16_t version) { return version >= 6; }
constexpr bool delete_topics_knows_quota_error(std::int16_t version) { return version >= 5; }
constexpr bool create_partitions_knows_quota_error(std::int16_t version) { return version >= 3; }

}  // namespace highwater::api
