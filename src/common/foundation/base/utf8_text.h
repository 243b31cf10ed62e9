// Files and input that must be UTF-8.
#pragma once

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/foundation/base/saved_text.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"

namespace highwater {

// Follows the subject, which is a text or a line.
inline constexpr std::string_view not_utf8_predicate =
    "is not UTF-8: convert the file, as from Latin-1 with `iconv -f WINDOWS-1252 -t UTF-8`";

inline Result<void> check_utf8(std::string_view text) {
  if (is_utf8(text)) return {};
  std::string_view rest = text;
  while (const std::optional<CodePoint> point = first_code_point(rest)) rest.remove_prefix(point->bytes);
  return failure(fmt::format("line {} {}", 1 + std::count(text.begin(), rest.begin(), '\n'), not_utf8_predicate));
}

// Without its byte order mark.
inline Result<std::string> decode_utf8_file(std::string_view bytes) {
  HW_ASSIGN(SavedText saved, decode_saved_text(bytes));
  HW_TRY(check_utf8(saved.text));
  return std::move(saved.text);
}

// For the first line of records, which may be binary: only a byte order mark says that it is text.
inline Result<void> remove_byte_order_mark(std::string& line) {
  if (!line.starts_with("\xEF\xBB\xBF") && !line.starts_with("\xFF\xFE") && !line.starts_with("\xFE\xFF")) return {};
  HW_ASSIGN(SavedText saved, decode_saved_text(line));
  line = std::move(saved.text);
  return {};
}

}  // namespace highwater
