#include "cli/tiered/apache_lookup.h"

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace highwater::tools::tiered {
namespace {

class Uploads {
 public:
  Uuid finish(Offset base, Offset last, std::vector<log::EpochEntry> epochs = {}) {
    tiering::RemoteSegment segment;
    segment.id.bytes.back() = ++count_;
    segment.base_offset = base;
    segment.last_offset = last;
    segment.epochs = epochs.empty() ? std::vector<log::EpochEntry>{{0, base}} : std::move(epochs);
    REQUIRE(index_.add(segment));
    change(segment.id, tiering::SegmentState::copy_finished);
    return segment.id;
  }
  void remove(const Uuid& id) { change(id, tiering::SegmentState::delete_started); }
  void give_up(const Uuid& id) { REQUIRE(index_.lower_standing(id, tiering::Standing::given_up)); }

  std::string misses(Offset start = 0) const {
    std::string text;
    for (const OffsetRange& range : lookup_.misses(index_, start))
      text += fmt::format("{}-{} ", range.begin, range.end - 1);
    return text;
  }

 private:
  void change(const Uuid& id, tiering::SegmentState state) {
    tiering::SegmentUpdate update;
    update.id = id;
    update.state = state;
    REQUIRE(index_.update(update));
    lookup_.apply(*index_.find(id));
  }

  tiering::SegmentIndex index_;
  ApacheLookup lookup_;
  std::uint8_t count_ = 0;
};

TEST_CASE(
    "Apache Kafka finds every offset after changes of the leader, and after a replacement with the same boundaries") {
  Uploads uploads;
  const Uuid first = uploads.finish(0, 9);
  uploads.finish(10, 14);
  uploads.finish(5, 25, {{0, 5}, {1, 20}});
  uploads.finish(26, 39, {{1, 26}});
  CHECK(uploads.misses().empty());
  uploads.finish(0, 9);
  uploads.remove(first);
  CHECK(uploads.misses().empty());
}

TEST_CASE("Apache Kafka misses the offsets behind a segment that a late replacement contains") {
  Uploads uploads;
  const Uuid first = uploads.finish(0, 9);
  uploads.finish(10, 19);
  const Uuid third = uploads.finish(20, 29);
  uploads.finish(30, 39);
  uploads.remove(first);
  uploads.remove(third);
  CHECK(uploads.misses().empty());
  uploads.finish(0, 29);
  CHECK(uploads.misses() == "20-29 ");
  CHECK(uploads.misses(30).empty());
}

TEST_CASE("Apache Kafka misses the end of a segment whose epoch a shorter replacement begins too") {
  Uploads uploads;
  uploads.finish(10, 29, {{0, 10}, {1, 20}});
  uploads.finish(30, 39, {{1, 30}});
  uploads.finish(0, 25, {{0, 0}, {1, 20}});
  CHECK(uploads.misses() == "26-29 ");
}

TEST_CASE("Apache Kafka chooses a lost segment that is still recorded") {
  Uploads uploads;
  uploads.finish(0, 9);
  const Uuid lost = uploads.finish(10, 19);
  uploads.finish(20, 39);
  uploads.give_up(lost);
  uploads.finish(5, 12);
  uploads.finish(13, 25);
  CHECK(uploads.misses() == "10-12 ");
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
