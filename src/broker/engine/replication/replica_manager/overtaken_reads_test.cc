// A large fetch whose segment is removed while it reads.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "broker/engine/test_node/test_rig.h"
#include "common/io/readable_file_handle.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {
namespace {

// Batches of two records and of equal size, so that a position in one segment begins a batch in the other too.
constexpr Offset overtaken_segment_records = 200;

LogStore& overtaken_store(TestNode& node) { return node.host().find(test_partition())->store(); }

io::Task<void> write_two_equal_segments(TestNode& node) {
  co_await node.start(1, 0);
  const std::string value(10'000, 'v');
  LogStore& store = overtaken_store(node);
  while (store.end() < 2 * overtaken_segment_records) {
    Slice batch = test_batch({value, value});
    const AppendOutcome appended = co_await node.append(std::move(batch));
    REQUIRE(appended.error == ErrorCode::none);
    if (store.end() != overtaken_segment_records) continue;
    const bool has_rolled = co_await store.roll_at(store.end());
    REQUIRE(has_rolled);
  }
  co_await node.stop();
}

io::Future<std::vector<ReadOutcome>> begin_large_fetch(TestNode& node, Offset from) {
  const ReadOptions options{.deadline = node.reactor().now(), .may_stay_in_file = true};
  return node.router().read({{.partition = test_partition(), .offset = from, .max_bytes = 256 << 10}}, options);
}

Offset first_base_offset(const ReadOutcome& outcome) {
  REQUIRE(outcome.size() >= sizeof(Offset));
  if (outcome.file.length == 0) return records::load_be<Offset>(outcome.records.front().data());
  Slice bytes = Slice::allocate(sizeof(Offset));
  const auto& file = static_cast<const io::ReadableFileHandle&>(*outcome.file.file);
  REQUIRE(file.read(outcome.file.offset, bytes.writable()) == bytes.size());
  return records::load_be<Offset>(bytes.data());
}

io::Task<void> fetch_each_batch_of_second_segment(TestNode& node) {
  for (Offset from = overtaken_segment_records; from < 2 * overtaken_segment_records; from += 2) {
    const auto outcomes = co_await begin_large_fetch(node, from);
    REQUIRE(first_base_offset(outcomes.front()) == from);
  }
}

io::Task<void> remove_segment_during_fetch(TestNode& node) {
  disk_of(node).conditions().cold_ppm = 0;
  co_await node.start(1, 1);
  co_await fetch_each_batch_of_second_segment(node);
  const auto reads_before = node.host().counters().store.checked_runs;
  auto overtaken = begin_large_fetch(node, 101);
  while (node.host().counters().store.checked_runs == reads_before) co_await pause(node, Duration::from_us(1));
  REQUIRE_FALSE(overtaken.is_ready());
  REQUIRE(overtaken_store(node).move_start(overtaken_segment_records).has_value());
  co_await overtaken_store(node).remove_below_start();
  const auto outcomes = co_await std::move(overtaken);
  REQUIRE(outcomes.front().error == ErrorCode::offset_out_of_range);
  co_await fetch_each_batch_of_second_segment(node);
}

TEST_CASE("a read of a segment that is removed meanwhile is out of range, and leaves the runs of the next one alone") {
  Rig rig;
  rig.run(write_two_equal_segments);
  rig.run(remove_segment_during_fetch);
}

}  // namespace
}  // namespace highwater::engine
