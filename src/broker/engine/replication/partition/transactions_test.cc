// What committed readers may see, and when: nothing undecided, and everything that was decided.
#include <doctest/doctest.h>

#include "broker/engine/test_node/test_rig.h"
#include "common/protocol/records/control_records.h"

namespace highwater::engine {
namespace {

records::BatchOptions of_producer(ProducerId producer) {
  records::BatchOptions options;
  options.producer_id = producer;
  options.producer_epoch = 0;
  options.base_sequence = 0;
  options.transactional = true;
  return options;
}

io::Task<Offset> append(TestNode& node, Slice records, WriteRight right) {
  std::vector<AppendPart> parts;
  parts.push_back({test_partition(), std::move(records), right});
  AppendOptions options;
  options.deadline = node.reactor().now() + Duration::from_seconds(30);
  auto outcomes = co_await node.router().append(std::move(parts), options);
  REQUIRE(outcomes.front().error == ErrorCode::none);
  co_return outcomes.front().base_offset;
}

// The first write of a transaction.
io::Task<Offset> begin(TestNode& node, ProducerId producer) {
  Slice batch = test_batch({"of a transaction"}, 1000, of_producer(producer));
  const WriteRight right{.verification = Verification::waived};
  const Offset first = co_await append(node, std::move(batch), right);
  co_return first;
}

io::Task<Offset> end(TestNode& node, ProducerId producer, records::ControlType outcome) {
  records::BatchOptions options = of_producer(producer);
  options.base_sequence = records::no_sequence;
  const auto marker = records::end_txn_batch(options, outcome, 0, 1000);
  const WriteRight right{.origin = records::AppendOrigin::coordinator};
  const Offset at = co_await append(node, Slice::copy_of(marker), right);
  co_return at;
}

io::Task<ReadOutcome> read_committed(TestNode& node, Offset from) {
  std::vector<ReadPart> parts(1);
  parts[0].partition = test_partition();
  parts[0].offset = from;
  parts[0].max_bytes = 1 << 20;
  ReadOptions options;
  options.isolation = Isolation::read_committed;
  options.deadline = node.reactor().now();
  auto outcomes = co_await node.router().read(std::move(parts), options);
  co_return std::move(outcomes.front());
}

io::Task<Offset> latest_committed(TestNode& node) {
  std::vector<OffsetQuery> queries(1);
  queries[0].partition = test_partition();
  auto answers = co_await node.router().find_offsets(std::move(queries), Isolation::read_committed);
  CHECK(answers.front().error == ErrorCode::none);
  co_return answers.front().offset;
}

// Refused, and taken back from the log.
io::Task<void> append_on_full_disk(TestNode& node) {
  io::sim::Disk& disk = disk_of(node);
  const std::uint64_t before = disk.conditions().capacity;
  disk.conditions().capacity = disk.used() + 100;
  const AppendOutcome refused = co_await node.append(one_record(std::string(9000, 'x')));
  CHECK(refused.error == ErrorCode::kafka_storage_error);
  disk.conditions().capacity = before;
}

io::Task<void> decide_and_fill(TestNode& node) {
  co_await node.start(1, 0);
  (void)co_await begin(node, 9);
  (void)co_await end(node, 9, records::ControlType::commit);
  co_await append_on_full_disk(node);
  const ReadOutcome read = co_await read_committed(node, 0);
  CHECK(read.last_stable_offset == 2);
  CHECK(values_in(read).size() == 2);
}

TEST_CASE("what was committed stays readable on a full disk") {
  Rig rig;
  rig.run(decide_and_fill);
}

io::Task<void> watch_undecided(TestNode& node, Offset first) {
  while (!node.stopped) {
    const ReadOutcome read = co_await read_committed(node, first);
    REQUIRE(read.records.empty());
    REQUIRE(read.last_stable_offset <= first);
    co_await pause(node, Duration::from_us(3));
  }
}

io::Task<void> leave_open_and_fill(TestNode& node) {
  co_await node.start(1, 0);
  (void)co_await begin(node, 9);
  (void)co_await end(node, 9, records::ControlType::abort);
  const Offset first = co_await begin(node, 10);
  node.tasks.spawn(watch_undecided(node, first));
  for (int i = 0; i < 3; ++i) co_await append_on_full_disk(node);
  node.stopped = true;
}

TEST_CASE("a log that is cut back for want of space shows nobody an open transaction") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Rig rig(seed);
    rig.run(leave_open_and_fill);
  }
}

io::Task<void> delete_into_transaction(TestNode& node) {
  co_await node.start(1, 0);
  (void)co_await begin(node, 9);
  for (int i = 0; i < 4; ++i) (void)co_await node.append(one_record("plain"));
  Offset latest = co_await latest_committed(node);
  CHECK(latest == 0);
  std::vector<DeleteQuery> queries(1);
  queries[0] = {test_partition(), 3, node.reactor().now() + Duration::from_seconds(1)};
  const auto deleted = co_await node.router().delete_records(std::move(queries));
  CHECK(deleted.front().log_start == 3);
  latest = co_await latest_committed(node);
  CHECK(latest == 3);
  const ReadOutcome read = co_await read_committed(node, latest);
  CHECK(read.error == ErrorCode::none);
  CHECK(read.last_stable_offset == 3);
}

TEST_CASE("the last stable offset is never below the start of the log") {
  Rig rig;
  rig.run(delete_into_transaction);
}

}  // namespace
}  // namespace highwater::engine
