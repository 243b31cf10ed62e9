#include "sql/server/stall_clock.h"

#include <doctest/doctest.h>

namespace highwater::sql {
namespace {

struct WatchedQuery {
  QueryReport report{.status = {.state = streams::State::running}, .life = {.state = supervisor::State::running}};
  StallClock clock;

  std::int64_t stalled_at(std::int64_t seconds, std::string_view state = "RUNNING") {
    const supervisor::Now now{Instant{} + Duration::from_seconds(seconds), WallTime{seconds * 1000}};
    return clock.observe(report, state, now).ms() / 1000;
  }
};

TEST_CASE("a query without input is idle, also with rows that only later input releases") {
  WatchedQuery query;
  CHECK(query.stalled_at(0) == 0);
  CHECK(query.stalled_at(1000) == 0);
  query.report.status.lag = 5;
  query.report.status.held = {{streams::Held::Cause::sorting, 5, 0}};
  CHECK(query.stalled_at(2000) == 0);
  CHECK(query.stalled_at(3000) == 0);
}

TEST_CASE("a stall begins when input waits, and ends with progress or a pause") {
  WatchedQuery query;
  CHECK(query.stalled_at(0) == 0);
  query.report.status.lag = 5;
  CHECK(query.stalled_at(100) == 0);
  CHECK(query.stalled_at(170) == 70);
  ++query.report.status.consumed;
  CHECK(query.stalled_at(180) == 0);
  CHECK(query.stalled_at(190) == 10);
  CHECK(query.stalled_at(200, "PAUSED") == 0);
  CHECK(query.stalled_at(900) == 0);
}

TEST_CASE("an endless rebalance is a stall, and a restore that advances is none") {
  WatchedQuery query;
  query.report.status.state = streams::State::rebalancing;
  CHECK(query.stalled_at(0) == 0);
  CHECK(query.stalled_at(90) == 90);
  query.report.status.state = streams::State::restoring;
  for (const std::int64_t seconds : {100, 200, 300}) {
    ++query.report.status.restored;
    CHECK(query.stalled_at(seconds) == 0);
  }
}

TEST_CASE("a task that waits with records stalls its query while other tasks work") {
  WatchedQuery query;
  query.report.status.waits = {{.input = "orders", .since = 10'000}};
  CHECK(query.stalled_at(50) == 0);
  query.report.status.waiting = 3;
  ++query.report.status.consumed;
  CHECK(query.stalled_at(100) == 90);
  CHECK(query.stalled_at(5) == 0);
}

TEST_CASE("a backlog is as old as the first report whose input is still unread") {
  WatchedQuery query;
  LagClock clock;
  const auto backlog_at = [&](std::int64_t seconds, std::int64_t position, std::int64_t end) {
    query.report.status.lag = end - position;
    query.report.status.tasks = {{.inputs = {{{"orders", 0}, position, position, end}}}};
    return clock.observe(query.report, "RUNNING", Instant{} + Duration::from_seconds(seconds)).backlog.ms() / 1000;
  };
  CHECK(backlog_at(0, 0, 100) == 0);
  CHECK(backlog_at(10, 50, 200) == 10);
  CHECK(backlog_at(30, 100, 300) == 20);
  CHECK(backlog_at(40, 305, 310) == 0);
  CHECK(backlog_at(90, 310, 310) == 0);
  CHECK_FALSE(clock.is_running());
}

}  // namespace
}  // namespace highwater::sql
