#include "broker/machines/restore/history_plan.h"

#include <doctest/doctest.h>

#include <array>
#include <string>
#include <utility>
#include <vector>

#include "broker/machines/restore/resumption.h"

namespace highwater::restore {
namespace {

using Epochs = std::vector<log::EpochEntry>;
using Lines = std::vector<std::string>;

log::EpochCache cache_of(const Epochs& entries) {
  log::EpochCache epochs;
  for (const log::EpochEntry& entry : entries) epochs.assign(entry.epoch, entry.start_offset);
  return epochs;
}

struct Uploads {
  std::vector<tiering::RemoteSegment> segments;

  // The first epoch begins at the base offset.
  Uploads& add(const Epochs& epochs, Offset last) {
    tiering::RemoteSegment& segment = segments.emplace_back();
    segment.base_offset = epochs.front().start_offset;
    segment.last_offset = last;
    segment.epochs = epochs;
    return *this;
  }
  Copy copy(const Epochs& epochs, Offset log_start = 0, Offset known_end = 0) const {
    auto made = bucket_copy(segments, cache_of(epochs), log_start, known_end);
    REQUIRE(made.has_value());
    return *made;
  }
};

Copy backup_of(const Epochs& epochs, Offset begin, Offset end) {
  return {.name = "the backup", .epochs = cache_of(epochs), .extents = {{begin, end}}};
}

Lines lines_of(const std::vector<Copy>& copies) {
  const auto plan = plan_history(copies);
  REQUIRE(plan.has_value());
  return describe(*plan, copies);
}

TEST_CASE("duplicate and overlapping segments give each offset one segment") {
  const Copy bucket = Uploads()
                          .add({{0, 0}}, 9)
                          .add({{0, 0}}, 9)
                          .add({{0, 10}}, 19)
                          .add({{0, 15}, {2, 22}}, 29)
                          .copy({{0, 0}, {2, 22}});
  const HistoryPlan plan = plan_history({&bucket, 1}).value();
  CHECK(plan.pieces == std::vector<Piece>{{0, 10, 0, 0}, {10, 20, 0, 2}, {20, 30, 0, 3}});
  CHECK(plan.last_epoch == 2);
  CHECK(lines_of({bucket}) == Lines{"offsets 0 to 29 come from the bucket", "writing continues at offset 30"});
}

TEST_CASE("the latest leader decides although an earlier one had uploaded more") {
  const Copy bucket =
      Uploads().add({{0, 0}}, 9).add({{0, 10}}, 19).add({{0, 20}}, 29).add({{3, 14}}, 17).copy({{0, 0}, {3, 14}});
  CHECK(
      lines_of({bucket}) ==
      Lines{
          "offsets 0 to 17 come from the bucket", "offsets 18 to 29 are skipped: the restored log has no records there",
          "offsets 14 to 29 of the bucket are left out, because they diverge from the log of a later partition leader",
          "writing continues at offset 30"});
}

TEST_CASE("an epoch without records decides nothing") {
  const Copy bucket = Uploads().add({{0, 0}}, 19).copy({{0, 0}});
  CHECK(lines_of({backup_of({{0, 0}, {9, 10}}, 5, 10), bucket}) ==
        Lines{"offsets 0 to 4 come from the bucket", "offsets 5 to 9 come from the backup",
              "offsets 10 to 19 come from the bucket", "writing continues at offset 20"});
}

TEST_CASE("a copy's deleted records stay deleted, and an older copy's come back") {
  Uploads store;
  store.add({{0, 0}}, 9).add({{0, 20}}, 29).add({{0, 30}}, 39);
  for (const Copy& bucket : {store.copy({{0, 24}}), store.copy({{0, 0}}, 24)})
    CHECK(lines_of({bucket}) == Lines{"offsets 24 to 39 come from the bucket", "writing continues at offset 40"});
  for (const Copy& bucket : {store.copy({{0, 0}}, 55), Uploads().copy({}, 55)})
    CHECK(lines_of({bucket}) == Lines{"writing continues at offset 55"});
  CHECK(lines_of({backup_of({{0, 0}}, 0, 8), store.copy({{0, 0}}, 12, 45)}) ==
        Lines{"offsets 0 to 7 come from the backup", "offsets 8 to 11 had expired or were deleted",
              "offsets 12 to 19 are lost", "offsets 20 to 39 come from the bucket", "offsets 40 to 44 are lost",
              "writing continues at offset 45"});
}

TEST_CASE("records without a leader epoch agree with every history") {
  CHECK(lines_of({backup_of({}, 0, 10), Uploads().add({{4, 10}}, 19).copy({{4, 10}})}) ==
        Lines{"offsets 0 to 9 come from the backup", "offsets 10 to 19 come from the bucket",
              "writing continues at offset 20"});
}

TEST_CASE("leader epochs that contradict their segment are refused") {
  Uploads store;
  store.add({{4, 0}}, 9);
  for (const Epochs& epochs : {Epochs{}, Epochs{{3, 0}}, Epochs{{4, 0}, {5, 7}}})
    CHECK_FALSE(bucket_copy(store.segments, cache_of(epochs), 0, 0).has_value());
}

TEST_CASE("copies of different clusters or topic ids are not mixed") {
  std::array copies{backup_of({{0, 0}}, 0, 5), backup_of({{0, 0}}, 0, 7), backup_of({{0, 0}}, 0, 9)};
  copies[1].cluster_id = copies[2].cluster_id = "first";
  copies[1].topic_id = copies[2].topic_id = Uuid::from_halves(1, 1);
  CHECK(plan_history(copies).has_value());
  copies[2].cluster_id = "second";
  CHECK_FALSE(plan_history(copies).has_value());
  copies[2].cluster_id.clear();
  copies[2].topic_id = Uuid::from_halves(1, 2);
  CHECK_FALSE(plan_history(copies).has_value());
}

TEST_CASE("a leader adopts only what this cluster has recorded, unless it was restored") {
  using Action = Resumption::Action;
  const ResumptionEvidence behind{
      backup_of({{0, 0}}, 5, 10), 10, Uploads().add({{0, 0}}, 4).add({{0, 5}}, 19).copy({{0, 0}}), {true, true}};
  const auto decide = [&behind](const auto& change) {
    ResumptionEvidence evidence = behind;
    change(evidence);
    const Resumption decided = decide_resumption(std::move(evidence)).value();
    CHECK(decided.plan.next_offset == 20);
    return decided.action;
  };
  CHECK(decide([](auto&) {}) == Action::adopt);
  CHECK(decide([](auto& one) { one.is_recorded[1] = false; }) == Action::wait);
  CHECK(decide([](auto& one) { one.is_recovery = !(one.is_recorded[1] = false); }) == Action::adopt);
  CHECK(decide([](auto& one) { one.is_recovery = one.has_other_records = true; }) == Action::keep);
  CHECK(decide([](auto& one) { one.log.epochs.assign(3, 8); }) == Action::keep);
}

}  // namespace
}  // namespace highwater::restore
