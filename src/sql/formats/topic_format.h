// Codecs between Rows and the keys and values in a source's topic.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "sql/formats/row.h"
#include "sql/formats/schemas.h"

namespace highwater::sql {

// What becomes of a value with more fractional digits than its DECIMAL column. Keys are never rounded.
enum class ExtraDigits : std::uint8_t { refused, rounded };

// An integer column cuts a fraction off, as in ksqlDB. Each copy of a codec reports the first such value.
using OnLostFraction = std::function<void(std::string_view text)>;
inline bool has_integers(const Column& column) {
  return column.type.contains(TypeKind::integer) || column.type.contains(TypeKind::bigint);
}

// With `decoded`, some of the value columns in the source's order, the value codec only decodes, and skips the others.
// A failure of the registry is an error of the kind `unreachable`.
streams::Format topic_format(const Source& source, const RegistryPtr& registry, const Columns* decoded = nullptr,
                             ExtraDigits digits = ExtraDigits::refused, const OnLostFraction& on_lost_fraction = {});

std::unexpected<streams::Error> codec_error(const serde::Error& error);

// JSON also reads what was written as JSON_SR.
inline std::string_view without_schema_id(std::string_view json) {
  constexpr std::size_t prefix_bytes = 5;
  return json.size() > prefix_bytes && json[0] == 0 ? json.substr(prefix_bytes) : json;
}

streams::Format with_window(streams::Format format, const std::optional<SourceWindow>& window);

}  // namespace highwater::sql
