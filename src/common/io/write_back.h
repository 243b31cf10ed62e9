// A special end for File::start_write_back.
#pragma once

#include <cstdint>
#include <limits>

namespace highwater::io {

// Somebody waits for all of the file. Its sync of the kind data_in_background then stops waiting for other files.
inline constexpr std::uint64_t whole_file = std::numeric_limits<std::uint64_t>::max();

}  // namespace highwater::io
