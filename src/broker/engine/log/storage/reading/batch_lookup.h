// Reads single batches of an open log, for decisions that need only their headers.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/engine/log/storage/log_store.h"

namespace highwater::engine {

enum class OnBadBlock : std::uint8_t { fence, leave_to_repair };

// The batch that holds `offset`, or in a gap the next one. Nothing if there is none, if it cannot be read, if its
// checksum is wrong, or if it is in an old format. The caller keeps the log open.
io::Task<std::optional<log::BatchFacts>> find_batch(LogStore& store, Offset offset,
                                                    OnBadBlock on_bad_block = OnBadBlock::fence);

}  // namespace highwater::engine
