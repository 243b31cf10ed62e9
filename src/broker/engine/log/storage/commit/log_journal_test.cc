#include <doctest/doctest.h>
#include <fmt/format.h>

#include <array>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/journal/journal_scan.h"
#include "broker/engine/log/storage/test_store.h"

namespace highwater::engine {
namespace {

const Journal& journal_of(StoreProgram& p) { return p.shared.journals.begin()->second; }

io::Future<io::Done> pass_ms(StoreProgram& p, std::int64_t ms) {
  return p.reactor.sleep_until(p.reactor.now() + Duration::from_ms(ms));
}

io::Task<void> commit_one(StoreProgram& p, std::size_t size = 300) {
  p.append(1, 0, size);
  auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
}

// Leaves offset 0 synced in the segment, and offset 1 in the journal.
io::Task<void> open_with_journal(StoreProgram& p, Duration age_max = Duration::from_seconds(60),
                                 std::uint64_t bytes = 16 << 20) {
  const JournalOptions options{.bytes = bytes, .age_max = age_max};
  p.shared.journals.try_emplace("", p.reactor, Logger(p.errors, "test"), "", options);
  p.store.use_journal({});
  auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  co_await commit_one(p);
  co_await pass_ms(p, 500);
  co_await commit_one(p);
  REQUIRE(journal_of(p).counters().entries == 1);
}

// The journal has asked for a sync of the segment, which hangs.
io::Task<void> hang_in_background_sync(StoreProgram& p) {
  co_await open_with_journal(p, Duration::from_seconds(2));
  p.disk.conditions().syncs_hang_under = "/log";
  co_await pass_ms(p, 3000);
  REQUIRE(p.store.disk().pending_syncs == 1);
}

void run_in_one_segment(Script script) {
  Box box;
  run(box.machine, script, configs::TopicSettings{});
}

TEST_CASE("five requests in flight cost two syncs, and followers can fetch them before the first has ended") {
  run_in_one_segment([](StoreProgram& p) -> io::Task<void> {
    co_await open_with_journal(p);
    const std::uint64_t blocks = journal_of(p).counters().blocks;
    const std::uint64_t syncs = p.counters.syncs;
    p.disk.conditions().sync_min = p.disk.conditions().sync_max = Duration::from_ms(100);
    p.followers = log::Followers::some;
    for (Offset end = 3; end <= 7; ++end) {
      p.append(1, 0, 16'000);
      co_await pass_ms(p, 10);
      CHECK(p.store.written_end() == end);
      CHECK(p.store.durable_end() == 2);
    }
    while (p.store.durable_end() == 2) co_await pass_ms(p, 10);
    CHECK(p.store.durable_end() == 3);
    co_await pass_ms(p, 1000);
    CHECK(p.store.durable_end() == 7);
    CHECK(journal_of(p).counters().blocks == blocks + 2);
    CHECK(p.counters.syncs == syncs);
  });
}

TEST_CASE("a write that finds no space while the journal syncs is taken back, and the earlier ones become durable") {
  run_in_one_segment([](StoreProgram& p) -> io::Task<void> {
    co_await open_with_journal(p);
    p.disk.conditions().sync_min = p.disk.conditions().sync_max = Duration::from_ms(100);
    p.followers = log::Followers::some;
    for (int i = 0; i < 3; ++i) {
      if (i == 2) p.disk.conditions().full_under = "/log";
      p.append(1);
      co_await pass_ms(p, 10);
    }
    co_await pass_ms(p, 1000);
    CHECK(p.listener.rolled_back == 4);
    CHECK(p.store.end() == 4);
    CHECK(p.store.durable_end() == 4);
  });
}

// Where a replay would end the log. Nothing if it would leave the log alone.
std::optional<Offset> replayed_end(StoreProgram& p) {
  std::array<JournalFile, 2> files;
  for (std::size_t number = 0; number < files.size(); ++number) {
    const std::string path = fmt::format("/{}/{}", journal_directory_name, journal_file_name(0, number));
    files[number] = {path, Slice::copy_of(as_bytes(p.disk.content(path).value()))};
  }
  const JournalScan scan = scan_journal(files).value();
  REQUIRE_FALSE(scan.unknown_loss.has_value());
  if (scan.logs.empty()) return std::nullopt;
  return scan.logs.begin()->second.back().entry.end;
}

// Appends offset 2, whose entry reaches the disk while its write to the segment is slow.
io::Task<void> outrun_the_write(StoreProgram& p) {
  co_await open_with_journal(p);
  const Duration usual = std::exchange(p.disk.conditions().write_max, Duration::from_seconds(10));
  p.append(1);
  co_await pass_ms(p, 1);
  p.disk.conditions().write_max = usual;
  co_await pass_ms(p, 20);
  REQUIRE(replayed_end(p) == 3);
  REQUIRE(p.store.written_end() == 2);
}

TEST_CASE("the journal's block leaves before the write to the segment, and the acknowledgement waits for both") {
  run_in_one_segment([](StoreProgram& p) -> io::Task<void> {
    co_await outrun_the_write(p);
    CHECK(p.store.durable_end() == 2);
    const std::uint64_t syncs = p.counters.syncs;
    const auto flushed = co_await p.store.flush();
    CHECK(flushed.has_value());
    CHECK(p.store.written_end() == 3);
    CHECK(p.counters.syncs == syncs);
  });
}

TEST_CASE("a durable entry whose write fails with an I/O error is not acknowledged, and fences the log") {
  run_in_one_segment([](StoreProgram& p) -> io::Task<void> {
    co_await outrun_the_write(p);
    p.disk.conditions().errors_under = "/log";
    p.disk.conditions().write_error_ppm = 1'000'000;
    const auto flushed = co_await p.store.flush();
    CHECK(flushed.error() == StoreError::fenced);
    CHECK(p.store.durable_end() == 2);
    CHECK(p.listener.rolled_back == no_offset);
  });
}

TEST_CASE("a rollback is reported only when the release of its entry is durable") {
  run_in_one_segment([](StoreProgram& p) -> io::Task<void> {
    co_await outrun_the_write(p);
    p.disk.conditions().full_under = "/log";
    p.disk.conditions().syncs_hang_under = fmt::format("/{}", journal_directory_name);
    co_await pass_ms(p, 11'000);
    CHECK(p.counters.no_space == 1);
    CHECK(p.listener.rolled_back == no_offset);
    CHECK_FALSE(p.store.ready());
    p.disk.conditions().syncs_hang_under.clear();
    co_await pass_ms(p, 100);
    CHECK(p.listener.rolled_back == 2);
    CHECK_FALSE(replayed_end(p).has_value());
  });
}

TEST_CASE("a rollback whose release fails is not reported, since a replay may bring the records back") {
  run_in_one_segment([](StoreProgram& p) -> io::Task<void> {
    co_await outrun_the_write(p);
    p.disk.conditions().full_under = "/log";
    p.disk.conditions().errors_under = fmt::format("/{}", journal_directory_name);
    p.disk.conditions().write_error_ppm = 1'000'000;
    const auto flushed = co_await p.store.flush();
    CHECK(flushed.error() == StoreError::fenced);
    CHECK(p.listener.rolled_back == no_offset);
  });
}

TEST_CASE("on a full disk, a rollback leaves no entry, however little room the journal has for the release") {
  static int earlier = 0;
  for (earlier = 0; earlier < 14; ++earlier) {
    CAPTURE(earlier);
    run_in_one_segment([](StoreProgram& p) -> io::Task<void> {
      co_await open_with_journal(p, Duration::from_seconds(60), 64 << 10);
      for (int i = 0; i < earlier; ++i) co_await commit_one(p);
      p.disk.conditions().full_under = "/";
      std::uint64_t blocks = 0;
      for (int attempt = 0; attempt < 3; ++attempt) {
        blocks = journal_of(p).counters().blocks;
        p.append(1);
        const auto flushed = co_await p.store.flush();
        REQUIRE(flushed.error() == StoreError::rolled_back);
        CHECK_FALSE(replayed_end(p).has_value());
      }
      CHECK(journal_of(p).counters().blocks == blocks);

      p.disk.conditions().full_under.clear();
      co_await pass_ms(p, 2000);
      for (int i = 0; i < 2; ++i) co_await commit_one(p);
      CHECK(replayed_end(p) == earlier + 4);
    });
  }
}

TEST_CASE("a log that rolls during a write with an entry syncs the old segment before the new one exists") {
  run_in_one_segment([](StoreProgram& p) -> io::Task<void> {
    co_await outrun_the_write(p);
    p.store.begin_roll();
    p.disk.conditions().syncs_hang_under = "/log";
    const auto flushed = co_await p.store.flush();
    CHECK(flushed.has_value());
    CHECK_FALSE(p.disk.content("/log/00000000000000000003.log").has_value());
    p.disk.conditions().syncs_hang_under.clear();
    co_await pass_ms(p, 1000);
    CHECK(p.disk.content("/log/00000000000000000003.log").has_value());
    CHECK(p.store.segments().synced_end() == 3);
  });
}

TEST_CASE("small writes become durable while their segment is synced for the journal") {
  run_in_one_segment([](StoreProgram& p) -> io::Task<void> {
    co_await hang_in_background_sync(p);
    for (int i = 0; i < 3; ++i) co_await commit_one(p);
    CHECK(p.store.segments().synced_end() == 1);

    p.disk.conditions().syncs_hang_under.clear();
    co_await pass_ms(p, 100);
    CHECK_MESSAGE(p.store.segments().synced_end() == 2, "the sync covers only what was written before it");
    CHECK(p.store.segments().unsynced_bytes() > 0);
    co_await pass_ms(p, 3000);
    CHECK(p.store.segments().synced_end() == 5);
    CHECK(p.store.segments().unsynced_bytes() == 0);
  });
}

TEST_CASE("a write that syncs its own segment waits for the sync for the journal, and shares its failure") {
  run_in_one_segment([](StoreProgram& p) -> io::Task<void> {
    co_await hang_in_background_sync(p);
    auto& disk = p.disk.conditions();
    disk.sync_min = disk.sync_max = Duration::from_seconds(1);
    p.append(1, 0, journal_append_bytes_max);
    auto flushing = p.store.flush();
    co_await pass_ms(p, 100);
    disk.errors_under = "/log";
    disk.sync_error_ppm = 1'000'000;
    disk.syncs_hang_under.clear();
    co_await pass_ms(p, 100);
    disk.sync_error_ppm = 0;  // a second sync would succeed
    const auto flushed = co_await std::move(flushing);
    CHECK_FALSE(flushed.has_value());
    co_await pass_ms(p, 3000);
    CHECK(p.store.fenced());
    CHECK(p.store.durable_end() == 2);
    CHECK(p.store.segments().synced_end() == 1);
    CHECK_FALSE(journal_of(p).failure().empty());
  });
}

TEST_CASE("a write that waits for the sync for the journal holds up no round of the disk's scheduler") {
  run_in_one_segment([](StoreProgram& p) -> io::Task<void> {
    co_await hang_in_background_sync(p);
    auto& queue = p.store.disk().queue;
    queue = std::make_shared<DiskQueue>(p.reactor, std::make_shared<SharedScheduler>(0));
    for (int i = 0; i < 3; ++i) {
      queue->note_durable(1 << 20, Duration::from_seconds(1));
      co_await pass_ms(p, 110);
    }
    REQUIRE(queue->has_backlog());
    p.append(1, 0, journal_append_bytes_max);
    co_await pass_ms(p, 50);
    DiskQueue::Ticket other(*queue, 100'000);
    const auto granted = other.wait();
    co_await pass_ms(p, 50);
    CHECK(granted.is_ready());
  });
}

io::Task<void> commit_to_each(std::deque<LogStore>& logs) {
  std::vector<io::Future<Result<void, StoreError>>> flushes;
  for (LogStore& log : logs) {
    records::BatchOptions options;
    options.base_offset = log.end();
    const auto batch = records::single_record_batch(options, records::NewRecord{});
    records::BatchScanner scanner(batch);
    log.append(batch, log::facts_of(*scanner.next()));
    flushes.push_back(log.flush());
  }
  for (auto& flush : flushes) {
    const auto flushed = co_await std::move(flush);
    REQUIRE(flushed.has_value());
  }
}

TEST_CASE("the syncs for the journal leave the commit slots and most descriptors to the writes") {
  run_in_one_segment([](StoreProgram& p) -> io::Task<void> {
    constexpr std::size_t open_files = 64;
    StoreShared shared(p.reactor, open_files, 1 << 20, 1 << 20);
    const Logger logger(p.errors, "test");
    const JournalOptions options{.bytes = 16 << 20,
                                 .age_max = Duration::from_seconds(2),
                                 .syncing_max = CommitSlots::background_syncs_max(open_files, 1)};
    shared.journals.try_emplace("/logs", p.reactor, logger, "", options);
    std::deque<LogStore> logs;
    for (std::int32_t index = 0; index < 96; ++index) {
      LogStore& log = logs.emplace_back(LogStore::Deps{p.reactor, shared, p.counters, logger},
                                        fmt::format("/logs/{}", index), configs::TopicSettings{}, p.listener);
      log.use_journal({Uuid{}, index});
      const auto opened = co_await log.open(unclean(0));
      REQUIRE(opened.has_value());
    }
    co_await commit_to_each(logs);
    co_await pass_ms(p, 500);
    co_await commit_to_each(logs);
    p.disk.conditions().syncs_hang_under = "/logs";
    co_await pass_ms(p, 3000);
    CHECK(logs.front().disk().pending_syncs == open_files / 4);

    co_await commit_to_each(logs);
    p.disk.conditions().syncs_hang_under.clear();
    co_await pass_ms(p, 6000);
    for (const LogStore& log : logs) CHECK(log.segments().synced_end() == 3);
  });
}

// The descriptor limit closes the segment before the journal asks for its sync.
io::Task<void> close_unsynced(StoreProgram& p) {
  co_await open_with_journal(p, Duration::from_seconds(2));
  std::deque<PooledFile> others;
  for (int i = 0; i < 16; ++i) {
    const auto use =
        co_await others.emplace_back(p.shared.files, fmt::format("/{}", i)).use(io::OpenMode::create_truncate);
    REQUIRE(use.has_value());
  }
}

TEST_CASE("a segment that was closed with unsynced writes is synced later") {
  run_in_one_segment([](StoreProgram& p) -> io::Task<void> {
    co_await close_unsynced(p);
    co_await pass_ms(p, 5000);
    CHECK_FALSE(p.store.fenced());
    CHECK(p.store.segments().synced_end() == 2);
  });
}

TEST_CASE("a write that is lost while its file is closed fences the log, although the sync succeeds") {
  run_in_one_segment([](StoreProgram& p) -> io::Task<void> {
    co_await close_unsynced(p);
    const auto inode = p.disk.open("/log/00000000000000000000.log", io::OpenMode::read_write);
    REQUIRE(inode.has_value());
    const std::vector<Slice> zeros(1, Slice::copy_of(as_bytes(std::string(100, '\0'))));
    REQUIRE(p.disk.write(**inode, p.store.segments().size_bytes() - 100, zeros).has_value());
    co_await pass_ms(p, 5000);
    CHECK(p.store.fenced());
    CHECK(p.store.segments().synced_end() == 1);
    CHECK_FALSE(journal_of(p).failure().empty());
  });
}

TEST_CASE("journalled bytes are written back once for each 256 KiB, without a sync") {
  run_in_one_segment([](StoreProgram& p) -> io::Task<void> {
    co_await open_with_journal(p);
    const std::uint64_t syncs = p.counters.syncs;
    const std::uint64_t begin = p.store.segments().size_bytes();
    const std::uint64_t write_backs = p.counters.write_backs;
    while (p.store.segments().size_bytes() - begin < (2 << 20)) co_await commit_one(p, 10'000);
    CHECK(p.counters.write_backs - write_backs == 8);
    CHECK(p.counters.syncs == syncs);
  });
}

}  // namespace
}  // namespace highwater::engine
