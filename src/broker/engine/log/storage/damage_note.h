// `highwater-damaged` in a partition's folder: the segments that are known to be damaged, so that a restart does not
// forget them (docs/formats/log.md). It only names what to check again, so a wrong or lost file harms no record.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/io/file.h"
#include "common/io/task.h"

namespace highwater::engine {

inline constexpr std::string_view damage_note_name = "highwater-damaged";

// The base offsets. Lines that name no segment are skipped.
io::Task<std::vector<Offset>> read_damage_note(io::FileSystem& files, std::string folder);
// Removes the file if there are none.
io::Task<io::IoStatus> write_damage_note(io::FileSystem& files, std::string folder, std::vector<Offset> segments);

}  // namespace highwater::engine
