#include <doctest/doctest.h>

#include "broker/engine/test_node/test_rig.h"

namespace highwater::engine {
namespace {

// One record that takes about 20 KiB when it is compressed.
Slice zstd_batch(Random& random, std::size_t padding = 0) {
  std::string value(20 << 10, ' ');
  for (char& byte : value) byte = static_cast<char>(random.next());
  records::BatchOptions options;
  options.codec = records::Codec::zstd;
  return test_batch({value + std::string(padding, ' ')}, 1000, options);
}

io::Task<void> append_zstd_slowly(TestNode& node) {
  co_await node.start(1, 0);
  for (int i = 0; i < 10; ++i) {
    const AppendOutcome outcome = co_await node.append(zstd_batch(node.reactor().random()));
    CHECK(outcome.base_offset == i);
    co_await pause(node, Duration::from_ms(10));
  }
  CHECK(node.host().counters().partitions.validations_offloaded == 0);
}

TEST_CASE("a light load is decompressed on the loop") {
  Rig rig;
  rig.run(append_zstd_slowly);
}

io::Task<void> append_zstd_burst(TestNode& node) {
  constexpr std::size_t corrupt = 11;
  constexpr std::size_t expanding = 21;
  co_await node.start(1, 0);
  AppendOptions options;
  options.deadline = node.reactor().now() + Duration::from_seconds(30);
  std::vector<io::Future<std::vector<AppendOutcome>>> calls;
  for (std::size_t i = 0; i < 40; ++i) {
    Slice batch = i % 4 == 0 ? one_record("small") : zstd_batch(node.reactor().random(), i == expanding ? 20 << 20 : 0);
    if (i == corrupt) batch.writable().back() ^= 1;
    calls.push_back(node.router().append({{test_partition(), std::move(batch)}}, options));
  }
  Offset next = 0;
  std::int64_t appended_ms = 0;
  for (std::size_t i = 0; i < calls.size(); ++i) {
    const auto outcomes = co_await std::move(calls[i]);
    CHECK(outcomes.front().error == (i == corrupt ? ErrorCode::corrupt_message : ErrorCode::none));
    if (i == corrupt) continue;
    CHECK(outcomes.front().base_offset == next++);
    CHECK(outcomes.front().log_append_time_ms >= std::exchange(appended_ms, outcomes.front().log_append_time_ms));
  }
  CHECK(node.host().counters().partitions.validations_offloaded == 27);
  CHECK(node.host().counters().partitions.validations_sliced == 1);
}

TEST_CASE("a burst is decompressed off the loop, and keeps its order of offsets and append times") {
  configs::TopicSettings settings;
  settings.message_timestamp_type = configs::TimestampType::log_append_time;
  Rig rig(1, settings);
  rig.run(append_zstd_burst);
}

}  // namespace
}  // namespace highwater::engine
