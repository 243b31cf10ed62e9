// Finds a record by its timestamp within one batch.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/engine/log/storage/reading/log_lookup.h"

namespace highwater::engine {

// The first record at or after both `timestamp` and `from`. The bytes of `raw` lie in `holder`. `shelf` may be null.
io::Task<std::optional<TimeLookup::Found>> search_batch(io::Reactor& reactor, compress::ContextShelf* shelf,
                                                        records::RawBatch raw, Slice holder, std::int64_t timestamp,
                                                        Offset from);

}  // namespace highwater::engine
