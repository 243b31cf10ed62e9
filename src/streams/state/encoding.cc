#include "streams/state/encoding.h"

#include <algorithm>

namespace highwater::streams {
namespace {

constexpr std::size_t long_key = 255;

}  // namespace

void append_slot(std::string& out, Slot slot) {
  append_int64(out, slot.time ^ min_time);
  append_int64(out, slot.detail ^ min_time);
}

Slot trailing_slot(std::string_view bytes) {
  return {int64_at(bytes, bytes.size() - slot_bytes) ^ min_time, int64_at(bytes, bytes.size() - 8) ^ min_time};
}

void append_escaped(std::string& out, std::string_view key) {
  const std::size_t start = out.size();
  out.resize(start + key.size() + static_cast<std::size_t>(std::ranges::count(key, '\0')) + 2);
  char* next = out.data() + start;
  for (const char byte : key) {
    *next++ = byte;
    if (byte == '\0') *next++ = '\xff';
  }
}

std::string unescape(std::string_view escaped) {
  std::string key;
  unescape(escaped, key);
  return key;
}

void unescape(std::string_view escaped, std::string& key) {
  key.resize(escaped.size());
  char* next = key.data();
  for (std::size_t i = 0; i + 1 < escaped.size(); ++i) {
    const char byte = escaped[i];
    if (byte == '\0' && escaped[++i] == '\0') break;
    *next++ = byte;
  }
  key.resize(static_cast<std::size_t>(next - key.data()));
}

void append_trailing_key(std::string& out, std::string_view key) {
  out += key;
  if (key.size() >= long_key) append_int64(out, std::ssize(key));
  out += static_cast<char>(std::min(key.size(), long_key));
}

std::string_view trailing_key(std::string_view bytes) {
  if (bytes.empty()) return bytes;
  std::size_t size = static_cast<std::uint8_t>(bytes.back());
  bytes.remove_suffix(1);
  if (size == long_key && bytes.size() >= 8) {
    size = static_cast<std::size_t>(int64_at(bytes, bytes.size() - 8));
    bytes.remove_suffix(8);
  }
  return bytes.substr(bytes.size() - std::min(size, bytes.size()));
}

void append_field(std::string& out, NullableBytes bytes) {
  append_int64(out, bytes ? static_cast<std::int64_t>(bytes->size()) : -1);
  if (bytes) out += *bytes;
}

std::int64_t FieldReader::number() {
  if (rest_.size() < 8) {
    is_valid_ = false;
    return -1;
  }
  const std::int64_t value = int64_at(rest_, 0);
  rest_.remove_prefix(8);
  return value;
}

NullableBytes FieldReader::field() {
  const std::int64_t length = number();
  if (length < -1 || std::cmp_greater(length, rest_.size())) is_valid_ = false;
  if (length == -1 || !is_valid_) return std::nullopt;
  const std::string_view bytes = rest_.substr(0, static_cast<std::size_t>(length));
  rest_.remove_prefix(bytes.size());
  return bytes;
}

}  // namespace highwater::streams
