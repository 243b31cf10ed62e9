#include "broker/machines/tiering/fences.h"

#include <doctest/doctest.h>

#include <initializer_list>
#include <variant>

#include "broker/machines/tiering/test_segments.h"

namespace highwater::tiering {
namespace {

// Through the stored form.
void apply_fence(TestLog& log, std::initializer_list<std::uint64_t> numbers, Standing standing) {
  std::vector<const RemoteSegment*> segments;
  for (const std::uint64_t number : numbers) segments.push_back(log.index.find(test_id(number)));
  for (const SegmentChange& change : fence_records(segments, standing)) {
    const SegmentChange read = decode_record(encode_record({"t", {}}, change)).value().value().change;
    if (const auto* segment = std::get_if<RemoteSegment>(&read)) log.index.add(*segment);
    if (const auto* update = std::get_if<SegmentUpdate>(&read)) log.index.update(*update);
  }
}

Need need_of_number(const TestLog& log, std::uint64_t number) {
  return need_of(*log.index.find(test_id(number)), log.index, log.leader());
}

TEST_CASE("a fenced segment is read until it is replaced, and is uploaded again") {
  TestLog log(100);
  for (std::uint64_t i = 0; i < 3; ++i)
    log.upload(test_segment(i + 1, static_cast<Offset>(10 * i), static_cast<Offset>(10 * i + 10)));
  CHECK(upload_position(log.index, log.leader()) == 30);
  apply_fence(log, {2}, Standing::incomplete);
  CHECK(log.index.unfinished().empty());
  CHECK(upload_position(log.index, log.leader()) == 10);
  CHECK(log.index.covered_end(0, log.history()) == 30);
  CHECK(need_of_number(log, 2) == Need::local);
  log.upload(test_segment(4, 10, 15));
  log.local_start = 15;
  CHECK(need_of_number(log, 1) == Need::only_copy);
  CHECK(need_of_number(log, 2) == Need::local);
  log.upload(test_segment(5, 15, 25));
  CHECK(log.index.find(17, log.history())->segment->id == test_id(5));
  CHECK(upload_position(log.index, log.leader()) == 30);
  CHECK(need_of_number(log, 2) == Need::replaced);
}

TEST_CASE("the deletion of a replaced segment does not move the log start over a gap") {
  TestLog log(100);
  log.local_start = 10;
  log.upload(test_segment(1, 10, 20));
  apply_fence(log, {1}, Standing::incomplete);
  log.upload(test_segment(2, 10, 20));
  log.remove(1);
  CHECK(retained_start(log.index, log.leader(), {}, 0, {}) == 0);
  CHECK(!is_foreign(test_id(1), 10, log.index));
}

TEST_CASE("a copy is given up only if the fence precedes its end") {
  TestLog log(100);
  log.upload(test_segment(1, 0, 10));
  log.index.add(test_segment(2, 10, 20));
  apply_fence(log, {1, 2}, Standing::given_up);
  log.index.update(test_update(2, SegmentState::copy_finished));
  CHECK(!log.index.find(test_id(1))->may_vanish());
  CHECK(log.index.find(test_id(2))->may_vanish());
  CHECK(upload_position(log.index, log.leader()) == 10);
  apply_fence(log, {1}, Standing::disabled);
  apply_fence(log, {1}, Standing::incomplete);
  CHECK(log.index.find(test_id(1))->may_vanish());
}

TEST_CASE("only a segment that was never recorded is foreign") {
  TestLog log(100);
  log.upload(test_segment(1, 0, 10));
  log.upload(test_segment(2, 10, 20));
  log.index.add(test_segment(3, 20, 30));
  log.remove(1);
  log.remove(3);
  CHECK(!is_foreign(test_id(1), 0, log.index));
  CHECK(!is_foreign(test_id(2), 10, log.index));
  CHECK(!is_foreign(test_id(3), 20, log.index));
  CHECK(is_foreign(test_id(4), 10, log.index));
}

}  // namespace
}  // namespace highwater::tiering
