// The notes that excuse the outdated files of an interrupted start. Rules:
// docs/dev/formats/log-directory.md#files-of-the-last-run.
#pragma once

#include <array>
#include <string_view>

#include "broker/engine/log/dirs/replica_list.h"

namespace highwater::engine {

// In place of the starting note, which speaks for all directories, while another one shows a loss.
inline constexpr std::string_view own_starting_note_name = "highwater-starting-here";
inline constexpr std::array starting_note_names{starting_note_name, own_starting_note_name};

}  // namespace highwater::engine
