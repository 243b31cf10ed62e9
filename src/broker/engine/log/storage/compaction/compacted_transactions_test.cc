// Transactions and passes of compaction in any order, with stops and crashes between them: whoever reads committed
// records always finds the newest of each key, and never one of a transaction that was aborted or is open.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/engine/log/storage/compaction/compaction_pass.h"
#include "broker/engine/log/storage/test_store.h"
#include "common/protocol/records/control_records.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::engine {
namespace {

constexpr std::size_t producers = 3;
constexpr int lives = 5;
constexpr int steps_of_life = 25;

configs::TopicSettings compacted() {
  configs::TopicSettings settings = small_segments();
  settings.cleanup_compact = true;
  settings.cleanup_delete = false;
  settings.file_delete_delay_ms = 0;
  settings.delete_retention_ms = 3;
  return settings;
}

struct Written {
  std::string key;
  std::optional<std::string> value;
  std::size_t producer = producers;  // producers: none
  enum class Fate : std::uint8_t { open, committed, aborted } fate = Fate::open;
};

// What the log was told, from the first life to the last.
struct Told {
  std::map<Offset, Written> records;
  std::array<std::optional<Offset>, producers> begun;  // where the open transaction of each begins
  std::array<std::int32_t, producers> next_sequence{};
  std::optional<Offset> compacted_to;

