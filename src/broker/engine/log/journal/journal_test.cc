#include "broker/engine/log/journal/journal.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <memory>
#include <string>

#include "broker/engine/log/journal/journal_scan.h"
#include "common/io/sim/machine.h"
#include "common/io/sim/process.h"
#include "common/io/sim/reactor.h"
#include "common/io/sim/world.h"

namespace highwater::engine {
namespace {

constexpr std::uint32_t batch_bytes = 3000;

TopicPartition partition_of(int index) { return {Uuid::from_halves(1, 2), index}; }
std::string batch_at(int index, std::uint32_t position) {
  return std::string(batch_bytes, static_cast<char>('a' + ((index + static_cast<int>(position / batch_bytes)) % 26)));
}
std::string path_of(std::size_t number) {
  return "/data/" + std::string(journal_directory_name) + "/" + journal_file_name(0, number);
}

struct FakeLog {
  FakeLog(Journal& journal, int number) : index(number), log(journal, partition_of(number), [this] { ++requests; }) {}
  int index;
  int requests = 0;
  std::uint32_t position = 0;
  JournaledLog log;
};

class Writer : public io::sim::Program {
 public:
  Writer(io::Reactor& reactor, std::uint64_t bytes, int count)
      : journal(reactor, Logger(silent_log_sink(), "test"), "/data", {.bytes = bytes}) {
    for (int i = 0; i < count; ++i) logs.emplace_back(journal, i);
  }
  Journal journal;
  std::deque<FakeLog> logs;
};

class Fixture {
 public:
  explicit Fixture(std::uint64_t bytes = 1 << 20, int logs = 3) {
    REQUIRE(disk.make_directories("/data").has_value());
    REQUIRE(disk.sync_directory("/").has_value());
    process_ = &machine_.start(
        {}, [&](io::sim::Process& started) { return std::make_unique<Writer>(started.reactor(0), bytes, logs); });
    CHECK(append(0) == JournalOutcome::unavailable);  // creates the files
  }

  Writer& writer() { return *static_cast<Writer*>(process_->program()); }
  FakeLog& log(int index) { return writer().logs[static_cast<std::size_t>(index)]; }

  // Calls `call` in a turn of the reactor, and lets the journal finish its work.
  template <class Call>
  void run(Call call, Duration time = Duration::from_ms(50)) {
    process_->reactor(0).post(std::move(call));
    world_.run_for(time);
  }
  void begin_append(int index) {
    FakeLog& to = log(index);
    const JournalEntry entry{.partition = {}, .position = to.position, .end = to.position + batch_bytes};
    futures.push_back(to.log.append(entry, {Slice::copy_of(as_bytes(batch_at(index, to.position)))}));
    to.position += batch_bytes;
  }
  JournalOutcome last_outcome() {
    REQUIRE(futures.back().is_ready());
    return std::move(futures.back()).operator co_await().await_resume();
  }
  JournalOutcome append(int index) {
    run([this, index] { begin_append(index); });
    return last_outcome();
  }
  void begin_release(int index) {
    run([this, index] {
      log(index).log.note_synced();
      futures.push_back(log(index).log.release());
    });
  }

  std::array<std::string, 2> contents() { return {*disk.content(path_of(0)), *disk.content(path_of(1))}; }
  std::optional<JournalEnd> end() {
    return decode_journal_end(as_bytes(*disk.content("/data/" + journal_end_name(0))));
  }

 private:
  io::sim::World world_{1};
  io::sim::Machine& machine_ = world_.add_machine({.name = "m"});
  io::sim::Process* process_ = nullptr;

