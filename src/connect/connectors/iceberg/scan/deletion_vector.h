// The blob deletion-vector-v1 of a Puffin file: a Roaring bitmap of 64 bits in its portable form, with a checksum.
#pragma once

#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"

namespace highwater::connect::iceberg_scan {

// Sets the positions that the blob has. Those beyond the size of `deleted` are ignored.
Result<void> read_deletion_vector(std::string_view blob, std::vector<bool>& deleted);

}  // namespace highwater::connect::iceberg_scan
