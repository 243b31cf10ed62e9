#include "connect/verify/comparison/geometry.h"

#include <fmt/core.h>

#include <bit>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <limits>
#include <optional>

#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/json/json.h"
#include "connect/api/scanning.h"

namespace highwater::connect::comparison {
namespace {

constexpr int max_geometry_depth = 64;
constexpr std::uint64_t point_type = 1;
// In the type code of extended WKB.
constexpr std::uint64_t z_flag = 1U << 31, m_flag = 1U << 30, srid_flag = 1U << 29;

// An empty point has NaN as its coordinates, whose bits differ between systems.
void append_coordinate(std::string& out, double number) {
  if (std::isnan(number)) number = std::numeric_limits<double>::quiet_NaN();
  append_little_endian(out, std::bit_cast<std::uint64_t>(number), 8);
}

class WkbReader {
 public:
  WkbReader(std::string_view bytes, std::int64_t srid) : rest_(bytes), srid_(srid) {}

  bool append_to(std::string& out) {
    read_geometry(0);
    if (!is_valid_ || !rest_.empty()) return false;
    out += fmt::format("SRID={};", srid_);
    append_hex(out, result_);
    return true;
  }

 private:
  std::uint64_t take(std::size_t bytes) {
    is_valid_ = is_valid_ && rest_.size() >= bytes;
    if (!is_valid_) return 0;
    const std::uint64_t number = read_big_endian(rest_.substr(0, bytes));
    rest_.remove_prefix(bytes);
    return is_little_endian_ ? std::byteswap(number) >> (64 - (8 * bytes)) : number;
  }

  std::uint64_t copy_count() {
    const std::uint64_t count = take(4);
    append_little_endian(result_, count, 4);
    return count;
  }

  void copy_coordinates(std::uint64_t count) {
    for (; count > 0 && is_valid_; --count) append_coordinate(result_, std::bit_cast<double>(take(8)));
  }

  void read_geometry(int depth) {
    const std::uint64_t order = take(1);
    is_valid_ = is_valid_ && order <= 1 && depth < max_geometry_depth;
    is_little_endian_ = order == 1;
    const std::uint64_t code = take(4);
    if ((code & srid_flag) != 0) srid_ = static_cast<std::int32_t>(take(4));
    const std::uint64_t type = (code & 0xffff) % 1000;
    const std::uint64_t axes =
        ((code & 0xffff) / 1000) | ((code & z_flag) != 0 ? 1 : 0) | ((code & m_flag) != 0 ? 2 : 0);
    const std::uint64_t dimensions = 2 + (axes & 1) + ((axes >> 1) & 1);
    result_ += '\1';
    append_little_endian(result_, type + (1000 * axes), 4);
    const bool is_line = type == 2 || type == 8, has_rings = type == 3 || type == 17;
    if (type == point_type || is_line) return copy_coordinates(dimensions * (is_line ? copy_count() : 1));
    for (std::uint64_t parts = copy_count(); parts > 0 && is_valid_; --parts)
      has_rings ? copy_coordinates(dimensions * copy_count()) : read_geometry(depth + 1);
  }

  std::string_view rest_;
  std::int64_t srid_;
  std::string result_;
  bool is_little_endian_ = true;
  bool is_valid_ = true;
};

// (X,Y)
std::optional<std::string> wkb_of_point(std::string_view text) {
  std::string wkb = "\1";
  append_little_endian(wkb, point_type, 4);
  const char* next = text.data();
  const char* const last = text.data() + text.size();
  for (const char delimiter : {',', ')'}) {
    double number = 0;
    const auto [end, error] = std::from_chars(next + 1, last, number);
    if (error != std::errc() || end == last || *end != delimiter) return std::nullopt;
    append_coordinate(wkb, number);
    next = end;
  }
  return next + 1 == last ? std::optional(wkb) : std::nullopt;
}

}  // namespace

bool append_geometry(std::string& out, std::string_view text) {
  constexpr std::string_view prefix = "SRID=";
  std::optional<std::int64_t> srid = 0;
  std::optional<std::string> wkb;
  if (text.starts_with('(')) {
    wkb = wkb_of_point(text);
  } else if (text.starts_with('{')) {
    const Json object = Json::parse(text).value_or(Json());
    srid = object["srid"].as_int().value_or(0);
    wkb = crypto::decode_base64(object["wkb"].text());
  } else if (const std::size_t end = text.find(';'); text.starts_with(prefix) && end != std::string_view::npos) {
    srid = whole_number<std::int64_t>(text.substr(prefix.size(), end - prefix.size()));
    wkb = bytes_of_hex(text.substr(end + 1));
  } else {
    wkb = bytes_of_hex(text);
  }
  return srid && wkb && WkbReader(*wkb, *srid).append_to(out);
}

bool append_stored_geometry(std::string& out, std::string_view bytes) {
  if (bytes.size() < 4) return false;
  const std::uint32_t srid = std::byteswap(static_cast<std::uint32_t>(read_big_endian(bytes.substr(0, 4))));
  return WkbReader(bytes.substr(4), static_cast<std::int32_t>(srid)).append_to(out);
}

}  // namespace highwater::connect::comparison
