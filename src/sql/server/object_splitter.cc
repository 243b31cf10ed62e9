#include "sql/server/object_splitter.h"

#include <fmt/core.h>

#include <utility>

namespace highwater::sql {

SqlResult<std::optional<std::string>> ObjectSplitter::next(std::string_view& bytes) {
  constexpr std::string_view separators = " \t\r\n,[]\xEF\xBB\xBF";  // with a byte order mark
  while (!bytes.empty()) {
    const char c = bytes.front();
    bytes.remove_prefix(1);
    if (depth_ == 0 && separators.contains(c)) continue;
    if (depth_ == 0 && c != '{') return invalid("Expected a JSON object.");
    if (object_.size() >= max_bytes_) return invalid(fmt::format("A row may have at most {} bytes.", max_bytes_));
    object_ += c;
    if (std::exchange(is_escaped_, false)) continue;
    is_escaped_ = is_in_string_ && c == '\\';
    if (c == '"') is_in_string_ = !is_in_string_;
    if (is_in_string_) continue;
    if (c == '{') ++depth_;
    if (c == '}' && --depth_ == 0) return std::exchange(object_, {});
  }
  return std::nullopt;
}

}  // namespace highwater::sql
