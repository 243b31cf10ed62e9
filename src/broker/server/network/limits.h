// What one connection and one core may hold. Bytes unless said otherwise.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/foundation/base/time.h"

namespace highwater::server {

// Shared by all connections of a core: bytes are read into it. Requests that are begun at once leave it before the next
// read, others are copied out of it; where one stays, the next read gets another.
inline constexpr std::size_t scratch_bytes = 64 << 10;
// One connection reads about this much from its socket per turn, and sends as much (rule L1).
inline constexpr std::size_t turn_bytes_max = 1 << 20;
// Memory that a begun frame may have ahead of the bytes that arrived: factor, and a floor.
inline constexpr std::size_t frame_growth_factor = 4;
inline constexpr std::size_t frame_first_bytes = 4 << 10;
// What a connection may read while the memory for requests is full.
inline constexpr std::size_t frame_head_bytes = 1 << 10;
// A peer that sent frames of some size gets room for the next one of that size at once, up to this.
inline constexpr std::size_t trusted_frame_bytes_max = 1 << 20;
// Frames up to this size come out of the scratch; a connection with larger ones reads into blocks of its own.
inline constexpr std::size_t small_frame_bytes = 16 << 10;
// Requests that wait for their turn, and requests in flight side by side: above either the connection is not read
// (rule L3).
inline constexpr std::size_t waiting_bytes_max = 256 << 10;
inline constexpr std::size_t in_flight_bytes_max = 8 << 20;
inline constexpr std::size_t in_flight_requests_max = 1024;
// Answers that the peer does not take: above this its requests wait.
inline constexpr std::size_t unsent_bytes_max = 1 << 20;
// While memory is full, a connection may be closed after reading nothing of its response for so long.
inline constexpr Duration stall_time = Duration::from_seconds(3);
// While others wait for memory, a request must grow by this much in this time. Clients pause for seconds in routine
// operation, and give up after 30.
inline constexpr std::size_t frame_progress_bytes = 64 << 10;
inline constexpr Duration frame_stall_time = Duration::from_seconds(10);
// How much a socket may hold that its peer has no window for: with room in the budget for send buffers, and without.
inline constexpr std::size_t large_send_buffer_bytes = 1 << 20;
inline constexpr std::size_t small_send_buffer_bytes = 16 << 10;
// What a connection without such room writes in one call. A response up to this size asks for none.
inline constexpr std::size_t small_send_bytes = 32 << 10;
// sendfile pins whole blocks of the page cache (folios), which are up to 2 MiB large. Counted for each part of a file.
inline constexpr std::size_t pinned_bytes_per_part = 1 << 20;
// What one connection counts for in that budget. On the same host, its peer's receive buffer pins pages too.
inline constexpr std::size_t send_buffer_charge_max = 8 << 20;
// Room for the first answers that are written one behind the other.
inline constexpr std::size_t written_first_bytes = 4 << 10;
// Pieces of one gathered write.
inline constexpr std::size_t write_pieces_max = 64;
// Peers whose last log line is remembered.
inline constexpr std::size_t logged_peers_max = 256;
// Connections of addresses that connect too fast, kept open for a moment and then closed unheard.
inline constexpr std::size_t held_connections_max = 64;
// Text of a client that a log line shows.
inline constexpr std::size_t shown_text_max = 64;

}  // namespace highwater::server
