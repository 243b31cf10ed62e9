#include "client/consumer/fetched_records.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "common/protocol/records/batch_builder.h"
#include "common/protocol/records/control_records.h"

namespace highwater::client {
namespace {

using Bytes = std::vector<std::uint8_t>;

records::BatchOptions options_of(Offset offset, ProducerId producer) {
  records::BatchOptions options;
  options.base_offset = offset;
  options.producer_id = producer;
  options.producer_epoch = 0;
  options.base_sequence = 0;
  options.transactional = producer != no_producer_id;
  return options;
}

Bytes batch(Offset offset, ProducerId producer, const std::vector<std::string>& values) {
  records::BatchBuilder builder(options_of(offset, producer));
  for (const std::string& value : values) builder.append({1, {}, records::Nullable::of(as_bytes(value)), {}});
  return builder.finish();
}

Bytes marker(Offset offset, ProducerId producer, records::ControlType outcome) {
  return records::end_txn_batch(options_of(offset, producer), outcome, 0, 1);
}

std::vector<std::string> values_of(const std::vector<Bytes>& batches, Offset position,
                                   std::vector<AbortedTransaction> aborted) {
  FetchedBatches fetched{.topic = "t", .position = position, .frame = {}, .batches = {}, .aborted = std::move(aborted)};
  for (const Bytes& bytes : batches) fetched.batches.emplace_back(bytes);
  FetchedRecords reader(fetched);
  std::vector<std::string> values;
  for (;;) {
    const auto record = reader.next();
    REQUIRE(record.has_value());
    if (!*record) return values;
    values.emplace_back(as_text((*record)->record.value.bytes));
  }
}

TEST_CASE("records before the position are passed by") {
  const std::vector<Bytes> batches = {batch(0, no_producer_id, {"a", "b", "c"}), batch(3, no_producer_id, {"d"})};
  CHECK(values_of(batches, 1, {}) == std::vector<std::string>{"b", "c", "d"});
}

// Of magic 1, without a key. Its checksum is the fetcher's concern.
Bytes legacy_entry(Offset offset, std::string_view value) {
  Bytes bytes(34);
  bytes[7] = static_cast<std::uint8_t>(offset);
  bytes[11] = static_cast<std::uint8_t>(22 + value.size());
  bytes[records::header::magic] = 1;
  std::fill_n(bytes.begin() + 26, 4, 0xff);
  bytes[33] = static_cast<std::uint8_t>(value.size());
  bytes.insert(bytes.end(), value.begin(), value.end());
  return bytes;
}

TEST_CASE("entries of an old format are read among current batches, and have no leader epoch") {
  const std::vector<Bytes> batches = {legacy_entry(0, "a"), legacy_entry(1, "b"), batch(2, no_producer_id, {"c"})};
  CHECK(values_of(batches, 1, {}) == std::vector<std::string>{"b", "c"});
  CHECK(position_after(FetchedBatch(batches[1]), {}) == FetchPosition{2, no_epoch});
}

TEST_CASE("markers are never seen, and neither are the records of aborted transactions") {
  using records::ControlType;
  const std::vector<Bytes> batches = {batch(0, 7, {"lost"}),
                                      batch(1, 8, {"kept"}),
                                      marker(2, 7, ControlType::abort),
                                      batch(3, 7, {"later"}),
                                      marker(4, 8, ControlType::commit),
                                      marker(5, 7, ControlType::commit),
                                      batch(6, no_producer_id, {"plain"})};
  CHECK(values_of(batches, 0, {{7, 0}}) == std::vector<std::string>{"kept", "later", "plain"});
  CHECK(values_of(batches, 0, {}) == std::vector<std::string>{"lost", "kept", "later", "plain"});
}

}  // namespace
}  // namespace highwater::client
