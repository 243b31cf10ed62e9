// tests/connect/interop/iceberg_scan_test.py reads whole tables of other writers.
#include <doctest/doctest.h>
#include <zlib.h>

#include <algorithm>
#include <bit>
#include <string>

#include "connect/connectors/iceberg/scan/columns.h"
#include "connect/connectors/iceberg/scan/deletion_vector.h"

namespace highwater::connect::iceberg_scan {
namespace {

using namespace std::string_literals;

Result<Value> initial_default(const Json& type, const Json& value) {
  const Json field = Json::object({{"id", 1}, {"name", "c"}, {"type", type}, {"initial-default", value}});
  return default_of(parse_columns(Json::object({{"fields", Json::array({field})}})).value().at(0));
}

std::string framed(const std::string& bitmaps) {
  const std::string content = "\xd1\xd3\x39\x64" + bitmaps;
  const auto big_endian = [](unsigned long number) {
    const std::uint32_t swapped = std::byteswap(static_cast<std::uint32_t>(number));
    return std::string(reinterpret_cast<const char*>(&swapped), sizeof swapped);
  };
  return big_endian(content.size()) + content +
         big_endian(crc32_z(0, reinterpret_cast<const Bytef*>(content.data()), content.size()));
}

TEST_CASE("initial defaults have the units of their columns") {
  CHECK(initial_default("date", "1969-12-31").value() == Value::int64(-1));
  CHECK(initial_default("time", "01:00").value() == Value::int64(3'600'000'000));
  CHECK(initial_default("timestamp", "1970-01-02T00:00:01.5").value() == Value::int64(86'401'500'000));
  CHECK(initial_default("timestamptz_ns", "1970-01-01T00:00:00.000000007+00:00").value() == Value::int64(7));
  CHECK(initial_default("decimal(9, 2)", "14.20").value() == Value::decimal(serde::Decimal(1420, 2)));
  CHECK(initial_default("fixed[2]", "00FF").value() == Value::bytes("\0\xff"s));
  CHECK(initial_default("string", nullptr).value().is_null());
  CHECK_FALSE(initial_default("date", "2023-02-30"));
  CHECK_FALSE(initial_default("timestamp_ns", "9999-01-01T00:00:00"));
  CHECK_FALSE(initial_default("binary", "abc"));
}

TEST_CASE("a deletion vector has runs and single positions, and a checksum") {
  // One bitmap with two containers: a run from 3 to 5, and the position 65,536 + 9.
  const std::string bitmaps =
      "\1\0\0\0\0\0\0\0"s + "\0\0\0\0"s + "\x3b\x30\1\0\1"s + "\0\0\2\0\1\0\0\0"s + "\1\0\3\0\2\0"s + "\x09\0"s;
  std::vector<bool> deleted(70'000);
  REQUIRE(read_deletion_vector(framed(bitmaps), deleted));
  CHECK(std::ranges::count(deleted, true) == 4);
  CHECK((deleted[3] && deleted[4] && deleted[5] && deleted[65'545]));
  for (std::size_t size = 0; size < bitmaps.size(); ++size)
    CHECK_FALSE(read_deletion_vector(framed(bitmaps.substr(0, size)), deleted));
  std::string damaged = framed(bitmaps);
  damaged[damaged.size() - 6] ^= 1;
  CHECK_FALSE(read_deletion_vector(damaged, deleted));
}

}  // namespace
}  // namespace highwater::connect::iceberg_scan
