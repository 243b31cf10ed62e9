#include "cli/commands/segment_messages.h"

#include <doctest/doctest.h>

#include "common/protocol/records/control_records.h"

namespace highwater::tools {
namespace {

using records::ControlType;

struct Segment {
  void add(const std::vector<std::uint8_t>& batch) { bytes.insert(bytes.end(), batch.begin(), batch.end()); }
  static records::BatchOptions options_of(ProducerId producer) {
    records::BatchOptions options;
    if (producer == no_producer_id) return options;
    options.producer_id = producer;
    options.producer_epoch = 0;
    options.transactional = true;
    return options;
  }
  void write(std::string_view value, ProducerId producer = no_producer_id) {
    records::NewRecord record;
    record.timestamp = 77;
    record.value = records::Nullable::of(as_bytes(value));
    add(records::single_record_batch(options_of(producer), record));
  }
  void end(ProducerId producer, ControlType outcome) {
    add(records::end_txn_batch(options_of(producer), outcome, 0, 77));
  }

  std::vector<std::uint8_t> bytes;
};

TEST_CASE("only records that are known to be committed come out of a segment") {
  Segment segment;
  segment.write("aborted", 1);
  segment.write("plain");
  segment.write("undecided", 2);
  segment.end(1, ControlType::abort);
  segment.write("committed", 1);
  segment.end(1, ControlType::commit);
  auto messages = SegmentMessages::open(segment.bytes);
  REQUIRE(messages.has_value());
  CHECK(messages->aborted() + messages->undecided() == 2);
  std::vector<std::string> values;
  while (const auto message = messages->next()) {
    CHECK(message->timestamp == 77);
    CHECK(!message->key.has_value());
    values.push_back(message->value.value());
  }
  CHECK(values == std::vector<std::string>{"plain", "committed"});
}

TEST_CASE("a damaged or incomplete segment is refused as a whole") {
  Segment segment;
  segment.write("first");
  segment.write("second");
  SUBCASE("a flipped bit") { segment.bytes[segment.bytes.size() - 2] ^= 1; }
  SUBCASE("cut short") { segment.bytes.pop_back(); }
  CHECK(!SegmentMessages::open(segment.bytes).has_value());
}

}  // namespace
}  // namespace highwater::tools
