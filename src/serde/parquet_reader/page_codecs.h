// The compression of pages (Compression.md of parquet-format): all codecs but Brotli and LZO.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

namespace highwater::parquet_reader {

// Appends exactly `size` bytes to `out`. `codec` is a value of parquet.thrift.
Result<void> decompress_page(std::int64_t codec, std::string_view stored, std::size_t size, std::string& out);

}  // namespace highwater::parquet_reader
