#include "mirror/machine/common_prefix.h"

#include <doctest/doctest.h>

#include "mirror/machine/test_log.h"

namespace highwater::mirror::test {
namespace {

struct Searched {
  CommonPrefix prefix;
  Offset compared = 0;
};

Searched search_prefix(const Log& source, const Log& copy, PrefixEvidence evidence = {}) {
  evidence.source_start = source.start;
  evidence.source_stable_end = source.end;
  evidence.copy_start = copy.start;
  evidence.copy_end = copy.end;
  if (evidence.copy_stable_end == 0) evidence.copy_stable_end = copy.end;
  Searched searched;
  PrefixSearch search(evidence);
  while (const auto range = search.next()) {
    searched.compared += range->to - range->from;
    search.on_compared(compare(source, copy, *range));
  }
  searched.prefix = search.result();
  return searched;
}

void grow(Log& log, Random& random, std::int64_t count) {
  for (; count > 0; --count) random.below(4) == 0 ? log.append_marker() : void(log.append(0, random.next()));
}

TEST_CASE("what stays of the target is a prefix of the source, and no common record is cut off") {
  for (std::uint64_t seed = 0; seed < 500; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    Log source;
    grow(source, random, random.between(0, 600));
    source.append(0, random.next());
    const Offset common_end = source.end;
    Log copy = source;
    const bool has_tail = random.below(3) > 0;
    grow(source, random, random.between(0, 1) * random.between(0, 300));
    grow(copy, random, has_tail ? random.between(1, 300) : 0);
    source.delete_below(random.between(0, common_end - 1));
    copy.delete_below(random.between(0, common_end - 1));
    PrefixEvidence evidence{.is_compacted = random.below(2) == 0};
    if (random.below(2) == 0) evidence.recorded_end = common_end;
    const CommonPrefix prefix = search_prefix(source, copy, evidence).prefix;
    REQUIRE(prefix.end >= common_end);
    CHECK(prefix.has_common_record);
    CHECK(prefix.end <= std::min(source.end, copy.end));
    CHECK(source.records(common_end, *prefix.end).empty());
    CHECK(copy.records(common_end, *prefix.end).empty());
  }
}

TEST_CASE("a long common part is not read") {
  Random random(1);
  Log source;
  grow(source, random, 50'000);
  source.append(0, 1);
  Log copy = source;
  for (int i = 0; i < 300; ++i) {
    source.append(0, 2);
    copy.append(0, 3);
  }
  const Searched searched = search_prefix(source, copy);
  CHECK(searched.prefix.end == 50'001);
  CHECK(searched.compared < 1000);
}

TEST_CASE("other data has no common record, and a difference before the target's start cannot be cut off") {
  Log source, copy;
  for (std::uint64_t i = 0; i < 5; ++i) {
    source.append(0, i);
    copy.append(0, i + 10);
  }
  CHECK(!search_prefix(source, copy).prefix.has_common_record);
  CHECK(search_prefix(source, copy, {.recorded_end = 0}).prefix.end == 0);
  copy.delete_below(2);
  CHECK(!search_prefix(source, copy).prefix.end);
  CHECK(!search_prefix(source, copy, {.recorded_end = 1}).prefix.end);
}

TEST_CASE("an open transaction of the target belongs to the tail, and a recorded end excuses compaction") {
  Log source;
  for (std::uint64_t i = 0; i < 5; ++i) source.append(0, i);
  const Log copy = source;
  CHECK(search_prefix(source, copy, {.copy_stable_end = 3}).prefix.end == 3);
  source.entries.pop_back();
  source.append(0, 9);
  CHECK(search_prefix(source, copy, {.recorded_end = 5, .is_compacted = true}).prefix.end == 5);
  CHECK(search_prefix(source, copy, {.is_compacted = true}).prefix.end == 4);
}

}  // namespace
}  // namespace highwater::mirror::test
