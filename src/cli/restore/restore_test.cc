#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cli/restore/batch_records.h"
#include "cli/restore/partition_history.h"
#include "cli/restore/record_selection.h"
#include "common/foundation/base/random.h"
#include "common/protocol/records/batch_builder.h"
#include "common/protocol/records/batch_patch.h"
#include "common/protocol/records/control_records.h"

namespace highwater::tools::topic_restore {
namespace {

using Bytes = std::vector<std::uint8_t>;
using OffsetList = std::vector<Offset>;
using records::ControlType;

// The timestamp of a record or marker is ten times its offset.
struct WrittenLog {
  void write(int count, ProducerId producer = no_producer_id, std::int16_t epoch = 0) {
    records::BatchBuilder builder({.base_offset = end,
                                   .leader_epoch = 1,
                                   .producer_id = producer,
                                   .producer_epoch = epoch,
                                   .transactional = producer != no_producer_id});
    for (; count > 0; --count) builder.append({.timestamp = 10 * end++});
    batches.push_back(builder.finish());
  }
  void mark(ProducerId producer, ControlType outcome, std::int16_t epoch = 0) {
    batches.push_back(records::end_txn_batch(
        {.base_offset = end, .leader_epoch = 1, .producer_id = producer, .producer_epoch = epoch}, outcome, 0,
        10 * end));
    ++end;
  }

  std::vector<Bytes> batches;
  Offset end = 0;
};

records::RawBatch raw_of(const Bytes& batch) { return *records::BatchScanner(batch).next(); }

void add_selected(const RecordSelection& selection, const records::RawBatch& batch, OffsetList& offsets) {
  Bytes scratch;
  records::for_each_batch(selection.select(batch, scratch), [&offsets](const records::RawBatch& kept) {
    REQUIRE(for_each_record(kept, [&offsets](const records::Record& record) { offsets.push_back(record.offset); }));
  });
}

std::set<TransactionId> scan_log(RecordSelection& selection, const WrittenLog& log) {
  for (const Bytes& batch : log.batches)
    if (!selection.add(raw_of(batch))) break;
  return selection.finish();
}

OffsetList selected_of(const RecordSelection& selection, const WrittenLog& log) {
  OffsetList offsets;
  for (const Bytes& batch : log.batches) add_selected(selection, raw_of(batch), offsets);
  CHECK(std::ssize(offsets) == selection.records());
  CHECK(selection.records_end() == (offsets.empty() ? 0 : offsets.back() + 1));
  return offsets;
}

TEST_CASE("a restore keeps what a read_committed consumer could read before the time") {
  WrittenLog log;
  log.write(2, 7);
  log.write(1, 8);
  log.mark(7, ControlType::abort);
  log.write(1, 7);
  log.mark(8, ControlType::commit);
  log.write(3);
  log.mark(7, ControlType::commit);
  log.write(1, 8);
  const std::map<std::int64_t, OffsetList> expected{{0, {}},         {50, {}},           {51, {2}},
                                                    {71, {2, 6, 7}}, {90, {2, 6, 7, 8}}, {INT64_MAX, {2, 4, 6, 7, 8}}};
  for (const auto& [until, offsets] : expected) {
    const std::int64_t time = until;
    CAPTURE(time);
    RecordSelection selection(time);
    selection.settle(scan_log(selection, log));
    CHECK(selected_of(selection, log) == offsets);
    CHECK(selection.undecided().size() == (time == INT64_MAX ? 1 : 0));
  }
}

TEST_CASE("a transaction that the time cuts short in one partition is left out in all") {
  WrittenLog early;
  WrittenLog late;
  for (WrittenLog* log : {&early, &late}) {
    log->write(1, 7, 0);
    log->mark(7, ControlType::commit, 1);
    log->write(log == &late ? 2 : 1, 7, 1);
    log->mark(7, ControlType::commit, 2);
  }
  RecordSelection first(35);
  RecordSelection second(35);
  std::set<TransactionId> cut_short = scan_log(first, early);
  cut_short.merge(scan_log(second, late));
  first.settle(cut_short);
  second.settle(cut_short);
  CHECK(selected_of(first, early) == OffsetList{0});
  CHECK(selected_of(second, late) == OffsetList{0});
}

TEST_CASE("a transaction that spans two copies of a compacted log is kept unless its marker may have been removed") {
  for (const Offset removed : {0, 1}) {
    WrittenLog log;
    log.write(1, 7);
    log.end += removed;
    log.write(1, 7);
    log.mark(7, ControlType::commit);
    RecordSelection selection;
    for (const Bytes& batch : log.batches) {
      if (&batch == &log.batches[1]) selection.interrupt(Interruption::seam);
      selection.add(raw_of(batch));
    }
    selection.settle(selection.finish());
    CHECK(selected_of(selection, log) == (removed == 0 ? OffsetList{0, 1} : OffsetList{2}));
    CHECK(selection.last_torn() == (removed == 0 ? no_offset : 0));
  }
}

class MemoryContent final : public SegmentContent {
 public:
  explicit MemoryContent(Bytes file) : file_(std::move(file)) {}
  Result<ByteView> read(std::uint64_t position, MutableBytes into) const override {
    std::ranges::copy(ByteView(file_).subspan(position, into.size()), into.begin());
    return into;
  }

