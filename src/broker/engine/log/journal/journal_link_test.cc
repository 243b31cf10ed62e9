// Journals that several cores share.
#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "broker/engine/log/journal/journal.h"
#include "broker/engine/log/journal/journal_group.h"
#include "broker/engine/log/journal/journal_scan.h"
#include "common/io/sim/machine.h"
#include "common/io/sim/process.h"
#include "common/io/sim/reactor.h"
#include "common/io/sim/world.h"

namespace highwater::engine {
namespace {

constexpr std::uint32_t piece_bytes = 500;

// Stands for a log and its segment.
struct ModelLog {
  ModelLog(io::Reactor& on, Journal& journal, int index)
      : reactor(on), partition{Uuid::from_halves(1, 2), index}, log(std::in_place, journal, partition, [this] {
          CHECK_MESSAGE(end > synced_for_good, "a log that may be closed by now was asked to sync");
          is_asked = true;
        }) {}

  io::Task<void> append() {
    const JournalEntry entry{.partition = {}, .position = end, .end = end + piece_bytes};
    end += piece_bytes;
    std::vector<Slice> batches(1, Slice::copy_of(as_bytes(std::string(piece_bytes, 'x'))));
    outcome.reset();
    outcome = co_await log->append(entry, std::move(batches));
    if (outcome == JournalOutcome::unavailable) sync();
    if (outcome != JournalOutcome::failed) acknowledged = end;
  }
  void sync() {
    synced = synced_for_good = end;
    is_asked = false;
    log->note_synced();
  }

  io::Reactor& reactor;
  TopicPartition partition;
  std::optional<JournaledLog> log;
  std::uint32_t end = 0;
  std::uint32_t acknowledged = 0;
  std::uint32_t synced = 0;
  std::uint32_t synced_for_good = 0;  // as told by note_synced()
  std::uint32_t released = 0;
  bool is_asked = false;
  std::optional<JournalOutcome> outcome;
};

class SharingNode : public io::sim::Program {
 public:
  SharingNode(io::sim::Process& process, std::uint64_t bytes) {
    std::vector<io::Reactor*> reactors(process.cores());
    for (std::uint32_t core = 0; core < reactors.size(); ++core) reactors[core] = &process.reactor(core);
    group = std::make_shared<JournalGroup>(reactors, 1);
    for (std::size_t core = 0; core < reactors.size(); ++core) {
      const JournalOptions options{.bytes = bytes, .core = core, .group = group};
      journals.emplace_back(*reactors[core], Logger(silent_log_sink(), "test"), "/data", options);
      logs.emplace_back(*reactors[core], journals.back(), static_cast<int>(core));
      tasks.emplace_back(reactors[core]->ready());
    }
  }
  std::shared_ptr<JournalGroup> group;
  std::deque<Journal> journals;
  std::deque<ModelLog> logs;  // one on each core
  std::deque<io::TaskGroup> tasks;
};

class Sharing {
 public:
  Sharing(std::uint32_t cores, Duration sync, std::uint64_t bytes = 4 << 20, std::uint64_t seed = 1)
      : world(seed), machine(world.add_machine({.name = "m"})) {
    io::sim::DiskConditions& conditions = machine.disk().conditions();
    conditions.sync_min = conditions.sync_max = sync;
    conditions.write_max = Duration::from_us(30);
    REQUIRE(machine.disk().make_directories("/data").has_value());
    REQUIRE(machine.disk().sync_directory("/").has_value());
    io::sim::Process& process = machine.start(
        {.cores = cores}, [bytes](io::sim::Process& started) { return std::make_unique<SharingNode>(started, bytes); });
    node = static_cast<SharingNode*>(process.program());
    for (int i = 0; i < 2; ++i) {  // journal 0 is created, and then the others
      append_on_all();
      world.run_for(Duration::from_ms(100));
    }
  }

