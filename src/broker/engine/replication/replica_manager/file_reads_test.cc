// Large fetches from segment files: how often their bytes are checked, loaded from the disk and dropped again.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "broker/engine/test_node/test_rig.h"
#include "broker/recovery/integrity/disk_reader.h"
#include "broker/recovery/integrity/segment_access.h"
#include "common/io/readable_file_handle.h"
#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/control_records.h"

namespace highwater::engine {
namespace {

constexpr const char* only_segment = "/data/topic-0/00000000000000000000.log";
constexpr std::size_t fetch_size = 256 << 10;
constexpr std::uint64_t history_bytes = 12 << 20;

std::uint64_t checked_bytes(TestNode& node) { return node.host().counters().store.checked_bytes; }
std::uint64_t loaded_bytes(TestNode& node) { return node.host().counters().store.loaded_bytes; }
LogStore& only_store(TestNode& node) { return node.host().find(test_partition())->store(); }

io::Cached cached_at(TestNode& node, std::uint64_t position, std::uint64_t length) {
  return io::sim::Disk::cached(*disk_of(node).open(only_segment, io::OpenMode::read).value(), position, length);
}

// Batches of two records, from 200 bytes to 128 KiB.
io::Task<void> append_history(TestNode& node) {
  co_await node.start(1, 0);
  Random random(1);
  while (only_store(node).size_bytes() < history_bytes) {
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

// The second reader leaves the checked ranges.
io::Task<void> consume_twice(TestNode& node) {
  co_await consume_whole_log(node);
  co_await consume_whole_log(node);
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
  CHECK_FALSE(only_store(node).segment_at(0)->log.had_disk_read());
  // A read is copied if its first batch is not near an index entry.
  CHECK(checked_bytes(node) < history_bytes / 2);
}

TEST_CASE("pages that this process wrote are sent unchecked, with the exact next offset") {
  Rig rig;
  rig.run(read_own_pages);
}

io::Task<void> read_many_times(TestNode& node) {
  co_await reopen(node);
  co_await consume_twice(node);
  const std::uint64_t twice = checked_bytes(node);
  CHECK(twice == 2 * only_store(node).size_bytes());
  for (const std::size_t max_bytes : {fetch_size, std::size_t{300'000}, std::size_t{1} << 20})
    co_await consume_whole_log(node, max_bytes);
  Random random(2);
  for (int i = 0; i < 200; ++i) {
    const auto from = static_cast<Offset>(random.below(static_cast<std::uint64_t>(only_store(node).end()) * 9 / 10));
    (void)co_await fetch(node, from, fetch_size + random.below(fetch_size));
  }
  // Each pass may end with a read that is too small to stay in the file.
  CHECK(checked_bytes(node) - twice < 3 * (64 << 10));
}

TEST_CASE("an old segment is checked twice, and then no more for readers of any position and fetch size") {
  run_on_history(read_many_times);
}

io::Task<void> read_at_random(TestNode& node) {
  co_await node.start(1, 1);
  disk_of(node).conditions().cold_ppm = 20'000;
  disk_of(node).conditions().memory = {48 << 20, 0};
  Random random(3);
  for (int i = 0; i < 1000; ++i) {
    if (random.below(20) == 0) disk_of(node).evict(only_segment, random.below(history_bytes), random.below(1 << 20));
    const auto from = static_cast<Offset>(random.below(static_cast<std::uint64_t>(only_store(node).end())));
    const Fetched got = co_await fetch(node, from, 1 + random.below(2 * fetch_size));
    CHECK(got.error == ErrorCode::none);
  }
  co_await consume_whole_log(node);
}

TEST_CASE("overlapping reads get the right batches while pages and checked ranges come and go") {
  run_on_history(read_at_random);
}

io::Task<void> damage_after_the_check(TestNode& node) {
  co_await reopen(node);
  co_await consume_twice(node);
  REQUIRE(disk_of(node).flip_bit(only_segment, history_bytes / 2, 3));
  const Fetched all = co_await consume(node);
  CHECK(all.error != ErrorCode::none);
  CHECK(all.bytes.size() <= history_bytes / 2);
  CHECK(all.bytes.size() > (history_bytes / 2) - fetch_size);
}

TEST_CASE("bytes that change after their check are not served") { run_on_history(damage_after_the_check); }

io::Task<void> outlive_the_ranges(TestNode& node) {
  co_await reopen(node);
  disk_of(node).conditions().memory = {history_bytes * 2, history_bytes};
  co_await consume_whole_log(node);
  co_await consume_twice(node);
  CHECK(checked_bytes(node) == 3 * only_store(node).size_bytes());
}

TEST_CASE("checked ranges take at most their share of the memory") { run_on_history(outlive_the_ranges); }

io::Task<void> read_after_pauses(TestNode& node) {
  co_await reopen(node);
  co_await consume_twice(node);
  co_await pause(node, Duration::from_seconds(240));
  (void)co_await fetch(node, 0);
  CHECK(checked_bytes(node) == 2 * only_store(node).size_bytes());
  co_await pause(node, Duration::from_seconds(330));
  CHECK(SegmentAccess(only_store(node)).holding(0).log.if_open() == nullptr);
}

TEST_CASE("a check outlasts a pause of minutes, and after that the file is closed") {
  Rig rig;
  rig.run(write_history);
  const TestNode& node = rig.start(read_after_pauses);
  rig.world.run_for(Duration::from_seconds(600));
  CHECK(node.tasks.size() == 0);
  rig.machine.kill(*rig.process);
}

io::Task<void> replace_while_closed(TestNode& node) {
  disk_of(node).conditions().cold_ppm = 0;
  co_await node.start(1, 0);
  const std::string value(10'000, 'v');
  while (only_store(node).size_bytes() < 16 * fetch_size) {  // more than the tail in memory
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
  co_await consume_twice(node);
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
  co_await reopen(node);
  disk_of(node).evict(only_segment, 0, 2 * history_bytes);
  io::TaskGroup readers(node.reactor().ready());
  for (int i = 0; i < 5; ++i) readers.spawn(consume_whole_log(node));
  while (readers.size() != 0) co_await pause(node, Duration::from_ms(10));
  CHECK(loaded_bytes(node) == only_store(node).size_bytes());
  CHECK(checked_bytes(node) < (2 * only_store(node).size_bytes()) + (4 * (64 << 10)));
  CHECK(node.host().counters().store.dropped_bytes == 0);
}

TEST_CASE("five readers that catch up together load each byte once and check it twice") {
  run_on_history(catch_up_together);
}

io::Task<void> read_and_pause(TestNode& node) {
  co_await reopen(node);
  disk_of(node).evict(only_segment, 0, 2 * history_bytes);
  const Fetched first = co_await fetch(node, 0);
  co_await pause(node, Duration::from_seconds(1));
  CHECK(loaded_bytes(node) <= fetch_size + DiskReader::block_bytes);
  const Fetched second = co_await fetch(node, first.next);
  co_await pause(node, Duration::from_seconds(1));
  const std::uint64_t position = first.bytes.size() + second.bytes.size();
  CHECK(cached_at(node, position, 2 * fetch_size) == io::Cached::all);
  CHECK(loaded_bytes(node) < position + (4 * fetch_size));
}

TEST_CASE("a reader's second fetch starts reading ahead by twice its size") { run_on_history(read_and_pause); }

io::Task<void> catch_up_with_little_memory(TestNode& node) {
  co_await reopen(node);
  constexpr std::uint64_t share = 1 << 20;
  constexpr std::uint64_t others = 2 << 20;  // cached before the reader comes
  disk_of(node).conditions().memory = {16 * share, 0};
  disk_of(node).evict(only_segment, others, 2 * history_bytes);
  co_await consume_whole_log(node);
  CHECK(cached_at(node, 0, others) == io::Cached::all);
  CHECK(cached_at(node, others, history_bytes - others - (4 * share)) == io::Cached::none);
  CHECK(loaded_bytes(node) == only_store(node).size_bytes() - others);
}

TEST_CASE("while memory is short, a reader from the disk gives back its own pages and no others") {
  run_on_history(catch_up_with_little_memory);
}

io::Task<void> catch_up_to_bad_block(TestNode& node) {
  co_await reopen(node);
  disk_of(node).evict(only_segment, 0, 2 * history_bytes);
  REQUIRE(disk_of(node).break_block(only_segment, history_bytes / 2));
  const Fetched all = co_await consume(node);
  CHECK(all.error != ErrorCode::none);
  CHECK(all.bytes.size() > (history_bytes / 2) - fetch_size);
}

TEST_CASE("a block that fails while it is read ahead does not hold back the batches before it") {
  run_on_history(catch_up_to_bad_block);
}

const StoreCounters& read_counters(TestNode& node) { return only_store(node).counters(); }

// The history becomes a closed segment that is not cached.
io::Task<void> reopen_cold(TestNode& node) {
  // Every eighth simulated file has no direct I/O.
  while (disk_of(node).open(only_segment, io::OpenMode::read).value()->id % 8 == 0) {
    const std::string bytes = disk_of(node).content(only_segment).value_or("");
    REQUIRE((disk_of(node).erase(only_segment) && disk_of(node).put(only_segment, bytes)));
  }
  co_await reopen(node);
  const bool has_rolled = co_await only_store(node).roll_at(only_store(node).end());
  REQUIRE(has_rolled);
  co_await pause(node, Duration::from_seconds(1));
  disk_of(node).evict(only_segment, 0, 2 * history_bytes);
}

io::Task<void> drain_one_after_another(TestNode& node) {
  co_await reopen_cold(node);
  const std::uint64_t size = only_store(node).size_bytes();
  co_await consume_whole_log(node);
  CHECK(loaded_bytes(node) == size);
  CHECK(checked_bytes(node) == size);
  CHECK(read_counters(node).overlapped_reads > 10);
  CHECK(cached_at(node, size / 2, size / 3) == io::Cached::none);
  const std::uint64_t direct = read_counters(node).direct_read_bytes;
  CHECK(direct > size / 2);
  co_await consume_twice(node);
  CHECK(loaded_bytes(node) == size + direct);
  CHECK(checked_bytes(node) < (2 * size) + (64 << 10));
}

TEST_CASE("a lone drain overlaps its reads and bypasses the page cache, which the second reader fills") {
  run_on_history(drain_one_after_another);
}

io::Task<void> drain_slow_disk(TestNode& node) {
  co_await reopen_cold(node);
  disk_of(node).conditions().read_max = Duration::from_ms(20);
  co_await consume_whole_log(node);
  CHECK(read_counters(node).overlapped_reads == 0);
  CHECK(read_counters(node).direct_read_bytes == 0);
}

TEST_CASE("a slow disk has one read in flight, through the page cache") { run_on_history(drain_slow_disk); }

// Returns the next offset. The bytes from there on are held outside the page cache.
io::Task<Offset> drain_half(TestNode& node) {
  co_await reopen_cold(node);
  Offset next = 0;
  while (checked_bytes(node) < history_bytes / 2) {
    const Fetched got = co_await fetch(node, next);
    REQUIRE(got.error == ErrorCode::none);
    next = got.next;
  }
  co_await pause(node, Duration::from_ms(5));
  REQUIRE(read_counters(node).direct_read_bytes != 0);
  REQUIRE(cached_at(node, checked_bytes(node), fetch_size) == io::Cached::none);
  co_return next;
}

io::Task<void> drain_beside_slow_sync(TestNode& node) {
  Offset next = co_await drain_half(node);
  const DiskActivity::Operation sync(only_store(node).disk(), DiskActivity::Operation::Kind::sync);
  co_await pause(node, Duration::from_ms(20));
  const std::uint64_t overlapped = read_counters(node).overlapped_reads;
  for (int i = 0; i < 20; ++i) {
    const Fetched got = co_await fetch(node, next);
    next = got.next;
  }
  CHECK(read_counters(node).overlapped_reads == overlapped);
}

TEST_CASE("reads do not overlap while a sync is slow") { run_on_history(drain_beside_slow_sync); }

io::Task<void> drain_to_damage(TestNode& node) {
  co_await reopen_cold(node);
  REQUIRE(disk_of(node).flip_bit(only_segment, history_bytes / 2, 3));
  const Fetched all = co_await consume(node);
  CHECK(read_counters(node).direct_read_bytes != 0);
  CHECK(all.error != ErrorCode::none);
  CHECK(all.bytes.size() <= history_bytes / 2);
  CHECK(all.bytes.size() > (history_bytes / 2) - fetch_size);
}

TEST_CASE("bytes that bypass the page cache are checked too") { run_on_history(drain_to_damage); }

io::Task<void> drain_to_bad_block(TestNode& node) {
  co_await reopen_cold(node);
  REQUIRE(disk_of(node).break_block(only_segment, history_bytes / 2));
  const Fetched all = co_await consume(node);
  CHECK(read_counters(node).direct_read_bytes != 0);
  CHECK(all.error != ErrorCode::none);
  CHECK(all.bytes.size() > (history_bytes / 2) - fetch_size);
}

TEST_CASE("a direct read that fails does not hold back the batches before it") { run_on_history(drain_to_bad_block); }

io::Task<void> cache_other_bytes(TestNode& node) {
  const Offset next = co_await drain_half(node);
  const std::uint64_t position = checked_bytes(node);
  REQUIRE(disk_of(node).flip_bit(only_segment, position + 100, 3));
  const auto inode = disk_of(node).open(only_segment, io::OpenMode::read).value();
  REQUIRE(disk_of(node).read(*inode, 0, history_bytes).has_value());
  for (int reader = 0; reader < 3; ++reader) {
    const Fetched got = co_await fetch(node, next);
    CHECK(got.error == ErrorCode::none);
  }
}

TEST_CASE("a check of bytes that bypassed the page cache does not count for cached pages") {
  run_on_history(cache_other_bytes);
}

io::Task<void> truncate_under_drain(TestNode& node) {
  const Offset next = co_await drain_half(node);
  const std::uint64_t position = checked_bytes(node);
  LogStore& store = only_store(node);
  const auto is_held = [&] {
    return store.shared().read_ahead->copy(store, *store.segment_at(0), position, 1).has_value();
  };
  REQUIRE(is_held());
  const auto cut = co_await store.truncate_to(next);
  REQUIRE(cut.has_value());
  CHECK_FALSE(is_held());
}

TEST_CASE("a truncation invalidates what was read ahead") { run_on_history(truncate_under_drain); }

io::Task<void> leave_responses_unsent(TestNode& node) {
  constexpr std::uint64_t share = 4 << 20;
  disk_of(node).conditions().memory = {64 * share, 64 * share};
  const Offset next = co_await drain_half(node);
  std::vector<Slice> unsent;
  std::uint64_t bytes = 0;
  for (int reader = 0; reader < 100; ++reader) {
    std::vector<ReadPart> parts{{.partition = test_partition(), .offset = next, .max_bytes = fetch_size}};
    const ReadOptions options{.deadline = node.reactor().now(), .may_stay_in_file = true};
    const auto outcomes = co_await node.router().read(std::move(parts), options);
    REQUIRE(outcomes.front().size() != 0);
    for (const Slice& slice : outcomes.front().records) bytes += unsent.emplace_back(slice).size();
  }
  CHECK(bytes != 0);
  CHECK(bytes <= share);
}

TEST_CASE("the copies for any number of readers stay within their share of the memory") {
  run_on_history(leave_responses_unsent);
}

}  // namespace
}  // namespace highwater::engine
