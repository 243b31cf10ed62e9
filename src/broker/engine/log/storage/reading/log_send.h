// The threshold of zero-copy sends (log_send.cc).
#pragma once

#include <cstddef>

namespace highwater::engine {

// Below this a system call of its own and the copy of a descriptor cost more than copying the bytes.
inline constexpr std::size_t sent_from_file_min = std::size_t{64} << 10;

}  // namespace highwater::engine