  template <class Work>
  void spawn(std::size_t core, Work work) {
    node->logs[core].reactor.post([this, core, work] { node->tasks[core].spawn(work(node->logs[core])); });
  }
  void append(std::size_t core) {
    spawn(core, [](ModelLog& log) { return log.append(); });
  }
  // As one request reaches the cores.
  void append_on_all() {
    for (std::size_t core = 0; core < node->logs.size(); ++core) {
      append(core);
      world.run_for(Duration::from_us(15));
    }
    world.run_for(Duration::from_ms(10));
  }
  void stop(std::size_t core) {
    spawn(core, [this, core](ModelLog& log) {
      log.sync();
      return node->journals[core].stop();
    });
    world.run_for(Duration::from_ms(10));
    CHECK(node->tasks[core].size() == 0);
  }
  std::uint64_t blocks() const {
    std::uint64_t count = 0;
    for (const Journal& journal : node->journals) count += journal.counters().blocks;
    return count;
  }
  bool are_all(JournalOutcome outcome) const {
    return std::ranges::all_of(node->logs, [outcome](const ModelLog& log) { return log.outcome == outcome; });
  }
  // Nothing if there is no such journal.
  std::optional<JournalScan> scan(std::size_t journal) {
    std::array<JournalFile, 2> files;
    for (std::size_t number = 0; number < files.size(); ++number) {
      const auto content = machine.disk().content("/data/" + std::string(journal_directory_name) + "/" +
                                                  journal_file_name(journal, number));
      if (!content.has_value()) return std::nullopt;
      files[number].content = Slice::copy_of(as_bytes(*content));
    }
    return scan_journal(files).value();
  }