 private:
  Bytes file_;
};

// In segments of four batches.
void add_copy(PartitionHistory& history, const std::vector<Bytes>& batches, const WrittenLog& log) {
  restore::Copy copy{.name = "a copy", .known_end = log.end};
  copy.epochs.assign(1, 0);
  std::vector<StoredSegment> segments;
  for (std::size_t first = 0; first < batches.size(); first += 4) {
    const std::size_t past = std::min(first + 4, batches.size());
    Bytes file;
    for (std::size_t i = first; i < past; ++i) file.insert(file.end(), batches[i].begin(), batches[i].end());
    const Offset base = raw_of(log.batches[first]).first_field();
    const Offset end = past < batches.size() ? raw_of(log.batches[past]).first_field() : log.end;
    copy.extents.push_back({base, end});
    segments.push_back({"a segment", base, end, file.size(), std::make_unique<MemoryContent>(file)});
  }
  history.add(std::move(copy), std::move(segments));
}

OffsetList restore_all(PartitionHistory& history) {
  REQUIRE(history.make_plan().has_value());
  RecordSelection selection;
  const auto add = [&selection](const records::RawBatch& batch) -> Result<bool> { return selection.add(batch); };
  do {
    selection = RecordSelection();
  } while (!history.read(0, add, [&selection](Interruption kind) { selection.interrupt(kind); }).value());
  selection.settle(selection.finish());
  OffsetList offsets;
  const auto keep = [&](const records::RawBatch& batch) -> Result<bool> {
    add_selected(selection, batch, offsets);
    return true;
  };
  REQUIRE(history.read(0, keep, [](Interruption) {}).value());
  return offsets;
}

TEST_CASE("a batch that is damaged, misplaced, cut off or given up in one copy comes from another") {
  WrittenLog log;
  for (int i = 0; i < 12; ++i) log.write(2);
  std::vector<Bytes> damaged = log.batches;
  damaged[1].back() ^= 1;
  damaged[3].clear();
  records::set_base_offset(damaged[5], 12);
  damaged[9] = records::empty_batch({.base_offset = 18}, 1, records::no_timestamp);
  PartitionHistory alone(Compaction::none);
  add_copy(alone, damaged, log);
  CHECK(restore_all(alone) == OffsetList{0, 1, 4, 5, 8, 9, 12, 13, 14, 15, 16, 17, 20, 21, 22, 23});
  CHECK(alone.plan().gaps == std::vector<restore::Gap>{{2, 4}, {6, 8}, {10, 12}});
  PartitionHistory both(Compaction::none);
  add_copy(both, damaged, log);
  add_copy(both, log.batches, log);
  CHECK(std::ssize(restore_all(both)) == log.end);
  CHECK_FALSE(both.plan().has_loss());
}

TEST_CASE("copies with different records in one leader epoch are not joined") {
  WrittenLog log;
  WrittenLog other;
  for (int i = 0; i < 6; ++i) log.write(2);
  for (int i = 0; i < 5; ++i) other.write(i < 4 ? 2 : 1);
  for (const WrittenLog* first : {&log, &other}) {
    WrittenLog prefix{{first->batches.begin(), first->batches.begin() + 5}, first == &log ? 10 : 9};
    PartitionHistory history(Compaction::none);
    add_copy(history, prefix.batches, prefix);
    add_copy(history, log.batches, log);
    REQUIRE(history.make_plan().has_value());
    CHECK(history.compare_copies().has_value() == (first == &log));
  }
}

TEST_CASE("whatever two copies have lost, no aborted record is restored, and all is if they have it between them") {
  for (std::uint64_t seed = 0; seed < 300; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    WrittenLog log;
    std::map<ProducerId, OffsetList> open;
    std::set<Offset> committed;
    for (int step = 0; step < 40; ++step) {
      const auto producer = static_cast<ProducerId>(random.below(3)) - 1;
      if (producer == no_producer_id) committed.insert(log.end);
      if (producer == no_producer_id || random.below(3) != 0) {
        open[producer].push_back(log.end);
        log.write(1, producer);
        continue;
      }
      const OffsetList offsets = std::exchange(open[producer], {});
      const bool commits = random.below(2) == 0;
      if (commits) committed.insert(offsets.begin(), offsets.end());
      log.mark(producer, commits ? ControlType::commit : ControlType::abort);
    }
    PartitionHistory history(Compaction::none);
    std::map<std::size_t, int> losses;
    for (int copy = 0; copy < 2; ++copy) {
      std::vector<Bytes> batches = log.batches;
      for (std::size_t i = 0; i < batches.size(); ++i)
        if (random.below(7) == 0) {
          batches[i].back() ^= 1;
          ++losses[i];
        }
      add_copy(history, batches, log);
    }
    const OffsetList restored = restore_all(history);
    const bool has_loss = std::ranges::any_of(losses, [](const auto& entry) { return entry.second == 2; });
    REQUIRE(history.plan().has_loss() == has_loss);
    REQUIRE(std::ranges::includes(committed, restored));
    if (!has_loss) REQUIRE(restored.size() == committed.size());
  }
}

}  // namespace
}  // namespace highwater::tools::topic_restore
