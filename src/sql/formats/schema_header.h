// Confluent's serializers can name a record's schema in a header instead of a prefix. The last such header counts.
#pragma once

#include <highwater/serde/serializer.h>

#include <ranges>
#include <string_view>

#include "streams/operators/header_codec.h"

namespace highwater::sql {

inline std::string_view schema_header_name(serde::RecordPart part) {
  return part == serde::RecordPart::key ? serde::key_schema_header : serde::value_schema_header;
}

// Empty if there is none.
inline std::string_view schema_header(streams::HeaderSpan headers, serde::RecordPart part) {
  for (const streams::Header& header : std::views::reverse(headers))
    if (header.key == schema_header_name(part)) return header.value.value_or("");
  return {};
}

}  // namespace highwater::sql