  io::sim::World world;
  io::sim::Machine& machine;
  SharingNode* node = nullptr;
};

constexpr Duration slow_sync = Duration::from_ms(1);
constexpr Duration fast_sync = Duration::from_us(20);

TEST_CASE("on a slow disk, a request to 16 cores costs two blocks of one journal") {
  Sharing sharing(16, slow_sync);
  const std::uint64_t before = sharing.blocks();
  for (int i = 0; i < 10; ++i) sharing.append_on_all();
  CHECK(sharing.are_all(JournalOutcome::durable));
  CHECK(sharing.blocks() - before == 20);  // the first core's, and one for all that follow meanwhile
  CHECK(sharing.scan(0).value().logs.size() == 16);
  CHECK_FALSE(sharing.scan(1).has_value());
}

TEST_CASE("each of 16 cores encodes and checksums its own entries for a shared journal") {
  Sharing sharing(16, slow_sync);
  for (int i = 0; i < 10; ++i) sharing.append_on_all();
  const JournalScan scan = sharing.scan(0).value();
  for (std::size_t core = 0; core < 16; ++core) {
    const JournalCounters& counters = sharing.node->journals[core].counters();
    CHECK(counters.encoded_bytes == sharing.node->logs[core].end);
    CHECK((counters.entries > 0) == (core == sharing.node->group->writer_of(0)));
    const auto& entries = scan.logs.at(sharing.node->logs[core].partition);
    CHECK(entries.size() >= 10);
    for (const LiveEntry& live : entries) CHECK(live.batches.size() == piece_bytes);  // empty after a wrong checksum
  }
}

TEST_CASE("on a fast disk, each core has its own journal, up to a limit") {
  for (const std::uint32_t cores : {2U, 4U, 16U}) {
    Sharing sharing(cores, fast_sync);
    sharing.append_on_all();
    CHECK(sharing.are_all(JournalOutcome::durable));
    const std::size_t journals = std::min<std::size_t>(cores, journals_max);
    for (std::size_t i = 0; i < journals; ++i) CHECK(sharing.scan(i).value().logs.size() == cores / journals);
    CHECK_FALSE(sharing.scan(journals).has_value());
  }
}

TEST_CASE("a shared journal goes on until the last core has stopped") {
  Sharing sharing(3, slow_sync);
  sharing.stop(1);  // its writer
  sharing.stop(0);
  sharing.append(2);
  sharing.world.run_for(Duration::from_ms(10));
  CHECK(sharing.node->logs[2].outcome == JournalOutcome::durable);
  sharing.stop(2);
  for (const Journal& journal : sharing.node->journals) CHECK(journal.failure() == "the broker has stopped");
}

TEST_CASE("every core that uses a shared journal hears of its failure") {
  Sharing sharing(3, slow_sync);
  sharing.append_on_all();
  SUBCASE("a failed write") {
    sharing.machine.disk().conditions().sync_error_ppm = 1'000'000;
    sharing.append(0);
  }
  SUBCASE("a fenced log") {
    sharing.node->logs[0].reactor.post([&sharing] { sharing.node->logs[0].log->note_fenced(); });
  }
  sharing.world.run_for(Duration::from_ms(10));
  sharing.machine.disk().conditions().sync_error_ppm = 0;
  for (const Journal& journal : sharing.node->journals) CHECK_FALSE(journal.failure().empty());
  sharing.append_on_all();
  CHECK(sharing.are_all(JournalOutcome::failed));
}

io::Task<void> pause_briefly(ModelLog& log, std::int64_t us_max) {
  co_await log.reactor.sleep_until(log.reactor.now() + Duration::from_us(log.reactor.random().between(0, us_max)));
}

io::Task<void> write_at_random(ModelLog& log) {
  for (;;) {
    const std::uint64_t choice = log.reactor.random().below(20);
    if (choice <= 2) log.sync();
    if (choice == 0) {
      const JournalOutcome outcome = co_await log.log->release();
      CHECK(outcome == JournalOutcome::durable);
      CHECK_FALSE(log.log->has_entries());
      log.released = log.end;
    }
    co_await log.append();
    CHECK(log.outcome != JournalOutcome::failed);
    co_await pause_briefly(log, 500);
  }
}

// While the appends go on. It also answers when nobody has asked.
io::Task<void> sync_when_asked(ModelLog& log) {
  for (;;) {
    co_await pause_briefly(log, 2000);
    const std::uint32_t covered = log.acknowledged;
    if (std::exchange(log.is_asked, false)) {
      co_await pause_briefly(log, 2000);
      log.synced = std::max(log.synced, covered);
    }
    if (!log.is_asked) log.log->note_request_synced();
  }
}

TEST_CASE("after a power cut, a shared journal has what was acknowledged and not synced, and nothing released") {
  struct Expected {
    TopicPartition partition;
    std::uint32_t released = 0;
    std::uint32_t synced = 0;
    std::uint32_t acknowledged = 0;
  };
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    Sharing sharing(2 + (seed % 6), seed % 4 == 0 ? fast_sync : slow_sync, 64 << 10, seed);
    for (std::size_t core = 0; core < sharing.node->logs.size(); ++core) {
      sharing.spawn(core, write_at_random);
      sharing.spawn(core, sync_when_asked);
    }
    sharing.world.run_for(Duration::from_us(40'000 + (static_cast<std::int64_t>(seed) * 777)));
    CHECK_MESSAGE(sharing.blocks() > 12, "the files were reused");
    std::vector<Expected> all;
    for (const ModelLog& log : sharing.node->logs)
      all.push_back({log.partition, log.released, log.synced, log.acknowledged});
    sharing.machine.power_cut();
    for (std::size_t journal = 0; const auto scan = sharing.scan(journal); ++journal) {
      CHECK_FALSE(scan->unknown_loss.has_value());
      for (Expected& log : all) {
        const auto found = scan->logs.find(log.partition);
        if (found == scan->logs.end()) continue;
        for (const auto& [entry, batches] : found->second) {
          CHECK(entry.position >= log.released);
          if (entry.position == log.synced && !batches.empty()) log.synced += entry.length;
        }
      }
    }
    for (const Expected& log : all) CHECK(log.synced >= log.acknowledged);
  }
}

}  // namespace
}  // namespace highwater::engine
