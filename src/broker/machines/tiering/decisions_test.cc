#include "broker/machines/tiering/decisions.h"

#include <doctest/doctest.h>

#include "broker/machines/tiering/test_segments.h"

namespace highwater::tiering {
namespace {

using Ids = std::vector<Uuid>;

// Segments 0 to 4 hold offsets 0 to 49, 100 bytes each.
TestLog five_uploaded() {
  TestLog log(60);
  for (Offset i = 0; i < 5; ++i) log.upload(test_segment(static_cast<std::uint64_t>(i), 10 * i, 10 * i + 10));
  return log;
}

Offset start_by_size(const TestLog& log, std::int64_t limit, std::uint64_t unuploaded = 0) {
  return retained_start(log.index, log.leader(), {.size_bytes = limit}, unuploaded, {1000});
}
Offset start_by_age(const TestLog& log, std::int64_t age, std::int64_t now) {
  return retained_start(log.index, log.leader(), {.age_ms = age}, 0, {now});
}
Ids due_ids(const TestLog& log, std::int64_t age = -1, std::int64_t now = 1000) {
  return due_for_deletion(log.index, log.leader(), {.age_ms = age}, {now}, 64, Count::first).first;
}

TEST_CASE("uploads resume behind the finished segments, and fill a hole while it is still local") {
  TestLog log = five_uploaded();
  log.index.add(test_segment(5, 50, 55));
  CHECK(upload_position(log.index, log.leader()) == 50);
  log.remove(2);
  CHECK(upload_position(log.index, log.leader()) == 20);
  CHECK(!find_gap(log.index, log.leader()).has_value());
}

// The uploader was copied after compaction had removed offsets 100 to 104. An unclean election looks the same.
TEST_CASE("offsets that a remote segment has in an earlier epoch stay local until they are uploaded again") {
  TestLog log(200, {{2, 0}, {3, 100}});
  log.upload(test_segment(1, 0, 105, {{2, 0}}));
  log.upload(test_segment(2, 105, 150, {{3, 105}}));
  CHECK(log.index.covered_end(0, log.history()) == 100);
  CHECK(upload_position(log.index, log.leader()) == 0);
  log.upload(test_segment(3, 0, 120, {{2, 0}, {3, 100}}));
  CHECK(upload_position(log.index, log.leader()) == 150);
}

// KAFKA-15241
TEST_CASE("after an unclean election uploads resume without a gap, and the lost branch waits for retention") {
  TestLog log(100, {{0, 0}, {2, 25}});
  log.upload(test_segment(1, 0, 20));
  log.upload(test_segment(2, 20, 40));
  log.upload(test_segment(3, 40, 60, {{1, 40}}));
  log.local_start = 20;
  CHECK(upload_position(log.index, log.leader()) == 20);
  CHECK(due_ids(log).empty());
  log.upload(test_segment(4, 20, 50, {{0, 20}, {2, 25}}));
  CHECK(upload_position(log.index, log.leader()) == 50);
  CHECK(start_by_size(log, 500) == 0);
  log.raise_start(25);
  CHECK(due_ids(log) == Ids{test_id(1)});
  CHECK(due_ids(log, 0) == Ids{test_id(1), test_id(2), test_id(3)});
}

TEST_CASE("an empty leader keeps the earlier segments until they expire or its log start passes them") {
  TestLog log = five_uploaded();
  log.end = 0;
  log.epochs.assign(5, 0);
  CHECK(due_ids(log).empty());
  CHECK(due_ids(log, 100, 108).empty());
  CHECK(due_ids(log, 100, 119) == Ids{test_id(0), test_id(1)});
  log.end = 15;
  log.raise_start(15);
  CHECK(due_ids(log) == Ids{test_id(0)});
}

// RP #26052
TEST_CASE("uploads resume after DeleteRecords inside a segment that was not uploaded") {
  TestLog log = five_uploaded();
  log.end = 100;
  log.raise_start(65);
  CHECK(upload_position(log.index, log.leader()) == 65);
  log.upload(test_segment(6, 60, 70, {{0, 65}}));
  CHECK(upload_position(log.index, log.leader()) == 70);
  CHECK(due_ids(log).size() == 5);
}

// KAFKA-20732
TEST_CASE("a new leader that still has the uploaded segments counts them once") {
  const TestLog log = five_uploaded();
  REQUIRE(upload_position(log.index, log.leader()) == 50);
  CHECK(start_by_size(log, 600, 100) == 0);
  CHECK(start_by_size(log, 501, 100) == 0);
  CHECK(start_by_size(log, 500, 100) == 10);
  CHECK(start_by_size(log, 250, 100) == 30);
  CHECK(start_by_size(log, 0, 100) == 50);
}

// KAFKA-16511, KAFKA-16890, RP #7502
TEST_CASE("with the overlapping segments of two leaders each offset counts once, and retention goes on") {
  TestLog log(100, {{0, 0}, {1, 25}});
  log.upload(test_segment(1, 0, 20));
  log.upload(test_segment(2, 10, 40, {{0, 10}, {1, 25}}));
  log.upload(test_segment(3, 40, 60, {{1, 40}}));
  CHECK(start_by_size(log, 401) == 0);
  log.raise_start(start_by_size(log, 400));
  CHECK(log.start == 20);
  CHECK(due_ids(log) == Ids{test_id(1)});
  log.remove(1);
  CHECK(start_by_size(log, 201) == 20);
  CHECK(start_by_size(log, 200) == 40);
}

// KAFKA-15479, KAFKA-17995
TEST_CASE("a segment with several epochs is counted and deleted once, and an enormous retention.ms deletes nothing") {
  TestLog log(100, {{0, 0}, {1, 3}, {2, 6}});
  log.upload(test_segment(1, 0, 10, {{0, 0}, {1, 3}, {2, 6}}));
  log.upload(test_segment(2, 10, 20, {{2, 10}}));
  CHECK(start_by_age(log, INT64_MAX, 1000) == 0);
  CHECK(start_by_age(log, 100, 108) == 0);
  CHECK(start_by_age(log, 100, 109) == 10);
  log.raise_start(start_by_size(log, 100));
  const Due due = due_for_deletion(log.index, log.leader(), {}, {}, 64, Count::all);
  CHECK(due.first == Ids{test_id(1)});
  CHECK(due.bytes == 100);
}

TEST_CASE("retention takes only a run of the oldest, and nothing above the high watermark") {
  TestLog log(100);
  RemoteSegment young = test_segment(2, 10, 20);
  young.max_timestamp_ms = 5000;
  log.upload(test_segment(1, 0, 10));
  log.upload(young);
  log.upload(test_segment(3, 20, 30));
  CHECK(start_by_age(log, 0, 1000) == 10);
  CHECK(retained_start(log.index, {log.history(), 0, 0, 25}, {.size_bytes = 0}, 0, {}) == 20);
}

// KAFKA-17062, KAFKA-17428, A #590, RP #8959
TEST_CASE("failed copies do not count towards the size, and are given up after a grace period") {
  TestLog log = five_uploaded();
  log.index.add(test_segment(5, 40, 50));
  log.index.add(test_segment(6, 50, 60));
  CHECK(start_by_size(log, 401) == 0);
  CHECK(due_ids(log).empty());
  const Duration grace = Duration::from_seconds(10);
  AbandonedCopies abandoned;
  CHECK(abandoned.due(log.index, Instant(), grace).empty());
  log.index.update(test_update(6, SegmentState::copy_finished));
  log.index.add(test_segment(7, 50, 60));
  CHECK(abandoned.due(log.index, Instant() + grace, grace) == Ids{test_id(5)});
  CHECK(abandoned.due(log.index, Instant() + grace * 2, grace) == Ids{test_id(5), test_id(7)});
}

// KAFKA-15352
TEST_CASE("a new leader finishes its predecessor's deletions and moves the log start past them") {
  TestLog log = five_uploaded();
  log.local_start = 40;
  log.remove(0);
  log.index.update(test_update(1, SegmentState::delete_started));
  CHECK(due_ids(log) == Ids{test_id(1)});
  CHECK(retained_start(log.index, log.leader(), {}, 0, {}) == 20);
}

// KAFKA-19858
TEST_CASE("offsets whose records are lost are reported, and their unfinished copy is kept") {
  TestLog log(100);
  log.local_start = 30;
  log.upload(test_segment(1, 0, 10));
  log.upload(test_segment(3, 20, 30));
  CHECK(find_gap(log.index, log.leader()) == Gap{10, 20});
  CHECK(is_only_copy(test_segment(2, 10, 20), log.index, log.leader()));
  CHECK(!is_only_copy(test_segment(4, 20, 40), log.index, log.leader()));
  CHECK(!is_only_copy(test_segment(5, 10, 20, {{1, 10}}), log.index, log.leader()));
  log.raise_start(10);
  log.remove(1);
  CHECK(retained_start(log.index, log.leader(), {}, 0, {}) == 10);
  CHECK(upload_position(log.index, log.leader()) == 30);
}

// KAFKA-15351, KAFKA-16146
TEST_CASE("nothing is deleted because it is no longer local, or because the epoch file has lost its epochs") {
  TestLog log = five_uploaded();
  log.local_start = 50;
  CHECK(retained_start(log.index, log.leader(), {}, 0, {}) == 0);
  CHECK(due_ids(log).empty());
  log.epochs.clear();
  log.epochs.assign(3, 50);
  CHECK(due_ids(log).empty());
}

TEST_CASE("a leader that has been replaced leaves its successor's segments alone") {
  TestLog log(200);
  log.raise_start(100);
  log.upload(test_segment(1, 50, 80, {{1, 50}}));
  CHECK(due_ids(log).empty());
}

}  // namespace
}  // namespace highwater::tiering
