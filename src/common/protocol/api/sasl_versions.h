// What the version of a SASL request means.
#pragma once

#include <cstdint>

namespace highwater::api {

// KIP-152: the messages of the mechanism follow in SaslAuthenticate requests, not as bare frames.
constexpr bool sasl_handshake_wraps_messages(std::int16_t version) { return version >= 1; }

}  // namespace highwater::api
