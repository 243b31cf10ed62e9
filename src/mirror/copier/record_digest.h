// Hashes the records of a copy's batches. Pure.
#pragma once

#include <optional>
#include <vector>

#include "common/foundation/base/bytes.h"
#include "mirror/machine/log_comparer.h"

namespace highwater::mirror {

// Of the result of rewrite(). Nothing if a batch cannot be read.
std::optional<std::vector<RecordDigest>> digest_records(ByteView batches);

}  // namespace highwater::mirror
