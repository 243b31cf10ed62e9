// The file that `highwater restore --own-remote-storage` leaves in each log directory until a start has ended. The
// metadata may be later than the backup's logs, so each log that this start creates gets a resume note too.
#pragma once

#include <string_view>

namespace highwater::engine {

inline constexpr std::string_view restored_note_name = "highwater-restored";

}  // namespace highwater::engine
