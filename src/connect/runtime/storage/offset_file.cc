#include "connect/runtime/storage/offset_file.h"

#include <cstdint>
#include <optional>
#include <vector>

#include "connect/api/scanning.h"

namespace highwater::connect {
namespace {

using namespace std::string_view_literals;

// The stream header, HashMap's class descriptor and the load factor. The threshold follows.
constexpr std::string_view map_header =
    "\xac\xed\0\5sr\0\x11java.util.HashMap\x05\x07\xda\xc1\xc3\x16\x60\xd1\3\0\2"
    "F\0\x0aloadFactorI\0\x09thresholdxp\x3f\x40\0\0"sv;
constexpr std::string_view sizes_block = "w\x08";  // the bucket count and the entry count follow
constexpr std::string_view first_array = "ur\0\2[B\xac\xf3\x17\xf8\x06\x08\x54\xe0\2\0\0xp"sv;
constexpr std::string_view later_array = "uq\0\x7e\0\2"sv;
constexpr std::string_view back_reference = "q";
constexpr std::string_view null_reference = "p";
constexpr std::string_view map_end = "x";
constexpr std::uint32_t first_array_handle = 0x7e0003;

void append_int(std::string& out, std::size_t number) {
  for (int shift = 24; shift >= 0; shift -= 8) out += static_cast<char>(number >> shift);
}

// After an error, is_valid is false and the results are meaningless.
struct Parser {
  std::string_view rest;
  bool is_valid = true;
  std::vector<std::string_view> arrays = {};

  bool skip(std::string_view prefix) { return skip_prefix(rest, prefix); }

  void expect(std::string_view prefix) { is_valid = skip(prefix) && is_valid; }

  std::string_view take(std::size_t count) {
    const std::string_view taken = rest.substr(0, count);
    is_valid = is_valid && taken.size() == count;
    rest.remove_prefix(taken.size());
    return taken;
  }

  std::uint32_t integer() { return static_cast<std::uint32_t>(read_big_endian(take(4))); }

  std::optional<std::string_view> array() {
    if (skip(null_reference)) return std::nullopt;
    if (skip(back_reference)) {
      const std::uint32_t index = integer() - first_array_handle;
      is_valid = is_valid && index < arrays.size();
      return is_valid ? arrays[index] : "";
    }
    expect(arrays.empty() ? first_array : later_array);
    return arrays.emplace_back(take(integer()));
  }
};

}  // namespace

Result<OffsetEntries> parse_offset_file(std::string_view bytes) {
  OffsetEntries entries;
  if (bytes.empty()) return entries;
  Parser parser{bytes};
  parser.expect(map_header);
  parser.integer();
  parser.expect(sizes_block);
  parser.integer();
  for (std::uint32_t count = parser.integer(); count > 0 && parser.is_valid; --count) {
    const auto key = parser.array();
    const auto value = parser.array();
    if (key && value) entries.emplace(*key, *value);
  }
  parser.expect(map_end);
  if (!parser.is_valid) return failure("it is damaged or not an offset file of Kafka Connect");
  return entries;
}

std::string format_offset_file(const OffsetEntries& entries) {
  std::string out(map_header);
  append_int(out, 12);  // Java recomputes the threshold and the bucket count
  out += sizes_block;
  append_int(out, 16);
  append_int(out, entries.size());
  std::string_view header = first_array;
  for (const auto& [key, value] : entries) {
    for (const std::string* bytes : {&key, &value}) {
      out += header;
      header = later_array;
      append_int(out, bytes->size());
      out += *bytes;
    }
  }
  return out.append(map_end);
}

}  // namespace highwater::connect