 public:
  io::sim::Disk& disk = machine_.disk();
  std::vector<io::Future<JournalOutcome>> futures;
};

JournalScan scan_of(const std::array<std::string, 2>& contents, std::optional<JournalEnd> end = std::nullopt) {
  auto scan = scan_journal({JournalFile{path_of(0), Slice::copy_of(as_bytes(contents[0]))},
                            JournalFile{path_of(1), Slice::copy_of(as_bytes(contents[1]))}},
                           end);
  REQUIRE(scan.has_value());
  return std::move(*scan);
}

// One character for each entry of the log: + if it is sound, - if it is damaged.
std::string entries_of(const JournalScan& scan, int index) {
  std::string text;
  const auto found = scan.logs.find(partition_of(index));
  if (found == scan.logs.end()) return text;
  for (const auto& [entry, batches] : found->second) {
    if (!batches.empty()) CHECK(as_text(batches.view()) == batch_at(index, entry.position));
    text += batches.empty() ? '-' : '+';
  }
  return text;
}

std::size_t page(std::size_t number) { return journal_header_bytes + (number * journal_page_bytes); }

TEST_CASE("the appends of one turn share a block") {
  Fixture fixture(4 << 20, 100);
  fixture.run([&fixture] {
    for (int i = 0; i < 100; ++i) fixture.begin_append(i);
  });
  CHECK(fixture.last_outcome() == JournalOutcome::durable);
  CHECK(fixture.writer().journal.counters().blocks == 1);
  const JournalScan scan = scan_of(fixture.contents());
  for (int i = 0; i < 100; ++i) CHECK(entries_of(scan, i) == "+");
}

TEST_CASE("however many logs are busy, a block begins as soon as the one before it has ended") {
  constexpr int logs = 500;
  constexpr Duration one_block = Duration::from_us(500);  // a direct write and its sync
  Fixture fixture(64 << 20, logs);
  io::sim::DiskConditions& conditions = fixture.disk.conditions();
  conditions.sync_min = conditions.sync_max = Duration::from_us(200);
  conditions.write_max = Duration::from_us(10);
  const auto append_to = [&fixture](int first, int count, Duration time) {
    const auto begin = [&] {
      for (int i = first; i < first + count; ++i) fixture.begin_append(i);
    };
    fixture.run(begin, time);
  };
  append_to(0, logs, Duration::from_ms(50));
  const JournalCounters before = fixture.writer().journal.counters();
  append_to(0, 8, Duration::from_us(50));
  append_to(8, 4, Duration::from_us(50));
  append_to(12, 4, one_block * 2);
  CHECK(fixture.last_outcome() == JournalOutcome::durable);
  CHECK(fixture.writer().journal.counters().blocks - before.blocks == 2);

  append_to(16, 1, one_block);
  CHECK(fixture.last_outcome() == JournalOutcome::durable);
}

TEST_CASE("a release voids the earlier entries of its log only") {
  Fixture fixture;
  for (const int index : {0, 1, 0}) REQUIRE(fixture.append(index) == JournalOutcome::durable);
  fixture.begin_release(0);
  CHECK(fixture.last_outcome() == JournalOutcome::durable);
  CHECK_FALSE(fixture.log(0).log.has_entries());
  auto contents = fixture.contents();
  CHECK(entries_of(scan_of(contents), 0).empty());
  CHECK(entries_of(scan_of(contents), 1) == "+");

  REQUIRE(fixture.append(1) == JournalOutcome::durable);
  contents = fixture.contents();
  std::fill_n(&contents[0][page(3)], journal_page_bytes, '\0');
  CHECK_MESSAGE(entries_of(scan_of(contents), 0).empty(), "the next block repeats a release that is damaged");
}

TEST_CASE("damage before a sound block names its logs, and damage in the last block is a torn write") {
  Fixture fixture;
  for (const int index : {0, 1, 2, 1}) REQUIRE(fixture.append(index) == JournalOutcome::durable);
  const auto sound = fixture.contents();
  for (const unsigned byte : {0U, 4U, 12U, 36U, 44U, 70U, 500U, 3000U}) {
    CAPTURE(byte);
    const std::array<std::array<std::string, 3>, 4> expected{
        {{"-", "++", "+"}, {"+", "-+", "+"}, {"+", "++", "-"}, {"+", "+", "+"}}};
    for (std::size_t block = 0; block < expected.size(); ++block) {
      auto contents = sound;
      contents[0][page(block) + byte] ^= 1;
      const JournalScan scan = scan_of(contents);
      CHECK_FALSE(scan.unknown_loss.has_value());
      CHECK(std::array{entries_of(scan, 0), entries_of(scan, 1), entries_of(scan, 2)} == expected[block]);
    }
  }
}

TEST_CASE("a loss whose logs cannot be named is reported") {
  Fixture fixture;
  CHECK_FALSE(scan_of({fixture.contents()[0], ""}).unknown_loss.has_value());  // a crash during the creation
  for (const int index : {0, 1, 2}) REQUIRE(fixture.append(index) == JournalOutcome::durable);
  auto contents = fixture.contents();
  CHECK(scan_of({"", contents[1]}).unknown_loss.has_value());
  CHECK(scan_of({contents[0], ""}).unknown_loss.has_value());

  CHECK(scan_of({contents[0].substr(0, page(2)), contents[1]}).unknown_loss.has_value());

  contents[0][10] ^= 1;
  CHECK_FALSE(scan_of(contents).unknown_loss.has_value());  // the header has a second copy
  std::fill_n(&contents[0][page(0)], 2 * journal_page_bytes, '\0');
  CHECK(scan_of(contents).unknown_loss.has_value());
}

TEST_CASE("the end file shows a journal that has lost its last blocks, or is an older copy") {
  Fixture fixture;
  for (const int index : {0, 1}) REQUIRE(fixture.append(index) == JournalOutcome::durable);
  const auto older = fixture.contents();
  const auto older_end = fixture.end();
  REQUIRE(fixture.append(2) == JournalOutcome::durable);
  fixture.run([] {}, Duration::from_ms(100));
  fixture.disk.power_cut();
  CHECK_FALSE(scan_of(fixture.contents(), fixture.end()).unknown_loss.has_value());
  CHECK_FALSE(scan_of(fixture.contents(), older_end).unknown_loss.has_value());
  CHECK(scan_of(older, fixture.end()).unknown_loss.has_value());

  auto contents = fixture.contents();
  contents[0][page(2) + 3000] ^= 1;
  CHECK(entries_of(scan_of(contents, fixture.end()), 2) == "-");
  std::fill_n(&contents[0][page(2)], journal_page_bytes, '\0');
  CHECK(scan_of(contents, fixture.end()).unknown_loss.has_value());

  JournalEnd of_later_run = *older_end;
  of_later_run.header.salt += 1000;
  CHECK(scan_of(fixture.contents(), of_later_run).unknown_loss.has_value());
}

TEST_CASE("an end file whose block was recycled shows no loss") {
  Fixture fixture;
  REQUIRE(fixture.append(0) == JournalOutcome::durable);
  fixture.run([&fixture] { fixture.log(0).log.note_synced(); }, Duration::from_seconds(200));
  const JournalScan scan = scan_of(fixture.contents(), fixture.end());
  CHECK(scan.logs.empty());
  CHECK_FALSE(scan.unknown_loss.has_value());
}

TEST_CASE("space is reused only after its logs have synced, and a full journal refuses appends") {
  Fixture fixture(64 << 10);  // six blocks in each file
  for (int i = 0; i < 12; ++i) REQUIRE(fixture.append(i % 2) == JournalOutcome::durable);
  CHECK(fixture.append(0) == JournalOutcome::unavailable);
  CHECK(fixture.log(0).requests == 1);
  CHECK(fixture.log(1).requests == 1);
  CHECK(fixture.log(2).requests == 0);

  auto contents = fixture.contents();
  std::fill_n(&contents[0][page(5)], journal_page_bytes, '\0');
  CHECK_MESSAGE(entries_of(scan_of(contents), 1) == "++-+++", "the end of the older file is not a torn end");

  fixture.run([&fixture] { fixture.log(0).log.note_synced(); });
  CHECK(fixture.append(0) == JournalOutcome::unavailable);
  CHECK(entries_of(scan_of(fixture.contents()), 1) == "++++++");
  fixture.run([&fixture] { fixture.log(1).log.note_synced(); });
  CHECK(entries_of(scan_of(fixture.contents()), 1) == "+++");
  CHECK(fixture.append(1) == JournalOutcome::durable);
  for (const std::string& content : fixture.contents()) CHECK(content.size() <= 32 << 10);
}

TEST_CASE("without room for a release, it waits until the log's entries are recycled") {
  Fixture fixture(64 << 10);
  for (int i = 0; i < 12; ++i) REQUIRE(fixture.append(i % 2) == JournalOutcome::durable);
  fixture.begin_release(0);
  CHECK_FALSE(fixture.futures.back().is_ready());
  fixture.run([&fixture] { fixture.log(1).log.note_synced(); });
  CHECK(fixture.last_outcome() == JournalOutcome::durable);
  CHECK(scan_of(fixture.contents()).logs.empty());
}

TEST_CASE("the syncs of an old file are spread over time, in batches") {
  Fixture fixture(8 << 20, 320);
  fixture.run([&fixture] {
    for (int i = 0; i < 320; ++i) fixture.begin_append(i);
  });
  fixture.run([] {}, Duration::from_seconds(59));
  int synced = 0;
  int steps = 0;
  for (; synced < 320; ++steps) {
    REQUIRE(steps < 200);
    int now = 0;
    fixture.run(
        [&] {
          std::vector<FakeLog*> asked;
          for (FakeLog& one : fixture.writer().logs)
            if (std::exchange(one.requests, 0) != 0) asked.push_back(&one);
          for (FakeLog* one : asked) one->log.note_synced();
          now = static_cast<int>(asked.size());
        },
        Duration::from_ms(100));
    CHECK(now % 64 == 0);
    CHECK(now <= 64);
    synced += now;
  }
  CHECK(steps > 100);
  CHECK(scan_of(fixture.contents()).logs.empty());
}

struct Reuse {
  int syncs = 0;
  int syncs_at_once = 0;  // the most
};

// Appends 120 KiB at each interval, to the logs in turn. They sync when they are asked to.
Reuse append_steadily(Fixture& fixture, int appends, Duration interval) {
  const Slice batch = Slice::copy_of(as_bytes(std::string(120 << 10, 'x')));
  std::deque<FakeLog>& logs = fixture.writer().logs;
  Reuse reuse;
  for (int i = 0; i < appends; ++i) {
    const auto step = [&] {
      const auto asked = static_cast<int>(std::ranges::count(logs, 1, &FakeLog::requests));
      reuse.syncs_at_once = std::max(reuse.syncs_at_once, asked);
      for (FakeLog& one : logs) {
        if (std::exchange(one.requests, 0) == 0) continue;
        ++reuse.syncs;
        one.log.note_request_synced();
      }
      FakeLog& to = logs[static_cast<std::size_t>(i) % logs.size()];
      fixture.futures.push_back(to.log.append({.partition = {}, .position = to.position}, {batch}));
      to.position += static_cast<std::uint32_t>(batch.size());
    };
    fixture.run(step, interval);
    REQUIRE(fixture.last_outcome() == JournalOutcome::durable);
  }
  return reuse;
}

TEST_CASE("files that fill fast grow by a sixteenth in each use, and their few logs sync one at a time") {
  for (const bool is_fast : {true, false}) {
    Fixture fixture(256 << 20, 8);
    fixture.disk.conditions().sync_min = fixture.disk.conditions().sync_max = Duration::from_us(200);
    const Reuse reuse = append_steadily(fixture, 400, Duration::from_ms(is_fast ? 8 : 100));  // file 0 is used twice
    CHECK(reuse.syncs >= 16);
    CHECK(reuse.syncs_at_once == 1);
    fixture.disk.power_cut();
    const auto contents = fixture.contents();
    CHECK((contents[0].size() >= 17 << 20) == is_fast);
    CHECK(contents[0].size() < 18 << 20);
    CHECK_FALSE(scan_of(contents, fixture.end()).unknown_loss.has_value());
  }
}

TEST_CASE("a full disk makes the journal unavailable, and a failed sync makes it fail") {
  Fixture fixture;
  fixture.disk.conditions().full_under = "/";
  CHECK(fixture.append(0) == JournalOutcome::unavailable);
  fixture.disk.conditions().full_under.clear();
  fixture.run([] {}, Duration::from_seconds(2));
  CHECK(fixture.append(0) == JournalOutcome::durable);
  CHECK(entries_of(scan_of(fixture.contents()), 0) == "+");

  fixture.disk.conditions().sync_error_ppm = 1'000'000;
  CHECK(fixture.append(1) == JournalOutcome::failed);
  fixture.disk.conditions().sync_error_ppm = 0;
  CHECK(fixture.append(2) == JournalOutcome::failed);
  fixture.begin_release(0);
  CHECK(fixture.last_outcome() == JournalOutcome::failed);
}

TEST_CASE("a log that is fenced while it waits fails the journal, because it would never sync") {
  Fixture fixture;
  fixture.run([&fixture] {
    fixture.begin_append(0);
    fixture.log(0).log.note_fenced();
  });
  CHECK(fixture.last_outcome() == JournalOutcome::failed);
}

TEST_CASE("the entries of a fenced log are never recycled") {
  Fixture fixture;
  REQUIRE(fixture.append(0) == JournalOutcome::durable);
  fixture.run([&fixture] { fixture.log(0).log.note_fenced(); });
  fixture.run([&fixture] { fixture.log(0).log.note_synced(); }, Duration::from_seconds(200));
  CHECK(entries_of(scan_of(fixture.contents()), 0) == "+");
}

}  // namespace
}  // namespace highwater::engine
