// The expected values come from Apache Kafka 4.3.1's RemoteLogMetadataSerde and RemoteLogMetadataTopicPartitioner.
#include "broker/machines/tiering/metadata_records.h"

#include <doctest/doctest.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "broker/machines/tiering/test_segments.h"

namespace highwater::tiering {
namespace {

constexpr Uuid topic_id = Uuid::from_halves(0xfedcba9876543210, 0x8123456789abcdef);

std::vector<std::uint8_t> value_of(const SegmentChange& change) {
  return encode_record({"orders", {topic_id, 3}}, change);
}

void check_bytes(const SegmentChange& change, std::string_view type, std::string_view rest) {
  const std::vector<std::uint8_t> value = value_of(change);
  const std::string_view id =
      "076f7264657273fedcba98765432108123456789abcdef00000003000000000000000007000000000000000100";
  CHECK(fmt::format("{:02x}", fmt::join(value, "")) == fmt::format("01{}00{}{}", type, id, rest));
  CHECK(decode_record(value).value() == MetadataRecord{{"orders", {topic_id, 3}}, change});
  for (std::size_t size = 0; size < value.size(); ++size)
    CHECK(!decode_record(ByteView(value).first(size)).has_value());
}

TEST_CASE("records have Apache's bytes, and no shorter prefix is one") {
  RemoteSegment segment = test_segment(1, 10, 20, {{4, 10}, {6, 15}});
  segment.broker = 2;
  segment.event_timestamp_ms = 1000;
  check_bytes(segment, "00",
              "000000000000000a000000000000001300000002000000000000001300000000000003e8"
              "0300000004000000000000000a0000000006000000000000000f0000000064000001000101");
  check_bytes(SegmentUpdate{test_id(1), SegmentState::copy_finished, 2, 2000, "ab"}, "01",
              "0000000200000000000007d00361620100");
}

TEST_CASE("partitions are mapped as Apache maps them") {
  CHECK(metadata_partition_of({topic_id, 0}, 50) == 28);
  CHECK(metadata_partition_of({topic_id, 1}, 50) == 23);
  CHECK(metadata_partition_of({topic_id, 2}, 50) == 4);
  CHECK(metadata_partition_of({topic_id, 1000}, 50) == 37);
}

TEST_CASE("epochs without records are left out, and impossible segments are refused") {
  const auto decoded = decode_record(value_of(test_segment(1, 10, 20, {{3, 15}, {1, 10}, {2, 15}, {4, 20}})));
  CHECK(std::get<RemoteSegment>(decoded.value()->change).epochs == std::vector<log::EpochEntry>{{1, 10}, {3, 15}});
  CHECK(!decode_record(value_of(test_segment(1, 10, 20, {{-1, 10}}))).has_value());
  CHECK(!decode_record(value_of(test_segment(1, 10, 10))).has_value());
  CHECK(!decode_record(value_of(test_segment(1, -1, 10))).has_value());
  CHECK(!decode_record(value_of(test_update(1, static_cast<SegmentState>(4)))).has_value());
}

TEST_CASE("the types that no broker writes are ignored, and unknown ones are refused") {
  CHECK(!decode_record(std::vector<std::uint8_t>{1, 2, 0}).value().has_value());
  CHECK(!decode_record(std::vector<std::uint8_t>{1, 4, 0}).has_value());
  CHECK(!decode_record(std::vector<std::uint8_t>{1, 0, 1}).has_value());
}

}  // namespace
}  // namespace highwater::tiering
