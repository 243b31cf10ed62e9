#include "broker/recovery/repair/patch.h"

#include <doctest/doctest.h>

#include "common/protocol/records/batch_builder.h"

namespace highwater::engine {
namespace {

constexpr std::size_t batch_bytes = 69;
constexpr Offset committed = 100;

Slice batches_at(std::initializer_list<Offset> offsets, Epoch epoch = 1) {
  std::vector<std::uint8_t> bytes;
  for (const Offset offset : offsets) {
    records::BatchOptions options;
    options.base_offset = offset;
    options.leader_epoch = epoch;
    records::NewRecord record;
    record.value = records::Nullable::of(as_bytes("v"));
    for (const std::uint8_t byte : records::single_record_batch(options, record)) bytes.push_back(byte);
  }
  return Slice::copy_of(bytes);
}

Patch three_offsets(std::optional<Offset> only_batch = {}) {
  return {{.end = 3 * batch_bytes, .first = 10, .past = 13, .only_batch = only_batch}, 0, Patch::End::fixed};
}

TEST_CASE("a second peer continues where the first is damaged") {
  Patch patch = three_offsets();
  Slice damaged = batches_at({10, 11, 12});
  damaged.writable()[batch_bytes + 30] ^= 1;
  CHECK(patch.take(damaged, committed, {}).value().size() == 1);
  CHECK_FALSE(patch.take(damaged.part(batch_bytes, 2 * batch_bytes), committed, {}).has_value());
  CHECK(patch.take(batches_at({11, 12, 13}), committed, {}).value().size() == 2);
  CHECK((patch.is_complete() && patch.fills_range({}) && patch.bytes() == 3 * batch_bytes));
}

TEST_CASE("a peer that has not committed the range, or lacks an offset, is no good copy") {
  Patch patch = three_offsets();
  CHECK_FALSE(patch.take(batches_at({10, 11}), 12, {}).has_value());
  CHECK_FALSE(patch.take({}, committed, {}).has_value());
  CHECK(patch.take(batches_at({10, 12}), committed, {}).has_value());
  CHECK_FALSE(patch.fills_range({}));
}

TEST_CASE("uncommitted batches are taken only if they are of the epoch that ours were") {
  const DamagedRange range{.end = batch_bytes, .first = 10, .past = 11, .epoch = 2};
  CHECK_FALSE(Patch(range, 0, Patch::End::fixed).take(batches_at({10}, 1), 0, {}).has_value());
  CHECK(Patch(range, 0, Patch::End::fixed).take(batches_at({10}, 2), 0, {}).has_value());
}

TEST_CASE("missing batches are taken until the segment is full") {
  const DamagedRange range{.begin = 500, .end = 500, .first = 10, .past = 13, .fault = Fault::missing};
  Patch patch(range, 0, Patch::End::fixed, 2 * batch_bytes + 1);
  CHECK(patch.take(batches_at({10, 11, 12}), committed, {}).value().size() == 2);
  CHECK((patch.is_complete() && patch.is_shortened() && patch.fills_range({}) && patch.range().past == 12));
}

TEST_CASE("a compacted log gets back only the batch that it had") {
  const BatchRules compacted{.is_compacted = true};
  Patch patch = three_offsets(11);
  const auto taken = patch.take(batches_at({10, 11, 12}), committed, compacted).value();
  REQUIRE(taken.size() == 1);
  CHECK(records::BatchView(taken.front().view()).base_offset() == 11);

  Patch overwritten = three_offsets(11);
  CHECK(overwritten.take(batches_at({40}), committed, compacted).value().empty());
  CHECK(overwritten.is_complete());
}

TEST_CASE("a peer that has compacted more or less cannot patch a compacted log") {
  const BatchRules compacted{.is_compacted = true};
  const auto fills = [&](const Slice& fetched) {
    Patch patch({.end = 2 * batch_bytes, .first = 10, .past = 13}, 0, Patch::End::fixed);
    REQUIRE(patch.take(fetched, committed, compacted).has_value());
    return patch.fills_range(compacted);
  };
  CHECK(fills(batches_at({10, 12})));
  CHECK_FALSE(fills(batches_at({10, 11, 12})));
  CHECK_FALSE(fills(batches_at({12})));
  CHECK_FALSE(fills(batches_at({40})));
}

TEST_CASE("the epochs of a patch correct the cache") {
  Patch patch = three_offsets();
  REQUIRE(patch.take(batches_at({10, 11, 12}, 2), committed, {}).has_value());
  const auto cache = [](std::string_view text) { return log::EpochCache::from_checkpoint_text(text).value(); };
  CHECK_FALSE(corrected_epochs(cache("0\n2\n1 0\n2 10\n"), patch).has_value());
  const auto corrected = corrected_epochs(cache("0\n3\n1 0\n2 13\n5 20\n"), patch);
  CHECK(corrected.value_or(log::EpochCache()).checkpoint_text() == "0\n3\n1 0\n2 10\n5 20\n");
}

}  // namespace
}  // namespace highwater::engine