  Offset stable_end(Offset end) const {
    for (const auto& first : begun)
      if (first.has_value()) end = std::min(end, *first);
    return end;
  }
};

Told* told = nullptr;

class Unhurried final : public CompactionGuide {
 public:
  io::Task<bool> after(std::uint64_t) override { co_return true; }
};

records::BatchOptions options_of(StoreProgram& p, std::size_t producer) {
  records::BatchOptions options;
  options.base_offset = p.store.end();
  options.leader_epoch = 0;
  if (producer == producers) return options;
  options.producer_id = static_cast<ProducerId>(producer);
  options.producer_epoch = 0;
  options.transactional = true;
  options.base_sequence = told->next_sequence[producer];
  return options;
}

void append_some(StoreProgram& p, std::size_t producer) {
  records::BatchBuilder builder(options_of(p, producer));
  if (producer != producers && !told->begun[producer].has_value()) told->begun[producer] = p.store.end();
  const std::int64_t count = p.reactor.random().between(1, 3);
  for (std::int64_t i = 0; i < count; ++i) {
    const Offset offset = p.store.end() + i;
    Written written{fmt::format("key-{}", p.reactor.random().between(0, 5)), {}, producer};
    if (producer == producers) written.fate = Written::Fate::committed;
    if (p.reactor.random().between(0, 3) != 0) written.value = fmt::format("{}{}", offset, std::string(120, '.'));
    records::NewRecord record{.timestamp = p.reactor.wall_now().ms,
                              .key = records::Nullable::of(as_bytes(written.key))};
    if (written.value.has_value()) record.value = records::Nullable::of(as_bytes(*written.value));
    builder.append(record);
    told->records[offset] = written;
  }
  if (producer != producers) told->next_sequence[producer] += static_cast<std::int32_t>(count);
  p.add(builder.finish());
}

void end_transaction(StoreProgram& p, std::size_t producer, Written::Fate fate) {
  const auto outcome = fate == Written::Fate::committed ? records::ControlType::commit : records::ControlType::abort;
  p.add(records::end_txn_batch(options_of(p, producer), outcome, 0, p.reactor.wall_now().ms));
  for (auto& [offset, written] : told->records)
    if (written.producer == producer && written.fate == Written::Fate::open) written.fate = fate;
  told->begun[producer].reset();
}

io::Task<void> compact(StoreProgram& p) {
  log::CompactionRules rules;
  rules.min_dirty_ratio = 0;
  const auto closed = co_await p.store.find_closed(rules, told->compacted_to.value_or(0));
  REQUIRE(closed.has_value());
  log::CompactableLog log{.start = p.store.start(), .end = p.store.end()};
  log.closed_end = closed->end;
  log.settled_end = told->stable_end(p.store.end());
  log.cleaned_to = told->compacted_to;
  log.closed = closed->segments;
  const log::DirtyPart dirty = log::find_dirty(log, rules, p.reactor.wall_now());
  if (!dirty.is_due(rules)) co_return;
  Unhurried guide;
  // Often too small for all keys.
  const auto table = static_cast<std::uint64_t>(p.reactor.random().between(100, 400));
  CompactionPass pass = p.store.compaction_pass(guide, {dirty, {.bytes = table}});
  const CompactionPass::Report report = co_await pass.run();
  REQUIRE(report.end == CompactionPass::End::done);
  REQUIRE(report.cleaned_to > dirty.begin);
  told->compacted_to = report.cleaned_to;
}

using Seen = std::map<Offset, std::pair<std::string, std::optional<std::string>>>;

// As a consumer takes one answer apart (CompletedFetch).
void take(const LogRead& read, std::vector<AbortedTxn> aborted, Offset& from, Seen& seen) {
  std::ranges::sort(aborted, std::ranges::greater{}, &AbortedTxn::first_offset);
  std::set<ProducerId> ignored;
  for (const Slice& slice : read.slices) {
    records::for_each_batch(slice.view(), [&](const records::RawBatch& raw) {
      const records::BatchView batch = raw.view();
      for (; !aborted.empty() && aborted.back().first_offset <= batch.last_offset(); aborted.pop_back())
        ignored.insert(aborted.back().producer_id);
      const log::BatchFacts facts = log::facts_of(raw);
      if (facts.marker.has_value() && facts.marker->outcome == log::TxnOutcome::abort) ignored.erase(facts.producer_id);
      const bool is_hidden = batch.is_control() || (batch.is_transactional() && ignored.contains(facts.producer_id));
      records::RecordReader reader(batch);
      for (auto record = reader.next(); !is_hidden && record.has_value() && record->has_value();
           record = reader.next()) {
        if ((*record)->offset < from) continue;
        std::optional<std::string> value;
        if ((*record)->value.present) value = std::string(as_text((*record)->value.bytes));
        seen[(*record)->offset] = {std::string(as_text((*record)->key.bytes)), value};
      }
      from = batch.last_offset() + 1;
    });
  }
}

io::Task<Seen> read_committed(StoreProgram& p, Offset from, Offset upper) {
  Seen seen;
  while (from < upper) {
    ReadLimits limits;
    limits.from = from;
    limits.upper = upper;
    limits.max_bytes = static_cast<std::size_t>(p.reactor.random().between(1, 4000));
    limits.first = ReadLimits::FirstBatch::whole;
    auto read = co_await p.store.read(limits);
    REQUIRE(read.has_value());
    if (read->bytes == 0) break;
    take(*read, p.store.aborted_between(from, read->next_offset), from, seen);
  }
  co_return seen;
}

io::Task<void> check(StoreProgram& p) {
  const Offset end = p.store.end();
  p.store.on_high_watermark(end);
  const Offset stable = told->stable_end(end);
  REQUIRE(p.store.admission().last_stable_offset(end) == stable);
  const Seen seen = co_await read_committed(p, 0, stable);
  std::map<std::string, Offset> newest;
  for (const auto& [offset, written] : told->records)
    if (offset < stable && written.fate == Written::Fate::committed) newest[written.key] = offset;
  for (const auto& [offset, record] : seen) {
    CAPTURE(offset);
    const Written& written = told->records.at(offset);
    REQUIRE(written.fate == Written::Fate::committed);
    REQUIRE(record == std::pair(written.key, written.value));
    // Who sees an old value sees also what came after it.
    REQUIRE(seen.contains(newest.at(written.key)));
  }
  for (const auto& [key, offset] : newest)
    if (told->records.at(offset).value.has_value()) REQUIRE(seen.contains(offset));
  const Offset from = p.reactor.random().between(0, stable);
  const Seen later = co_await read_committed(p, from, stable);
  REQUIRE(std::ranges::equal(later, std::ranges::subrange(seen.lower_bound(from), seen.end())));
  for (std::size_t i = 0; i < producers; ++i) {
    const auto known = p.store.admission().producers().find(static_cast<ProducerId>(i));
    if (told->next_sequence[i] == 0) continue;
    REQUIRE(known.has_value());
    REQUIRE(known->last_sequence() == told->next_sequence[i] - 1);
  }
}

io::Task<void> step(StoreProgram& p) {
  const auto producer =
      static_cast<std::size_t>(p.reactor.random().between(0, static_cast<std::int64_t>(producers) - 1));
  switch (p.reactor.random().between(0, 9)) {
    case 0:
    case 1:
      append_some(p, producers);
      break;
    case 2:
    case 3:
      if (told->begun[producer].has_value()) end_transaction(p, producer, Written::Fate::committed);
      break;
    case 4:
    case 5:
      if (told->begun[producer].has_value()) end_transaction(p, producer, Written::Fate::aborted);
      break;
    case 6:
      co_await compact(p);
      co_await check(p);
      break;
    default:
      append_some(p, producer);
  }
  auto flushed = co_await p.store.flush();
  REQUIRE(flushed.has_value());
}

// Each life ends with a kill; before every other one the log is closed.
template <bool was_closed, bool is_closed>
io::Task<void> live(StoreProgram& p) {
  const OpenPlan plan{.was_closed_cleanly = was_closed};
  auto opened = co_await p.store.open(plan);
  REQUIRE(opened.has_value());
  co_await check(p);
  for (int i = 0; i < steps_of_life; ++i) {
    co_await step(p);
    if (i % 5 == 0) co_await check(p);
  }
  if (!is_closed) co_return;
  auto closed = co_await p.store.close();
  REQUIRE(closed.has_value());
}

void remove_snapshots(Machine& machine) {
  for (const io::DirectoryEntry& entry : *machine.disk().list("/log"))
    if (entry.name.ends_with(".snapshot")) REQUIRE(machine.disk().remove("/log/" + entry.name).has_value());
}

TEST_CASE("committed readers of a compacted log find what was committed, and nothing else") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    Told all;
    told = &all;
    Box box(seed);
    bool was_closed = false;
    for (int life = 0; life < lives; ++life) {
      CAPTURE(life);
      const bool is_closed = life % 2 == 1;
      if (was_closed) {
        run(box.machine, live<true, false>, compacted());
      } else {
        run(box.machine, is_closed ? live<false, true> : live<false, false>, compacted());
      }
      was_closed = is_closed;
      // What the log itself keeps of its producers is enough.
      if (!was_closed && seed % 2 == 0) remove_snapshots(box.machine);
    }
  }
}

}  // namespace
}  // namespace highwater::engine
