#include "rest/splitter/json_splitter.h"

#include <algorithm>

namespace highwater::rest {
namespace {

constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";

bool is_blank(char byte) { return byte == ' ' || byte == '\n' || byte == '\r' || byte == '\t'; }

}  // namespace

void JsonSplitter::add(std::string_view bytes) {
  buffer_.erase(0, start_);
  position_ -= start_;
  start_ = 0;
  buffer_ += bytes;
}

std::optional<JsonSplitter::Item> JsonSplitter::next() {
  if (position_ == start_ && !skip_to_value()) return std::nullopt;
  if (!scan_value() && !is_ended_) return std::nullopt;
  const Item item{std::string_view(buffer_).substr(start_, position_ - start_), line_};
  line_ += static_cast<std::size_t>(std::ranges::count(item.text, '\n'));
  start_ = position_;
  return item;
}

bool JsonSplitter::skip_to_value() {
  while (start_ < buffer_.size()) {
    const std::string_view rest = std::string_view(buffer_).substr(start_);
    if (is_blank(rest[0])) {
      line_ += rest[0] == '\n' ? 1 : 0;
      position_ = ++start_;
    } else if (rest.starts_with(byte_order_mark)) {
      position_ = start_ += byte_order_mark.size();
    } else {
      return is_ended_ || !byte_order_mark.starts_with(rest);
    }
  }
  return false;
}

// Returns true if the value ends at position_.
bool JsonSplitter::scan_value() {
  while (position_ < buffer_.size()) {
    const char byte = buffer_[position_];
    const bool opens = byte == '{' || byte == '[';
    const bool in_scalar = depth_ == 0 && !in_string_ && position_ > start_;
    if (in_scalar && (is_blank(byte) || opens || byte == '"')) return true;
    ++position_;
    if (in_string_) {
      in_string_ = is_escaped_ || byte != '"';
      is_escaped_ = !is_escaped_ && byte == '\\';
      if (!in_string_ && depth_ == 0) return true;
    } else if (byte == '"') {
      in_string_ = true;
    } else if (opens) {
      ++depth_;
    } else if ((byte == '}' || byte == ']') && depth_ > 0 && --depth_ == 0) {
      return true;
    }
  }
  return false;
}

}  // namespace highwater::rest
