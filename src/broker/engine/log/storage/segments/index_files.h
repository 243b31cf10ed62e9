// Writes the index files of one segment.
#pragma once

#include "broker/engine/log/storage/log_state.h"

namespace highwater::engine {

// The indexes must be loaded. The files and their names are durable afterwards.
io::Task<io::IoStatus> write_indexes(const LogState& state, Segment& segment);

}  // namespace highwater::engine
