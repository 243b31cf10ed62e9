// The offset file of Apache's standalone worker: a HashMap<byte[], byte[]> in Java's serialization format.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

namespace highwater::connect {

using OffsetEntries = std::map<std::string, std::string>;

// An empty file has no entries. Entries with a null key or value are left out.
Result<OffsetEntries> parse_offset_file(std::string_view bytes);
std::string format_offset_file(const OffsetEntries& entries);

}  // namespace highwater::connect
