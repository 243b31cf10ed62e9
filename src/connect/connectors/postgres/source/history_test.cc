#include "connect/connectors/postgres/source/history.h"

#include <doctest/doctest.h>

#include "connect/connectors/capture/signals.h"
#include "connect/connectors/postgres/source/visibility.h"

namespace highwater::connect::postgres_source {
namespace {

// On timeline 3, which left 1 at 0/100 and 2 at 0/200.
std::string gap_at(Lsn lsn, Timeline timeline) {
  const Server server{
      .timeline = {"7", 3, 0x200},
      .timeline_ends = parse_timeline_history("1\t0/100\tno target\n\n# a comment\n2\t0/200\tno target\n"),
      .log_end = 0x300,
      .slot = Slot{0x50, 0x40}};
  return find_gap({.lsn = lsn, .timeline = std::move(timeline)}, server, "s");
}

TEST_CASE("a position continues only on a server whose history contains it") {
  CHECK(gap_at(0x100, {"7", 1, 0}).empty());
  CHECK(gap_at(0x200, {"7", 2, 0x100}).empty());
  CHECK(gap_at(0x300, {"7", 3, 0x200}).empty());
  CHECK(gap_at(0x150, {}).empty());
  CHECK(gap_at(0x101, {"7", 1, 0}).ends_with("0/101 is on timeline 1, which this server left at 0/100"));
  CHECK(gap_at(0x150, {"7", 2, 0x90}).contains("not in the history"));
  CHECK(gap_at(0x250, {"7", 4, 0x200}).contains("not in the history"));
  CHECK(gap_at(0x100, {"8", 1, 0}).contains("database system 8"));
  CHECK(gap_at(0x301, {"7", 3, 0x200}).contains("beyond the end"));
  CHECK(gap_at(0x45, {"7", 1, 0}).ends_with("0/45: it is at 0/50"));
}

TEST_CASE("a replay must bring the last transaction again, and no other") {
  const Position position{.lsn = 300, .last = LastTransaction{200, 5}};
  ReplayCheck same(position, 100);
  CHECK(same.start() == 200);
  CHECK(same.on_progress(200));
  CHECK(same.on_begin(200, 5));
  CHECK(!same.is_done());
  CHECK(!ReplayCheck(same).on_begin(250, 6));
  CHECK(same.on_progress(300));
  CHECK(same.is_done());

  CHECK(!ReplayCheck(position, 100).on_begin(200, 6));
  CHECK(!ReplayCheck(position, 100).on_begin(400, 6));
  CHECK(!ReplayCheck(position, 100).on_progress(201));
  CHECK(!ReplayCheck(position, 220).on_begin(250, 6));
  CHECK(ReplayCheck(position, 220).on_begin(300, 6));
  CHECK(ReplayCheck(position, 300).is_done());
  CHECK(ReplayCheck({.lsn = 300}, 100).is_done());
}

TEST_CASE("an offset keeps its history unless it was moved, and older ones have none") {
  Json offset = Position{.lsn = 300, .timeline = {"7", 2, 9}, .last = LastTransaction{200, 5, 6, "p"}}.to_json();
  const Position read = Position::from_json(offset).value();
  CHECK(read.timeline.start == 9);
  CHECK(read.last.value().time_us == 5);
  offset.set("lsn_commit", 400);
  CHECK(!Position::from_json(offset).value().last);
  const auto older =
      Json::parse(R"({"lsn":9,"lsn_commit":9,"lsn_proc":9,"ts_usec":1,"open_commit":0,"open_changes":0})");
  CHECK(Position::from_json(*older).value().is_own);
  CHECK(Position::from_json(*older).value().timeline.system.empty());
}

TEST_CASE("visibility survives a wraparound of transaction ids") {
  const Visibility primary("4294967290:4294967300:4294967290,4294967299:false");
  CHECK(primary.sees(4294967295));
  CHECK(primary.sees(2));
  CHECK(!primary.sees(3));
  CHECK(!primary.sees(4));
  CHECK(primary.misses_streamed(3));
  CHECK(primary.misses_streamed(4));
  CHECK(!primary.misses_streamed(2));
  CHECK(!primary.misses_streamed(1'000'000'000));
  const Visibility standby("10:20::true");
  CHECK(!standby.sees(15));
  CHECK(!standby.misses_streamed(15));
}

TEST_CASE("signals change the queue of snapshots, which an offset keeps") {
  const std::vector<std::string> tables{"s.a", "s.b", "t.c"};
  capture::SnapshotQueue queue;
  const auto apply = [&](const char* type, std::string_view data) {
    return queue.apply({"1", type, *Json::parse(data)}, tables).has_value();
  };
  CHECK(!apply("execute-snapshot", R"({"data-collections":["s.z", "("]})"));
  CHECK(apply("execute-snapshot", R"({"data-collections":["s\\..*","\"s\".\"b\""],"additional-conditions":[
      {"data-collection":"s.b","filter":"n > 1"},{"data-collection":".*b","filter":"false"}]})"));
  CHECK(queue.requests == std::deque<capture::SnapshotRequest>{{"s.a"}, {"s.b", "n > 1"}});
  queue.progress = {{"id"}, {"5"}, {"9"}};
  CHECK(apply("pause-snapshot", "{}"));
  Json offset = Json::object();
  queue.add_to(offset);
  queue = capture::SnapshotQueue::from_offset(offset);
  CHECK(queue.is_paused);
  CHECK(queue.progress.last == std::vector<std::string>{"5"});
  CHECK(apply("stop-snapshot", R"({"data-collections":["s.a"]})"));
  CHECK(queue.requests == std::deque<capture::SnapshotRequest>{{"s.b", "n > 1"}});
  CHECK(queue.progress.last.empty());
  CHECK(apply("stop-snapshot", "{}"));
  CHECK(!queue.is_paused);
  CHECK(!apply("other", "{}"));

  for (const char* list : {R"([{"incremental_snapshot_collections_id":"s.a"}])", "s.a"})
    CHECK(capture::SnapshotQueue::from_offset(Json::object({{"incremental_snapshot_collections", list}})).requests ==
          std::deque<capture::SnapshotRequest>{{"s.a"}});
}

}  // namespace
}  // namespace highwater::connect::postgres_source
