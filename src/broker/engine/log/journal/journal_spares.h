// The files of a journal that is no longer needed stay in the log directory as spare files, because a write into
// allocated space syncs no metadata. Nothing ever reads their content.
#pragma once

#include <cstddef>
#include <string>

#include "common/foundation/base/slice.h"
#include "common/io/file.h"
#include "common/io/task.h"

namespace highwater::engine {

// False if the volume is so full that the space is needed more.
io::Task<bool> has_room_for_spares(io::FileSystem& files, std::string log_directory);

// Gives a spare file its new header, which voids its blocks, and only then moves it into the journal's directory. Both
// are durable after a success. After a failure, there is no such spare file.
io::Task<io::IoStatus> reuse_spare(io::FileSystem& files, std::string log_directory, std::size_t journal,
                                   std::size_t number, Slice header);

// Those of the journals from `first_journal` on. A failure only wastes space.
io::Task<void> remove_spares(io::FileSystem& files, std::string log_directory, std::size_t first_journal);

}  // namespace highwater::engine
