#include "broker/recovery/integrity/accepted_loss.h"

#include <doctest/doctest.h>

#include <map>
#include <string_view>

#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/log/storage/test_store.h"
#include "common/protocol/records/control_records.h"

namespace highwater::engine {
namespace {

// One letter for each offset. `a` and `b` are records of two producers, `A` and `B` their commit markers, `x` and `y`
// their abort markers, and `.` is a record outside of transactions. A segment ends at `|`.
io::Task<void> write_history(StoreProgram& p, std::string_view history) {
  const auto opened = co_await p.store.open(unclean(0));
  REQUIRE(opened.has_value());
  for (const char letter : history) {
    const ProducerId producer = std::string_view("aAx").contains(letter) ? 1 : 2;
    records::BatchOptions options{
        .base_offset = p.store.end(), .leader_epoch = 0, .producer_id = producer, .producer_epoch = 0};
    options.transactional = true;
    const std::int64_t time = 1000 + p.store.end();
    if (letter == '|') {
      const bool rolled = co_await p.store.roll_at(p.store.end());
      REQUIRE(rolled);
    } else if (letter == '.') {
      p.append(1, 0, 1);
    } else if (letter == 'a' || letter == 'b') {
      options.base_sequence = 0;
      p.add(records::single_record_batch(options, {.timestamp = time}));
    } else {
      const auto type = letter < 'a' ? records::ControlType::commit : records::ControlType::abort;
      p.add(records::end_txn_batch(options, type, 0, time));
    }
    (void)co_await p.store.flush();
  }
}

std::vector<std::string> segment_paths(Disk& disk) {
  std::vector<std::string> paths;
  const auto entries = disk.list("/log");
  for (const io::DirectoryEntry& entry : entries.value())
    if (entry.name.ends_with(suffix::log)) paths.push_back("/log/" + entry.name);
  return paths;
}

// The same letters; `_` is an offset of an empty batch.
std::string history_on(Disk& disk) {
  std::string history;
  for (const std::string& path : segment_paths(disk)) {
    const std::string bytes = disk.content(path).value_or("");
    records::for_each_batch(as_bytes(bytes), [&history](const records::RawBatch& batch) {
      const log::BatchFacts facts = log::facts_of(batch);
      CHECK(facts.base_offset == std::ssize(history));
      std::string_view letters = facts.producer_id == 1 ? "aAx" : "bBy";
      if (!facts.has_producer_id()) letters = batch.view().record_count() == 0 ? "_" : ".";
      const std::size_t kind = !facts.marker ? 0 : facts.marker->outcome == log::TxnOutcome::commit ? 1 : 2;
      history.append(static_cast<std::size_t>(facts.last_offset - facts.base_offset + 1), letters[kind]);
    });
  }
  return history;
}

enum class Harm : std::uint8_t { flipped_bits, cut, segment_removed, index_removed };
enum class Stop : std::uint8_t { clean, crash };

struct LossCase {
  std::string_view history;
  Offset first;  // of the lost offsets
  Offset past;
  std::string_view expected;
  std::size_t undecided = 0;
  Harm harm = Harm::flipped_bits;
  Stop stop = Stop::clean;
};

void do_harm(Disk& disk, const LossCase& loss) {
  for (const std::string& path : segment_paths(disk)) {
    const std::string bytes = disk.content(path).value_or("");
    records::for_each_batch(as_bytes(bytes), [&](const records::RawBatch& batch) {
      const Offset offset = batch.first_field();
      if (offset < loss.first || offset >= loss.past) return;
      if (loss.harm == Harm::flipped_bits || loss.harm == Harm::index_removed)
        disk.flip_bit(path, batch.position + batch.bytes.size() - 1, 0);
      if (offset != loss.first) return;
      if (loss.harm == Harm::cut) disk.put(path, bytes.substr(0, batch.position));
      const std::string stem = path.substr(0, path.size() - suffix::log.size());
      if (loss.harm == Harm::segment_removed) (void)disk.remove(path);
      if (loss.harm == Harm::segment_removed || loss.harm == Harm::index_removed)
        (void)disk.remove(stem + std::string(suffix::txn_index));
    });
  }
}

io::Task<void> lose_and_accept(StoreProgram& p, LossCase loss) {
  co_await write_history(p, loss.history);
  if (loss.stop == Stop::clean) {
    const auto closed = co_await p.store.close();
    REQUIRE(closed.has_value());
  }
  do_harm(p.disk, loss);
  const DamagedLog damaged{"/log"};
  const auto accepted = co_await accept_loss(p.reactor, damaged);
  REQUIRE(accepted.has_value());
  CHECK(history_on(p.disk) == loss.expected);
  CHECK(accepted->end == std::ssize(loss.expected));
  CHECK(accepted->undecided.size() == loss.undecided);
}

void check_losses(const std::vector<LossCase>& losses) {
  for (const LossCase& loss : losses) {
    CAPTURE(std::string(loss.history));
    Box box;
    Process& process = box.machine.start({}, [&](Process& started) -> std::unique_ptr<Program> {
      auto program = std::make_unique<StoreProgram>(started, small_segments());
      program->tasks.spawn(lose_and_accept(*program, loss));
      return program;
    });
    box.world.run_for(Duration::from_seconds(20));
    REQUIRE(static_cast<StoreProgram*>(process.program())->tasks.size() == 0);
  }
}

TEST_CASE("a lost commit marker is written again, so that the producer's next abort does not cover its records") {
  check_losses({{"aAax", 1, 2, "aAax"},
                {"a.A.|ax", 1, 4, "aA__ax"},
                {"aA.|..", 1, 2, "aA..."},
                {"aAa|.", 1, 2, "aAa."},
                {"aAax.", 1, 4, "aA_x."},
                {"abBAax.by", 2, 6, "abAB_x.by"},
                {"aA.|ax", 1, 3, "aA_ax", 0, Harm::cut}});
}

TEST_CASE("a lost abort marker is written again, and a transaction that went on gets no marker") {
  check_losses({{"axaA", 1, 2, "axaA"}, {"a.ax", 1, 2, "a_ax"}, {"a.a|.", 1, 2, "a_a."}, {"aa.", 1, 2, "a_."}});
}

TEST_CASE("markers that were lost at the end of the log are appended to it") {
  check_losses({{"aA", 1, 2, "aA"},
                {"ab..yA", 2, 6, "abAy"},
                {"aAby", 1, 4, "aA", 0, Harm::cut},
                {"aA..", 2, 4, "aA", 0, Harm::cut}});
}

TEST_CASE("a transaction is not committed if its abort marker may be lost together with the index") {
  check_losses({{"a|x|aA", 1, 2, "a_aA", 1, Harm::segment_removed},
                {"axby|.", 1, 2, "a_by.", 1, Harm::index_removed},
                {"axaA", 1, 2, "a_aA", 1, Harm::flipped_bits, Stop::crash}});
}

}  // namespace
}  // namespace highwater::engine
