#include "broker/machines/tiering/segment_index.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>

#include "broker/machines/tiering/test_segments.h"
#include "common/foundation/base/random.h"

namespace highwater::tiering {
namespace {

using Cover = SegmentIndex::Cover;

Uuid id_of(const std::optional<Located>& located) { return located.has_value() ? located->segment->id : Uuid(); }

TEST_CASE("only Kafka's steps change a segment, and only a finished one is found") {
  TestLog log(100);
  CHECK(!log.index.update(test_update(1, SegmentState::copy_finished)));
  CHECK(log.index.add(test_segment(1, 0, 10)));
  CHECK(!log.index.find(5, log.history()).has_value());
  CHECK(!log.index.update(test_update(1, SegmentState::delete_finished)));
  CHECK(log.index.update(test_update(1, SegmentState::copy_finished)));
  CHECK(!log.index.add(test_segment(1, 0, 10)));
  CHECK(!log.index.update(test_update(1, SegmentState::copy_finished)));
  CHECK(!log.index.update(test_update(1, SegmentState::delete_finished)));
  CHECK(id_of(log.index.find(5, log.history())) == test_id(1));
  CHECK(log.index.finished_bytes() == 100);
  CHECK(log.index.update(test_update(1, SegmentState::delete_started)));
  CHECK(!log.index.update(test_update(1, SegmentState::copy_finished)));
  CHECK(!log.index.find(5, log.history()).has_value());
  CHECK(log.index.finished_bytes() == 0);
  CHECK(log.index.update(test_update(1, SegmentState::delete_finished)));
  CHECK(log.index.empty());
}

// KAFKA-15241
TEST_CASE("records of a branch that an unclean election removed are never found") {
  TestLog log(200, {{0, 0}, {2, 50}});
  log.upload(test_segment(1, 0, 80, {{0, 0}, {1, 60}}));
  log.upload(test_segment(2, 80, 120, {{1, 80}}));
  const std::optional<Located> cut = log.index.find(10, log.history());
  REQUIRE(cut.has_value());
  CHECK(cut->end == 50);
  CHECK(!cut->is_whole());
  CHECK(!log.index.first_from(50, log.history()).has_value());
  CHECK(!log.index.first_by_time(0, 50, log.history()).has_value());
  log.upload(test_segment(3, 30, 130, {{0, 30}, {2, 50}}));
  CHECK(id_of(log.index.find(29, log.history())) == test_id(1));
  CHECK(id_of(log.index.find(30, log.history())) == test_id(3));
  CHECK(id_of(log.index.find(90, log.history())) == test_id(3));
  CHECK(log.index.find_in_epoch(1, 90)->id == test_id(2));
  CHECK(log.index.find_in_epoch(2, 90)->id == test_id(3));
  CHECK(log.index.find_in_epoch(0, 90) == nullptr);
}

// RP #9597
TEST_CASE("deleting one of two uploads of a range keeps the other") {
  TestLog log(100);
  log.upload(test_segment(1, 0, 10));
  log.upload(test_segment(2, 0, 10));
  CHECK(log.index.covered_end(0, log.history()) == 10);
  CHECK(log.index.bytes_between(0, 100, log.history()) == 100);
  log.remove(1);
  CHECK(id_of(log.index.find(0, log.history())) == test_id(2));
  CHECK(log.index.covered_end(0, log.history()) == 10);
  log.remove(2);
  CHECK(log.index.covered_end(0, log.history()) == 0);
}

// KAFKA-15802
TEST_CASE("a lookup by time skips unfinished segments") {
  TestLog log(100);
  log.upload(test_segment(1, 0, 10));
  log.index.add(test_segment(2, 10, 20));
  log.upload(test_segment(3, 10, 30));
  CHECK(id_of(log.index.first_by_time(9, 0, log.history())) == test_id(1));
  CHECK(id_of(log.index.first_by_time(15, 0, log.history())) == test_id(3));
  CHECK(!log.index.first_by_time(30, 0, log.history()).has_value());
}

// KAFKA-16780
TEST_CASE("the search for aborted transactions visits only segments with an index, the earliest first") {
  TestLog log(200);
  const auto with_index = [](RemoteSegment segment) {
    segment.is_txn_index_empty = false;
    return segment;
  };
  log.upload(test_segment(1, 0, 10));
  log.upload(with_index(test_segment(2, 10, 110)));
  log.upload(with_index(test_segment(3, 50, 80)));
  log.upload(test_segment(4, 110, 120));
  CHECK(id_of(log.index.first_with_txn_index(0, log.history())) == test_id(2));
  CHECK(!log.index.first_with_txn_index(110, log.history()).has_value());
}

// KAFKA-16511, KAFKA-16890
TEST_CASE("a segment stays valid when the log start has passed its first epoch") {
  TestLog log(200, {{5, 10}, {7, 15}, {9, 100}});
  log.upload(test_segment(1, 14, 151, {{5, 14}, {7, 15}, {9, 100}}));
  log.raise_start(51);
  const std::optional<Located> found = log.index.find(51, log.history());
  REQUIRE(found.has_value());
  CHECK(found->is_whole());
}

TEST_CASE("a replica that was copied after compaction finds segments whose epochs begin elsewhere") {
  TestLog log(200, {{2, 0}, {3, 105}});
  SUBCASE("earlier") { log.upload(test_segment(1, 0, 150, {{2, 0}, {3, 100}})); }
  SUBCASE("later") { log.upload(test_segment(1, 0, 150, {{2, 0}, {3, 110}})); }
  SUBCASE("with an epoch that has no record left") { log.upload(test_segment(1, 0, 150, {{1, 0}, {2, 9}, {3, 100}})); }
  SUBCASE("with a segment that ends in between") {
    log.upload(test_segment(1, 0, 103, {{2, 0}, {3, 100}}));
    log.upload(test_segment(2, 103, 150, {{3, 103}}));
  }
  CHECK(log.index.covered_end(0, log.history(), Cover::whole_segments) == 150);
}

// The segments and the log are cut from random histories. The model looks at each offset of each segment.
class IndexModel {
 public:
  explicit IndexModel(std::uint64_t seed) : random_(seed) {}

