#include "cli/tiered/restore_plan.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <utility>
#include <vector>

#include "broker/engine/log/storage/txn_index.h"
#include "broker/engine/remote/storage/segment_checker.h"
#include "broker/machines/log/batch_facts.h"
#include "broker/machines/log/producer_snapshot.h"
#include "cli/tiered/recorded_segments.h"

namespace highwater::tools::tiered {
namespace {

using Epochs = std::vector<log::EpochEntry>;
using Bases = std::vector<Offset>;

log::EpochCache cache_of(const Epochs& entries) {
  log::EpochCache epochs;
  for (const log::EpochEntry& entry : entries) epochs.assign(entry.epoch, entry.start_offset);
  return epochs;
}

struct Store {
  std::vector<tiering::RemoteSegment> segments;

  // The first epoch begins at the base offset.
  Store& add(const Epochs& epochs, Offset last) {
    tiering::RemoteSegment& segment = segments.emplace_back();
    segment.id = Uuid::from_halves(1, segments.size());
    segment.base_offset = epochs.front().start_offset;
    segment.last_offset = last;
    segment.epochs = epochs;
    segment.custom_metadata = "where";
    return *this;
  }
  LogPlan plan(const Epochs& epochs, Offset saved_start = 0) const {
    auto planned = plan_log(segments, cache_of(epochs), saved_start);
    REQUIRE(planned.has_value());
    return *planned;
  }
};

Bases bases_of(const LogPlan& plan) {
  Bases bases;
  for (const tiering::RemoteSegment& segment : plan.segments) bases.push_back(segment.base_offset);
  return bases;
}

log::ProducerEntry open_since(Offset first_offset) {
  log::ProducerEntry entry;
  entry.epoch = 3;
  entry.txn_first_offset = first_offset;
  return entry;
}

TEST_CASE("duplicate and overlapping segments give each offset a segment") {
  const LogPlan plan =
      Store().add({{0, 0}}, 9).add({{0, 0}}, 9).add({{0, 10}}, 19).add({{0, 15}, {2, 22}}, 29).plan({{0, 0}, {2, 22}});
  CHECK(bases_of(plan) == Bases{0, 10, 15});
  CHECK(std::pair(plan.start, plan.end) == std::pair<Offset, Offset>(0, 30));
  CHECK(plan.gaps.empty());
  CHECK(plan.diverged == 0);
  CHECK(plan.segments.front().custom_metadata == "where");
}

TEST_CASE("the latest leader decides although an earlier one had uploaded more") {
  Store store;
  store.add({{0, 0}}, 9).add({{0, 10}}, 19).add({{0, 20}}, 29).add({{3, 14}}, 17);
  CHECK(newest_segment(store.segments).last_offset == 17);
  const LogPlan plan = store.plan({{0, 0}, {3, 14}});
  CHECK(bases_of(plan) == Bases{0, 10, 14});
  CHECK(plan.end == 18);
  CHECK(plan.diverged == 2);
  CHECK(plan.gaps.empty());
}

TEST_CASE("deleted records stay deleted") {
  Store store;
  store.add({{0, 0}}, 9).add({{0, 20}}, 29).add({{0, 30}}, 39);
  for (const LogPlan& plan : {store.plan({{0, 24}}), store.plan({{0, 0}}, 24)}) {
    CHECK(bases_of(plan) == Bases{20, 30});
    CHECK(plan.start == 24);
    CHECK(plan.deleted == 1);
    CHECK(plan.epochs.earliest() == log::EpochEntry{0, 24});
    CHECK(plan.gaps.empty());
  }
  for (const LogPlan& plan : {store.plan({{0, 0}}, 55), Store().plan({}, 55)}) {
    CHECK(plan.segments.empty());
    CHECK(std::pair(plan.start, plan.end) == std::pair<Offset, Offset>(55, 55));
  }
  const LogPlan expired = store.plan({{0, 0}}, 12);
  CHECK(std::pair(expired.known_start, expired.start) == std::pair<Offset, Offset>(12, 20));
}

TEST_CASE("a gap begins where a segment ends with all its records") {
  Store store;
  store.add({{0, 0}}, 9).add({{0, 20}}, 29).add({{1, 40}}, 49);
  CHECK(store.plan({{0, 0}, {1, 35}}).gaps == std::vector<LogPlan::Gap>{{10, 20, 0}, {30, 40, 1}});
  const LogPlan cut = store.plan({{0, 0}, {1, 25}});
  CHECK(bases_of(cut) == Bases{0, 40});
  CHECK(cut.gaps == std::vector<LogPlan::Gap>{{10, 40, 0}});
}

TEST_CASE("leader epochs that contradict their segment are refused") {
  Store store;
  store.add({{4, 0}}, 9);
  CHECK_FALSE(plan_log(store.segments, {}, 0).has_value());
  CHECK_FALSE(plan_log(store.segments, cache_of({{3, 0}}), 0).has_value());
  CHECK_FALSE(plan_log(store.segments, cache_of({{4, 0}, {5, 7}}), 0).has_value());
}

TEST_CASE("a filler aborts some transactions and keeps the others open") {
  const tiering::NamedPartition partition{"orders", {Uuid::from_halves(5, 6), 2}};
  const Filler filler{20, 30, 1234, {{7, open_since(11)}, {8, open_since(15)}}, {{9, open_since(17)}}};
  const FillerObjects made = make_filler(partition, filler, cache_of({{0, 0}, {2, 25}, {3, 40}}));
  const engine::SegmentUpload& upload = made.upload;
  engine::SegmentChecker checker(20, 29);
  CHECK(checker.add(upload.log_content.view()).has_value());
  CHECK(checker.finish().has_value());
  std::vector<log::EpochEntry> markers;
  records::for_each_batch(upload.log_content.view(), [&markers](const records::RawBatch& batch) {
    const log::BatchFacts facts = log::facts_of(batch);
    CHECK(facts.marker.value().outcome == log::TxnOutcome::abort);
    markers.push_back({facts.leader_epoch, facts.base_offset});
  });
  CHECK(markers == Epochs{{0, 20}, {0, 21}, {2, 29}});
  engine::TxnIndex aborts;
  REQUIRE(aborts.decode(upload.transaction_index.value().view()));
  CHECK(aborts.entries() == std::vector<engine::AbortedTxn>{{7, 11, 20, 15}, {8, 15, 21, 17}});
  log::ProducerTable producers;
  REQUIRE(log::load_snapshot(upload.producer_snapshot.view(), 30, {}, 0, producers).has_value());
  CHECK(producers.size() == 1);
  CHECK(producers.first_undecided_offset() == 17);
  CHECK(made.segment.epochs == Epochs{{0, 20}, {2, 25}});
  CHECK(made.segment.id != make_filler(partition, {30, 31, 0, {}, {}}, cache_of({{0, 0}})).segment.id);
}

TEST_CASE("gaps are found between ranges in any order") {
  const std::vector<OffsetRange> gaps = find_gaps({{30, 40}, {0, 8}, {12, 35}, {60, 70}}, 5, 50);
  REQUIRE(gaps.size() == 2);
  CHECK(std::pair(gaps[0].begin, gaps[0].end) == std::pair<Offset, Offset>(8, 12));
  CHECK(std::pair(gaps[1].begin, gaps[1].end) == std::pair<Offset, Offset>(40, 50));
  CHECK(find_gaps({}, 9, 5).empty());
}

}  // namespace
}  // namespace highwater::tools::tiered
