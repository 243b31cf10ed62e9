// The format of rows in stores, changelogs and repartition topics (docs/dev/formats/sql.md). It needs no registry.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "sql/formats/row.h"

namespace highwater::sql {

void encode_internal(const Row& row, std::string& out);
// A row that was stored before columns were added is padded with NULL to `width`.
streams::Result<bool> decode_internal(std::string_view bytes, std::size_t width, Row& row);

inline constexpr std::size_t skipped_value = SIZE_MAX;
// Decodes the value at each index of `places` to that place in `row`. It does not look at the values after those.
streams::Result<void> decode_internal_columns(std::string_view bytes, std::span<const std::size_t> places, Row& row);

CodecPtr internal_codec(std::size_t width);
// Keys and values are std::string_view, and are decoded without a copy.
streams::Format bytes_format();

}  // namespace highwater::sql
