// Advice that the errors of both sources share. An error names it after every step that loses nothing.
#pragma once

#include <string_view>

namespace highwater::connect::capture {

// A snapshot alone does not show deletes.
inline constexpr std::string_view reset_remedy =
    "reset the connector's offsets to take a new snapshot, in copy mode so that sinks also remove the rows "
    "that were deleted in the meantime";
inline constexpr std::string_view lost_log_remedy =
    "Otherwise set snapshot.mode=when_needed, in copy mode so that sinks also remove the rows that were "
    "deleted in the meantime";

}  // namespace highwater::connect::capture
