#include <fmt/core.h>

#include "common/foundation/base/utf8.h"
#include "common/foundation/json/json.h"

namespace highwater {
namespace {

void append_escape(std::string& out, unsigned char byte) {
  constexpr std::string_view named = "\"\\\b\f\n\r\t";
  constexpr std::string_view names = "\"\\bfnrt";
  constexpr std::string_view hex = "0123456789ABCDEF";
  out += '\\';
  if (const std::size_t index = named.find(static_cast<char>(byte)); index != std::string_view::npos) {
    out += names[index];
    return;
  }
  out += "u00";
  out += hex[byte >> 4];
  out += hex[byte & 15];
}

// The number of the surrogate that starts at `at` (see surrogates.h), or 0.
unsigned surrogate_at(std::string_view text, std::size_t at) {
  if (text.size() < at + 3 || text[at] != '\xED') return 0;
  const unsigned second = static_cast<unsigned char>(text[at + 1]), third = static_cast<unsigned char>(text[at + 2]);
  return second >> 5 == 5 && third >> 6 == 2 ? 0xD000 | (second & 0x3f) << 6 | (third & 0x3f) : 0;
}

void append_content(std::string& out, std::string_view text) {
  std::size_t copied = 0;
  for (std::size_t at = 0; at < text.size();) {
    const auto byte = static_cast<unsigned char>(text[at]);
    if (byte >= 0x80) {
      if (const auto point = first_code_point(text.substr(at))) {
        at += point->bytes;
        continue;
      }
    } else if (byte >= 0x20 && byte != '"' && byte != '\\') {
      ++at;
      continue;
    }
    out.append(text, copied, at - copied);
    if (byte >= 0x80) {
      append_utf8(out, 0xFFFD);
    } else {
      append_escape(out, byte);
    }
    copied = ++at;
  }
  out.append(text, copied);
}

// Two halves in a row do not come from the parser. Their escapes would read as another string, so they are replaced.
void append_with_surrogates(std::string& out, std::string_view text) {
  out += '"';
  std::size_t copied = 0;
  for (std::size_t at = 0; (at = text.find('\xED', at)) != std::string_view::npos; ++at) {
    const unsigned unit = surrogate_at(text, at);
    if (unit >> 10 == 0x36 && surrogate_at(text, at + 3) >> 10 == 0x37) {
      at += 3;
    } else if (unit != 0) {
      append_content(out, text.substr(copied, at - copied));
      out += fmt::format("\\u{:04x}", unit);
      copied = at + 3;
    }
  }
  append_content(out, text.substr(copied));
  out += '"';
}

// `step` is the indentation per level; 0 writes one line.
void append_document(std::string& out, const Json& value, std::size_t step, std::size_t indent) {
  if (value.is_string()) return append_with_surrogates(out, value.text());
  if (!value.is_array() && !value.is_object()) {
    out += value.is_null() ? std::string_view("null") : value.text();
    return;
  }
  out += value.is_array() ? '[' : '{';
  for (std::size_t index = 0; index < value.size(); ++index) {
    if (index > 0) out += ',';
    if (step > 0) out.append(1, '\n').append(indent + step, ' ');
    if (value.is_object()) {
      append_with_surrogates(out, value.members()[index].key);
      out += step > 0 ? ": " : ":";
    }
    append_document(out, value.is_array() ? value.at(index) : value.members()[index].value, step, indent + step);
  }
  if (step > 0 && value.size() > 0) out.append(1, '\n').append(indent, ' ');
  out += value.is_array() ? ']' : '}';
}

}  // namespace

void append_json_string(std::string& out, std::string_view text) {
  out += '"';
  append_content(out, text);
  out += '"';
}

void Json::dump_to(std::string& out) const { append_document(out, *this, 0, 0); }

std::string Json::dump() const {
  std::string out;
  dump_to(out);
  return out;
}

std::string Json::dump_indented() const {
  std::string out;
  append_document(out, *this, 2, 0);
  return out;
}

}  // namespace highwater
