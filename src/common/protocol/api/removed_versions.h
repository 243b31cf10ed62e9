// The versions that Kafka 4.0 removed (KIP-896).
#pragma once

#include <cstdint>

#include "common/protocol/api/api_table.h"

namespace highwater::api {

constexpr bool is_removed_version(const Api& api, std::int16_t version) { return version >= 0 && version < api.lowest; }

}  // namespace highwater::api
