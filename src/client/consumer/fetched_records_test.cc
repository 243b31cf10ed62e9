#include "client/consumer/fetched_records.h"

#include <doctest/doctest.h>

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
