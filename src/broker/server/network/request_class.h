// Sorts requests by what they wait for. Each class has memory of its own (RequestMemory), so a request never waits for
// memory that is held by requests which in turn wait for it.
#pragma once

#include <cstddef>
#include <cstdint>

namespace highwater::server {

struct Peer;
struct RequestHeader;

enum class RequestClass : std::uint8_t {
  replication,   // followers' fetches and the quorum; they wait for no other request
  login,         // a new connection of a follower needs one too
  coordination,  // transaction verification, markers and share state; they wait for replication
  small_write,   // writes and commits; they wait for replication and coordination
  large_write,
  other,  // may wait for other clients, as a long poll or JoinGroup does
};
inline constexpr std::size_t request_classes = static_cast<std::size_t>(RequestClass::other) + 1;

// Needs only the header, so it works before the rest of a request is read. The class grants no right.
RequestClass classify(const RequestHeader& header, std::size_t frame_bytes, const Peer& peer);

}  // namespace highwater::server
