#include "sql/pgwire/encoding.h"

#include <algorithm>
#include <array>

#include "common/foundation/base/text.h"
#include "common/foundation/base/utf8.h"

namespace highwater::sql::pg {
namespace {

// Where Windows-1252 differs from Latin-1: from byte 0x80 on. 0 is no character.
constexpr std::array<std::uint16_t, 32> windows_characters = {
    0x20AC, 0,      0x201A, 0x0192, 0x201E, 0x2026, 0x2020, 0x2021, 0x02C6, 0x2030, 0x0160,
    0x2039, 0x0152, 0,      0x017D, 0,      0,      0x2018, 0x2019, 0x201C, 0x201D, 0x2022,
    0x2013, 0x2014, 0x02DC, 0x2122, 0x0161, 0x203A, 0x0153, 0,      0x017E, 0x0178};

bool differs_from_latin(std::uint32_t code, Encoding encoding) {
  return encoding == Encoding::win1252 && code >= 0x80 && code < 0x80 + windows_characters.size();
}

// Both return false if a character has no equivalent.
bool append_decoded(std::string& out, std::string_view text, Encoding encoding) {
  for (const char c : text) {
    const std::uint32_t byte = static_cast<unsigned char>(c);
    const std::uint32_t point = differs_from_latin(byte, encoding) ? windows_characters.at(byte - 0x80) : byte;
    if (point == 0 && byte != 0) return false;
    append_utf8(out, point);
  }
  return true;
}

bool append_encoded(std::string& out, std::string_view text, Encoding encoding) {
  bool is_exact = true;
  while (!text.empty()) {
    const CodePoint point = first_code_point(text).value_or(CodePoint{0xFFFD, 1});
    text.remove_prefix(point.bytes);
    if (point.value <= 0xFF && !differs_from_latin(point.value, encoding)) {
      out += static_cast<char>(point.value);
      continue;
    }
    const auto* found = std::ranges::find(windows_characters, point.value);
    const bool is_known = encoding == Encoding::win1252 && found != windows_characters.end();
    out += is_known ? static_cast<char>(0x80 + (found - windows_characters.begin())) : '?';
    is_exact = is_exact && is_known;
  }
  return is_exact;
}

using Recoding = bool (*)(std::string&, std::string_view, Encoding);

bool append_value(std::string& out, std::string_view bytes, Oid type, Format format, Encoding encoding,
                  Recoding convert);

bool append_sized_value(std::string& out, FieldReader& in, Oid type, Format format, Encoding encoding,
                        Recoding convert) {
  const std::optional<std::string_view> bytes = in.sized();
  const std::size_t start = out.size();
  append_integer(out, -1, 4);
  if (!bytes) return true;
  const bool is_exact = append_value(out, *bytes, type, format, encoding, convert);
  set_length(out, start, out.size() - start - 4);
  return is_exact && !in.has_failed();
}

bool append_value(std::string& out, std::string_view bytes, Oid type, Format format, Encoding encoding,
                  Recoding convert) {
  if (format == Format::text || (kind_of(type) == TypeKind::string && !has_binary_text(type)))
    return convert(out, bytes, encoding);
  const PgType* element = find_element(type);
  constexpr std::size_t array_header_bytes = 20;
  if (element == nullptr || element->kind != TypeKind::string || bytes.size() < array_header_bytes) {
    out += bytes;
    return true;
  }
  FieldReader in(bytes);
  out += in.bytes(array_header_bytes);
  while (!in.is_complete())
    if (!append_sized_value(out, in, element->oid, format, encoding, convert)) return false;
  return true;
}

std::unexpected<PgError> untranslatable() {
  return pg_error(sqlstate::untranslatable_character, "A character cannot be converted. Set client_encoding to UTF8.");
}

}  // namespace

std::optional<std::string> encoding_name(std::string_view written) {
  std::string name = lower_case(written);
  std::erase_if(name, [](char c) { return c == '-' || c == '_' || c == '\''; });
  if (name == "utf8" || name == "unicode" || name == "sqlascii") return "UTF8";
  if (name == "latin1" || name == "iso88591") return "LATIN1";
  if (name == "win1252" || name == "windows1252") return "WIN1252";
  return std::nullopt;
}

Encoding client_encoding(const Properties& settings) {
  const auto found = settings.find("client_encoding");
  if (found == settings.end() || found->second == "UTF8") return Encoding::utf8;
  return found->second == "LATIN1" ? Encoding::latin1 : Encoding::win1252;
}

PgResult<std::string> to_utf8(std::string_view bytes, Oid type, Format format, Encoding encoding) {
  if (encoding == Encoding::utf8) return std::string(bytes);
  std::string out;
  if (!append_value(out, bytes, type, format, encoding, append_decoded)) return untranslatable();
  return out;
}

void append_recoded(std::string& out, std::string_view messages, Encoding encoding) {
  if (encoding == Encoding::utf8) {
    out += messages;
    return;
  }
  for (; const std::optional<Message> message = first_message(messages);
       messages.remove_prefix(message->whole.size())) {
    const MessageWriter copy(out, message->type);
    if (message->type != 'T') {
      append_encoded(out, message->body, encoding);
      continue;
    }
    FieldReader in(message->body);
    constexpr std::size_t bytes_after_name = 18;
    for (out += in.bytes(2); !in.is_complete() && !in.has_failed(); out += in.bytes(bytes_after_name)) {
      append_encoded(out, in.text(), encoding);
      out += '\0';
    }
  }
}

PgResult<void> append_recoded_row(std::string& out, const Message& row, std::span<const PgColumn> columns,
                                  Encoding encoding) {
  FieldReader in(row.body);
  const MessageWriter copy(out, 'D');
  out += in.bytes(2);
  for (const PgColumn& column : columns)
    if (!append_sized_value(out, in, column.type, column.format, encoding, append_encoded)) return untranslatable();
  return {};
}

}  // namespace highwater::sql::pg
