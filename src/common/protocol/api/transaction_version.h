// What a level of the feature transaction.version means (KIP-890).
#pragma once

#include <cstdint>

namespace highwater::api {

// Records of the coordinator have room for what came later.
constexpr bool transaction_records_are_flexible(std::int16_t version) { return version >= 1; }
// The end of every transaction raises the producer's epoch.
constexpr bool transactions_raise_epochs(std::int16_t version) { return version >= 2; }

}  // namespace highwater::api
