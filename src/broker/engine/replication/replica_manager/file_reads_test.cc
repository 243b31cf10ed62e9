// Large fetches from segment files: where and how often their bytes are checked.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "broker/engine/test_node/test_rig.h"
#include "common/io/readable_file_handle.h"
#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/control_records.h"

namespace highwater::engine {
namespace {

constexpr const char* only_segment = "/data/topic-0/00000000000000000000.log";
constexpr std::size_t fetch_size = 256 << 10;
constexpr std::uint64_t history_bytes = 12 << 20;

std::uint64_t checked_bytes(TestNode& node) { return node.host().counters().store.checked_bytes; }
std::uint64_t checked_runs(TestNode& node) { return node.host().counters().store.checked_runs; }
LogStore& only_store(TestNode& node) { return node.host().find(test_partition())->store(); }

io::Cached cached_at(TestNode& node, std::uint64_t position, std::uint64_t length) {
  return io::sim::Disk::cached(*disk_of(node).open(only_segment, io::OpenMode::read).value(), position, length);
}

// Batches of two records, from 200 bytes to 128 KiB.
io::Task<void> append_history(TestNode& node) {
  co_await node.start(1, 0);
  Random random(1);
  while (only_store(node).segments().size_bytes() < history_bytes) {
    const std::string value(64 + random.below(std::uint64_t{64} << random.below(11)), 'v');
    Slice batch = test_batch({value, value});
    const AppendOutcome appended = co_await node.append(std::move(batch));
    REQUIRE(appended.error == ErrorCode::none);
  }
}

io::Task<void> write_history(TestNode& node) {
  co_await append_history(node);
  co_await node.stop();
}

io::Task<void> reopen(TestNode& node) {
  disk_of(node).conditions().cold_ppm = 0;
  co_await node.start(1, 1);
}

struct Fetched {
  ErrorCode error = ErrorCode::none;
  std::string bytes;
  Offset next = 0;
  std::size_t aborted = 0;
};

// Also checks that the batches are sound, begin with the one that holds `from`, and leave none out.
io::Task<Fetched> fetch(TestNode& node, Offset from, std::size_t max_bytes = fetch_size,
                        Isolation isolation = Isolation::read_uncommitted) {
  std::vector<ReadPart> parts{{.partition = test_partition(), .offset = from, .max_bytes = max_bytes}};
  const ReadOptions options{.isolation = isolation, .deadline = node.reactor().now(), .may_stay_in_file = true};
  const auto outcomes = co_await node.router().read(std::move(parts), options);
  const ReadOutcome& outcome = outcomes.front();
  Fetched got{.error = outcome.error, .next = from, .aborted = outcome.aborted.size()};
  for (const Slice& slice : outcome.records) got.bytes += as_text(slice.view());
  if (const FilePart& part = outcome.file; part.length != 0) {
    got.bytes.resize(part.length);
    const MutableBytes buffer(reinterpret_cast<std::uint8_t*>(got.bytes.data()), part.length);
    REQUIRE(static_cast<const io::ReadableFileHandle&>(*part.file).read(part.offset, buffer) == part.length);
  }
  records::BatchScanner scanner(as_bytes(got.bytes));
  while (const auto batch = scanner.next()) {
    const records::BatchView view = batch->view();
    REQUIRE((view.crc_ok() && view.base_offset() <= got.next && view.last_offset() >= got.next));
    REQUIRE((batch->position == 0 || scanner.position() <= max_bytes));
    got.next = view.last_offset() + 1;
  }
  REQUIRE(scanner.position() == got.bytes.size());
  REQUIRE((got.error != ErrorCode::none || (got.next > from && got.next == outcome.next_offset)));
  co_return got;
}

// Until the end or the first error.
io::Task<Fetched> consume(TestNode& node, std::size_t max_bytes = fetch_size) {
  Fetched all;
  while (all.error == ErrorCode::none && all.next < only_store(node).end()) {
    const Fetched got = co_await fetch(node, all.next, max_bytes);
    all = {got.error, std::move(all.bytes) + got.bytes, got.next};
  }
  co_return all;
}

io::Task<void> consume_whole_log(TestNode& node, std::size_t max_bytes = fetch_size) {
  const Fetched all = co_await consume(node, max_bytes);
  CHECK((all.bytes == disk_of(node).content(only_segment)));
}

void run_on_history(Script script) {
  Rig rig;
  rig.run(write_history);
  rig.run(script);
}

io::Task<void> read_own_pages(TestNode& node) {
  disk_of(node).conditions().cold_ppm = 0;
  co_await append_history(node);
  co_await consume_whole_log(node);
  CHECK_FALSE(only_store(node).segments().holding(0).log.had_disk_read());
  // A read is copied if its first batch is not near an index entry.
  CHECK(checked_bytes(node) < history_bytes / 2);
}

TEST_CASE("pages that this process wrote are sent unchecked, with the exact next offset") {
  Rig rig;
  rig.run(read_own_pages);
}

io::Task<void> read_evicted_own_pages(TestNode& node) {
  disk_of(node).conditions().cold_ppm = 0;
  co_await append_history(node);
  disk_of(node).evict(only_segment, 0, history_bytes);
  (void)co_await fetch(node, 0);
  CHECK((checked_runs(node) == 1 && checked_bytes(node) == 0));
}

TEST_CASE("a thread loads the evicted pages of a recent segment") {
  Rig rig;
  rig.run(read_evicted_own_pages);
}

io::Task<void> reopen_cold(TestNode& node) {
  co_await reopen(node);
  disk_of(node).evict(only_segment, 0, 2 * history_bytes);
}

io::Task<void> read_with_any_size(TestNode& node) {
  co_await reopen_cold(node);
  for (const std::size_t max_bytes : {fetch_size, std::size_t{300'000}, std::size_t{1} << 20, 2 * history_bytes}) {
    co_await consume_whole_log(node, max_bytes);
  }
  Random random(2);
  for (int i = 0; i < 200; ++i) {
    const auto from = static_cast<Offset>(random.below(static_cast<std::uint64_t>(only_store(node).end())));
    (void)co_await fetch(node, from, fetch_size + random.below(fetch_size));
  }
  CHECK(checked_bytes(node) == 0);
}

TEST_CASE("threads check an old segment for readers of any position and fetch size") {
  run_on_history(read_with_any_size);
}

io::Task<void> read_at_random(TestNode& node) {
  co_await node.start(1, 1);
  disk_of(node).conditions().cold_ppm = 20'000;
  Random random(3);
  for (int i = 0; i < 1000; ++i) {
    if (random.below(20) == 0) disk_of(node).evict(only_segment, random.below(history_bytes), random.below(1 << 20));
    const auto from = static_cast<Offset>(random.below(static_cast<std::uint64_t>(only_store(node).end())));
    const Fetched got = co_await fetch(node, from, 1 + random.below(2 * fetch_size));
    CHECK(got.error == ErrorCode::none);
  }
  co_await consume_whole_log(node);
}

TEST_CASE("overlapping reads get the right batches while pages come and go") { run_on_history(read_at_random); }

io::Task<void> damage_after_the_check(TestNode& node) {
  co_await reopen(node);
  co_await consume_whole_log(node);
  REQUIRE(disk_of(node).flip_bit(only_segment, history_bytes / 2, 3));
  co_await pause(node, Duration::from_ms(100));
  const Fetched all = co_await consume(node);
  CHECK(all.error != ErrorCode::none);
  CHECK(all.bytes.size() <= history_bytes / 2);
  CHECK(all.bytes.size() > (history_bytes / 2) - fetch_size);
}

TEST_CASE("a check holds only for a moment, and a run ends before damage") { run_on_history(damage_after_the_check); }

io::Task<void> replace_while_closed(TestNode& node) {
  disk_of(node).conditions().cold_ppm = 0;
  co_await node.start(1, 0);
  const std::string value(10'000, 'v');
  while (only_store(node).segments().size_bytes() < 16 * fetch_size) {  // more than the tail in memory
    Slice batch = test_batch({value});
    const AppendOutcome appended = co_await node.append(std::move(batch));
    REQUIRE(appended.error == ErrorCode::none);
  }
  const auto flushed = co_await only_store(node).flush();
  REQUIRE(flushed.has_value());
  while (node.host().counters().open_files != 0) co_await pause(node, Duration::from_seconds(1));
  std::string copy = disk_of(node).content(only_segment).value_or("");
  copy.at(fetch_size / 2) ^= 1;
  REQUIRE(disk_of(node).put(only_segment, copy));
  const Fetched all = co_await consume(node);
  CHECK(all.error != ErrorCode::none);
  CHECK(all.bytes.size() <= fetch_size / 2);
}

TEST_CASE("a recent segment is checked once its file has been closed") {
  Rig rig;
  const TestNode& node = rig.start(replace_while_closed);
  rig.world.run_for(Duration::from_seconds(120));
  CHECK(node.tasks.size() == 0);
  rig.machine.kill(*rig.process);
}

io::Task<void> write_aborted_transaction(TestNode& node) {
  co_await node.start(1, 0);
  records::BatchOptions of_producer;
  of_producer.producer_id = 7;
  of_producer.producer_epoch = 0;
  of_producer.base_sequence = 0;
  of_producer.transactional = true;
  std::vector<AppendPart> parts;
  parts.push_back({test_partition(),
                   test_batch({std::string(100'000, 'v')}, 1000, of_producer),
                   {.verification = Verification::waived}});
  const AppendOptions options;
  (void)co_await node.router().append(parts, options);
  parts.clear();
  of_producer.base_sequence = records::no_sequence;
  parts.push_back({test_partition(),
                   Slice::copy_of(records::end_txn_batch(of_producer, records::ControlType::abort, 0, 1000)),
                   {.origin = records::AppendOrigin::coordinator}});
  (void)co_await node.router().append(std::move(parts), options);
  REQUIRE(only_store(node).end() == 2);
  co_await node.stop();
  REQUIRE(disk_of(node).erase("/data/topic-0/00000000000000000000.txnindex"));
}

io::Task<void> read_committed_second(TestNode& node) {
  co_await reopen(node);
  co_await consume_whole_log(node);
  const Fetched first = co_await fetch(node, 0, fetch_size, Isolation::read_committed);
  CHECK(first.aborted == 1);
  const std::uint64_t before = checked_bytes(node);
  const Fetched second = co_await fetch(node, 0, fetch_size, Isolation::read_committed);
  CHECK(second.aborted == 1);
  CHECK(checked_bytes(node) == before);
}

TEST_CASE("another reader's check does not confirm the transaction index for a read_committed reader") {
  Rig rig;
  rig.run(write_aborted_transaction);
  rig.run(read_committed_second);
}

io::Task<void> catch_up_together(TestNode& node) {
  co_await reopen_cold(node);
  co_await consume_whole_log(node);
  const std::uint64_t alone = checked_runs(node);
  co_await pause(node, Duration::from_seconds(1));
  io::TaskGroup readers(node.reactor().ready());
  for (int i = 0; i < 5; ++i) readers.spawn(consume_whole_log(node));
  while (readers.size() != 0) co_await pause(node, Duration::from_ms(10));
  CHECK(checked_runs(node) == 2 * alone);
}

TEST_CASE("five readers that catch up together share each check") { run_on_history(catch_up_together); }

io::Task<void> read_slowly_and_quickly(TestNode& node) {
  co_await reopen_cold(node);
  Offset next = 0;
  std::uint64_t position = 0;
  for (const int pause_ms : {1000, 1000, 1000, 10}) {
    co_await pause(node, Duration::from_ms(pause_ms));
    const Fetched got = co_await fetch(node, next);
    next = got.next;
    position += got.bytes.size();
    CHECK(cached_at(node, position + fetch_size, 1) == io::Cached::none);
  }
  co_await pause(node, Duration::from_ms(10));
  CHECK(checked_runs(node) == 5);
  CHECK(cached_at(node, position, fetch_size / 2) == io::Cached::all);
}

TEST_CASE("only a reader that comes back quickly has its next fetch checked ahead") {
  run_on_history(read_slowly_and_quickly);
}

// Returns the next offset, whose run has been checked ahead.
io::Task<Offset> start_catching_up(TestNode& node) {
  co_await reopen_cold(node);
  const Fetched first = co_await fetch(node, 0);
  const Fetched second = co_await fetch(node, first.next);
  co_await pause(node, Duration::from_ms(10));
  REQUIRE(checked_runs(node) == 3);
  co_return second.next;
}

io::Task<void> evict_after_the_check(TestNode& node) {
  const Offset next = co_await start_catching_up(node);
  disk_of(node).evict(only_segment, 0, 2 * history_bytes);
  const Fetched got = co_await fetch(node, next);
  CHECK(checked_bytes(node) == got.bytes.size());
}

TEST_CASE("pages that were evicted after their check are checked again") { run_on_history(evict_after_the_check); }

io::Task<void> truncate_after_the_check(TestNode& node) {
  const Offset next = co_await start_catching_up(node);
  LogStore& store = only_store(node);
  const ReadLimits limits{.from = next, .upper = store.end(), .max_bytes = fetch_size};
  const auto cut = co_await store.truncate_to(next + 2);
  REQUIRE(cut.has_value());
  const Segment& segment = store.segments().holding(next);
  const BatchRules rules;
  const CheckedRun run = co_await store.take_checked_run(segment, limits, rules);
  CHECK(run.batches.next_offset == next + 2);
}

TEST_CASE("a truncation ends what was checked ahead") { run_on_history(truncate_after_the_check); }

constexpr const char* only_index = "/data/topic-0/00000000000000000000.index";

// An entry claims the offset after that of the entry before it, although its batch lies further on.
io::Task<void> read_through_wrong_index(TestNode& node) {
  std::string index = disk_of(node).content(only_index).value_or("");
  const auto offset_at = [&](std::size_t at) { return records::load_be<std::int32_t>(as_bytes(index).data() + at); };
  std::size_t at = 8;
  while (offset_at(at) - offset_at(at - 8) < 6 || offset_at(at - 8) / 256 != offset_at(at) / 256) at += 8;
  index.at(at + 3) = static_cast<char>(index.at(at - 5) + 1);
  REQUIRE(disk_of(node).put(only_index, index));
  co_await reopen_cold(node);
  for (int reader = 0; reader < 2; ++reader) {
    const Fetched got = co_await fetch(node, offset_at(at));
    CHECK(got.error == ErrorCode::none);
  }
}

TEST_CASE("a wrong index does not make a run leave out batches") { run_on_history(read_through_wrong_index); }

io::Task<void> read_into_memory(TestNode& node) {
  co_await reopen_cold(node);
  std::vector<ReadPart> parts{{.partition = test_partition(), .max_bytes = fetch_size}};
  const ReadOptions options{.deadline = node.reactor().now()};
  const auto outcomes = co_await node.router().read(std::move(parts), options);
  const std::string_view copy = as_text(outcomes.front().records.at(0).view());
  CHECK((copy.size() > fetch_size / 2 && disk_of(node).content(only_segment).value_or("").starts_with(copy)));
  CHECK(checked_bytes(node) == 0);
}

TEST_CASE("a reader that needs the bytes gets a copy of the run") { run_on_history(read_into_memory); }

io::Task<void> catch_up_to_bad_block(TestNode& node) {
  co_await reopen_cold(node);
  REQUIRE(disk_of(node).break_block(only_segment, history_bytes / 2));
  const Fetched all = co_await consume(node);
  CHECK(all.error != ErrorCode::none);
  CHECK(all.bytes.size() > (history_bytes / 2) - fetch_size);
}

TEST_CASE("a block that fails while it is read ahead does not hold back the batches before it") {
  run_on_history(catch_up_to_bad_block);
}

}  // namespace
}  // namespace highwater::engine