  void step() {
    const std::uint64_t choice = random_.below(10);
    if (choice == 0) return elect();
    if (choice == 1 && !finished_.empty()) {
      const auto gone = std::next(finished_.begin(), random_.between(0, std::ssize(finished_) - 1));
      log_.remove(gone->first);
      finished_.erase(gone);
      return;
    }
    const Offset base = random_.between(0, offsets - 1);
    const Offset end = std::min(offsets, base + random_.between(1, choice == 2 ? 30 : 8));
    log::EpochCache own = log_.epochs;
    own.truncate_from_start(base);
    own.truncate_from_end(end);
    log_.upload(test_segment(++last_number_, base, end, {own.entries().begin(), own.entries().end()}));
    finished_.emplace(last_number_, Copy{base, end, own});
  }

  void check() {
    const Offset from = random_.between(0, offsets);
    for (const Cover cover : {Cover::any_segment, Cover::whole_segments}) {
      Offset end = from;
      while (holds(end, cover)) ++end;
      CHECK(log_.index.covered_end(from, log_.history(), cover) == end);
    }
    Offset first = from;
    while (first < offsets && !holds(first, Cover::any_segment)) ++first;
    const std::optional<Located> found = log_.index.first_from(from, log_.history());
    CHECK((found.has_value() ? std::max(found->begin, from) : offsets) == first);
  }

 private:
  static constexpr Offset offsets = 60;
  struct Copy {
    Offset base;
    Offset end;
    log::EpochCache epochs;
  };

  void elect() { log_.epochs.assign(++last_epoch_, random_.between(20, offsets - 1)); }
  bool holds(Offset offset, Cover cover) const {
    return std::ranges::any_of(finished_, [&](const auto& entry) {
      const Copy& copy = entry.second;
      const Offset checked = cover == Cover::whole_segments ? copy.end - 1 : offset;
      return copy.base <= offset && offset < copy.end && copy.epochs.epoch_at(checked) == log_.epochs.epoch_at(checked);
    });
  }

  Random random_;
  TestLog log_{offsets};
  std::map<std::uint64_t, Copy> finished_;
  std::uint64_t last_number_ = 0;
  Epoch last_epoch_ = 0;
};

TEST_CASE("lookups agree with a model under uploads, deletions and unclean elections") {
  for (std::uint64_t seed = 0; seed < 60; ++seed) {
    CAPTURE(seed);
    IndexModel model(seed);
    for (int i = 0; i < 60; ++i) {
      model.step();
      model.check();
    }
  }
}

// With a linear step, this would take minutes.
TEST_CASE("100,000 segments are uploaded, read and expired one by one") {
  constexpr Offset count = 100'000;
  TestLog log(10 * count);
  Offset right = 0;
  for (Offset i = 0; i < count; ++i) {
    const auto number = static_cast<std::uint64_t>(i);
    log.index.add(test_segment(number, 10 * i, 10 * i + 10));
    log.index.update(test_update(number, SegmentState::copy_finished));
    right += upload_position(log.index, log.leader()) == 10 * i + 10 ? 1 : 0;
  }
  log.local_start = log.end;
  for (Offset i = 0; i < count; ++i) {
    const auto number = static_cast<std::uint64_t>(i);
    const bool is_read = id_of(log.index.find(10 * i + 5, log.history())) == test_id(number) &&
                         !log.index.first_with_txn_index(10 * i, log.history()).has_value();
    log.raise_start(retained_start(log.index, log.leader(), {.age_ms = 0}, 0, {10 * i + 9}));
    right += is_read && due_for_deletion(log.index, log.leader(), {}, {}, 64, Count::all).segments == 1 ? 1 : 0;
    log.index.update(test_update(number, SegmentState::delete_started));
    log.index.update(test_update(number, SegmentState::delete_finished));
  }
  CHECK(right == 2 * count);
  CHECK(log.index.empty());
}

}  // namespace
}  // namespace highwater::tiering
