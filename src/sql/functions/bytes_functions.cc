#include <openssl/evp.h>
#include <openssl/rand.h>

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>

#include "common/foundation/crypto/base64.h"
#include "sql/functions/java_text.h"
#include "sql/functions/scalar.h"

namespace highwater::sql {
namespace {

constexpr const char* unknown_encoding = "The encoding must be hex, utf8, ascii or base64";

std::string encode_hex(std::string_view bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string out;
  for (const char c : bytes)
    out += {digits[static_cast<unsigned char>(c) / 16U], digits[static_cast<unsigned char>(c) % 16U]};
  return out;
}

// Also reads 0x1F and X'1F'.
Result<std::string> decode_hex(std::string_view text) {
  std::string digits(text);
  if (text.starts_with("0x")) digits.replace(0, 2, text.size() % 2, '0');
  if (text.size() > 2 && (text.starts_with("X'") || text.starts_with("x'")) && text.ends_with('\''))
    digits = text.substr(2, text.size() - 3);
  std::string out;
  for (std::size_t i = 0; i < digits.size(); i += 2) {
    std::uint8_t byte = 0;
    const char* end = digits.c_str() + i + 2;
    if (std::from_chars(end - 2, end, byte, 16).ptr != end) return failure("Expected pairs of hexadecimal digits");
    out += static_cast<char>(byte);
  }
  return out;
}

Result<std::string> text_to_bytes(std::string_view text, const std::string& encoding) {
  if (encoding == "UTF8") return std::string(text);
  if (encoding == "HEX") return decode_hex(text);
  std::string out;
  if (encoding == "BASE64") {
    out = text;
    std::erase_if(out, [](char c) { return c == '\r' || c == '\n'; });
    if (auto bytes = crypto::decode_base64(out)) return std::move(*bytes);
    return failure("The text is not base64");
  }
  if (encoding != "ASCII") return failure(unknown_encoding);
  while (!text.empty()) {
    const std::uint32_t point = take_code_point(text);
    out += point < 0x80 ? static_cast<char>(point) : '?';
  }
  return out;
}

Value bytes_to_text(const Call& call, std::string_view bytes, const std::string& encoding) {
  if (encoding == "UTF8") return Value::string(repair_utf8(bytes));
  if (encoding == "HEX") return Value::string(encode_hex(bytes));
  if (encoding == "BASE64") return Value::string(crypto::encode_base64(bytes));
  if (encoding != "ASCII") return call.fail(unknown_encoding);
  std::string out;
  for (const char& c : bytes) out += static_cast<unsigned char>(c) < 0x80 ? std::string_view(&c, 1) : "\uFFFD";
  return Value::string(out);
}

Value change_encoding(const Call& call) {
  const auto bytes = text_to_bytes(call.text(0), upper_case(call.text(1)));
  return bytes ? bytes_to_text(call, *bytes, upper_case(call.text(2))) : call.fail(bytes.error().text);
}

Value to_bytes(const Call& call) {
  const auto bytes = text_to_bytes(call.text(0), upper_case(call.text(1)));
  return bytes ? Value::bytes(*bytes) : call.fail(bytes.error().text);
}

Value from_bytes(const Call& call) {
  const std::string encoding = upper_case(call.text(1));
  return encoding == "HEX" ? Value::string(upper_case(encode_hex(call.text(0))))
                           : bytes_to_text(call, call.text(0), encoding);
}

Value number_from_bytes(const Call& call) {
  const TypeKind kind = call.match.result.kind();
  const std::size_t size = kind == TypeKind::integer ? 4 : 8;
  const std::string order = call.has(1) ? upper_case(call.text(1)) : "BIG_ENDIAN";
  const bool is_big = order == "BIG_ENDIAN";
  if (!is_big && order != "LITTLE_ENDIAN") return call.fail("The byte order must be BIG_ENDIAN or LITTLE_ENDIAN");
  if (call.text(0).size() != size) return call.fail("Expected " + std::to_string(size) + " bytes");
  std::uint64_t bits = 0;
  for (std::size_t i = 0; i < size; ++i)
    bits = bits << 8 | static_cast<unsigned char>(call.text(0)[is_big ? i : size - 1 - i]);
  return kind == TypeKind::float64 ? Value::float64(std::bit_cast<double>(bits)) : wrap_integer(kind, bits);
}

Value md5_hex(const Call& call) {
  std::array<unsigned char, 16> digest{};
  if (EVP_Digest(call.text(0).data(), call.text(0).size(), digest.data(), nullptr, EVP_md5(), nullptr) != 1)
    return call.fail("OpenSSL does not provide MD5");
  return Value::string(encode_hex({reinterpret_cast<const char*>(digest.data()), digest.size()}));
}

Value uuid_text(std::string_view bytes) {
  if (bytes.size() != 16) return {};
  std::string text = encode_hex(bytes);
  for (const std::size_t at : {8U, 13U, 18U, 23U}) text.insert(at, "-");
  return Value::string(text);
}

Value random_uuid(const Call& call) {
  std::array<unsigned char, 16> bytes{};
  if (RAND_bytes(bytes.data(), 16) != 1) return call.fail("OpenSSL failed to generate random bytes");
  bytes[6] = (bytes[6] & 0x0F) | 0x40;
  bytes[8] = (bytes[8] & 0x3F) | 0x80;
  return uuid_text({reinterpret_cast<const char*>(bytes.data()), bytes.size()});
}

constexpr auto bytes_table = std::to_array<ScalarFunction>({
    {"BIGINT_FROM_BYTES(BYTES, [STRING]) BIGINT", number_from_bytes},
    {"DOUBLE_FROM_BYTES(BYTES, [STRING]) DOUBLE", number_from_bytes},
    {"ENCODE(STRING, STRING, STRING) STRING", change_encoding},
    {"FROM_BYTES(BYTES, STRING) STRING", from_bytes},
    {"INT_FROM_BYTES(BYTES, [STRING]) INTEGER", number_from_bytes},
    {"MD5(STRING) STRING", md5_hex},
    {"TO_BYTES(STRING, STRING) BYTES", to_bytes},
    {"UUID() STRING", random_uuid, Evaluation::varying},
    {"UUID(BYTES) STRING", [](const Call& call) { return uuid_text(call.text(0)); }},
});

constexpr const char* unknown_postgres_encoding = "The encoding must be hex or base64";

Value postgres_encoded(const Call& call) {
  constexpr std::size_t line_bytes = 57;
  const std::string encoding = upper_case(call.text(1));
  if (encoding == "HEX") return Value::string(encode_hex(call.text(0)));
  if (encoding != "BASE64") return call.fail(unknown_postgres_encoding);
  std::string out;
  for (std::size_t at = 0; at < call.text(0).size(); at += line_bytes) {
    const std::string_view line = call.text(0).substr(at, line_bytes);
    out.append(crypto::encode_base64(line)).append(line.size() == line_bytes ? "\n" : "");
  }
  return Value::string(out);
}

Value postgres_decoded(const Call& call) {
  const std::string encoding = upper_case(call.text(1));
  if (encoding != "HEX" && encoding != "BASE64") return call.fail(unknown_postgres_encoding);
  if (encoding == "HEX" && call.text(0).find_first_of("xX") != std::string_view::npos)
    return call.fail("Expected pairs of hexadecimal digits");
  const auto is_digit = [](char c) { return c != '\r' && c != '\n'; };
  if (encoding == "BASE64" && std::ranges::count_if(call.text(0), is_digit) % 4 != 0)
    return call.fail("The text is not base64");
  return to_bytes(call);
}

constexpr auto bytes_override_table = std::to_array<ScalarFunction>({
    {"DECODE(STRING, STRING) BYTES", postgres_decoded},
    {"ENCODE(BYTES, STRING) STRING", postgres_encoded},
    {"LENGTH(BYTES) INTEGER", [](const Call& call) { return wrap_integer(TypeKind::integer, call.text(0).size()); }},
    {"MD5(BYTES) STRING", md5_hex},
});

}  // namespace

ScalarFunctions bytes_functions() { return bytes_table; }
ScalarFunctions bytes_overrides() { return bytes_override_table; }

}  // namespace highwater::sql
