#include <doctest/doctest.h>

#include "cli/kafka/dump_log/dump_index.h"
#include "cli/kafka/dump_log/dump_segment.h"

namespace highwater::tools {
namespace {

ByteView bytes_of(std::string_view text) { return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()}; }

// An entry of an offset index that names a place where nothing begins.
constexpr std::string_view lost_entry("\0\0\0\1\0\0\0\5", 8);

TEST_CASE("decoders are known by the names of their classes") {
  CHECK(read_decoder("org.apache.kafka.tools.api.LongDecoder") == Decoder::long_integer);
  CHECK_FALSE(read_decoder("LongDecoder").has_value());
}

TEST_CASE("a file without any batch is printed as damage, and has no gaps") {
  Gaps gaps;
  CHECK(print_segment(bytes_of(std::string(100, 'x')), "0.log", {}, gaps).has_value());
  CHECK(gaps.empty());
}

TEST_CASE("an offset index that names a place beyond its segment is refused") {
  CHECK_FALSE(print_offset_index(bytes_of(lost_entry), {}, {.base = 0, .path = "0.index"}).has_value());
}

TEST_CASE("a time index that names an offset its segment does not have is told") {
  const std::string entry = std::string("\0\0\0\0\0\0\0\7", 8) + std::string("\0\0\0\1", 4);
  const auto mismatches =
      print_time_index(bytes_of(entry), bytes_of(lost_entry), {}, {.base = 0, .path = "0.timeindex"});
  REQUIRE(mismatches.has_value());
  CHECK(mismatches->offsets.size() == 1);
}

}  // namespace
}  // namespace highwater::tools
