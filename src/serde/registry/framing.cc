#include "serde/registry/framing.h"

#include <fmt/core.h>
#include <highwater/serde/serializer.h>

#include <charconv>

#include "serde/avro/schema.h"
#include "serde/registry/errors.h"

namespace highwater::serde {
namespace {

constexpr char id_magic = 0;
constexpr char guid_magic = 1;
constexpr std::size_t id_bytes = 4;
constexpr std::size_t guid_bytes = 16;

}  // namespace

void append_schema_id(std::string& out, std::int32_t id) {
  out += id_magic;
  for (int shift = 24; shift >= 0; shift -= 8) out += static_cast<char>(id >> shift);
}

std::optional<std::int32_t> schema_id_of(std::string_view bytes) {
  if (bytes.size() <= id_bytes || bytes[0] != id_magic) return std::nullopt;
  std::uint32_t id = 0;
  for (const char byte : bytes.substr(1, id_bytes)) id = id << 8 | static_cast<std::uint8_t>(byte);
  return static_cast<std::int32_t>(id);
}

Result<void> append_schema_guid(std::string& out, std::string_view guid) {
  std::string digits(guid);
  std::erase(digits, '-');
  std::string bytes;
  for (std::size_t i = 0; i + 2 <= digits.size(); i += 2) {
    std::uint8_t byte = 0;
    if (std::from_chars(&digits[i], &digits[i + 2], byte, 16).ptr != &digits[i + 2]) break;
    bytes += static_cast<char>(byte);
  }
  if (bytes.size() != guid_bytes)
    return error_of(Error::Kind::config,
                    "the registry returned no GUID for the schema, so it cannot be written to a header; use "
                    "PrefixSchemaIdSerializer instead");
  out += guid_magic + bytes;
  return {};
}

Result<std::string_view> take_schema_identifier(std::string_view& bytes) {
  if (!bytes.empty() && bytes[0] != id_magic && bytes[0] != guid_magic)
    return error_of(Error::Kind::record, "unknown magic byte: the record was not written with a registered schema");
  const std::size_t size = 1 + (bytes.starts_with(guid_magic) ? guid_bytes : id_bytes);
  if (bytes.size() < size) return error_of(Error::Kind::record, "the record is too short for a schema id");
  const std::string_view identifier = bytes.substr(0, size);
  bytes.remove_prefix(size);
  return identifier;
}

std::string guid_text(std::string_view identifier) {
  std::string text;
  for (std::size_t i = 0; i < guid_bytes; ++i) {
    if (i == 4 || i == 6 || i == 8 || i == 10) text += '-';
    text += fmt::format("{:02x}", static_cast<std::uint8_t>(identifier[i + 1]));
  }
  return text;
}

bool omits_length(const ParsedSchema& schema) {
  return schema.format() == Format::avro &&
         static_cast<const avro::AvroSchema&>(schema).root().kind == avro::Kind::bytes;
}

void remove_length(std::string& record, std::size_t payload_start) {
  std::size_t last = payload_start;
  while ((record[last] & 0x80) != 0) ++last;
  record.erase(payload_start, last + 1 - payload_start);
}

std::string with_length(std::string_view payload) {
  std::string bytes;
  std::uint64_t zigzag = std::uint64_t{payload.size()} << 1;
  for (; zigzag >= 0x80; zigzag >>= 7) bytes += static_cast<char>(zigzag | 0x80);
  bytes += static_cast<char>(zigzag);
  bytes += payload;
  return bytes;
}

}  // namespace highwater::serde
