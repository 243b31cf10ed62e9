#include "engine/replication/fetcher/catch_up.h"

#include <doctest/doctest.h>

#include <vector>

#include "protocol/records/batch_builder.h"
#include "protocol/records/thinned_batch.h"

namespace highwater::engine {
namespace {

using Reached = CatchUp::Reached;
constexpr std::int64_t retention_ms = 1000;

// Whether a gap in a response at that time may be skipped.
bool respond(CatchUp& catch_up, Offset log_end, std::int64_t now_ms) {
  catch_up.on_response({log_end, log_end > 0, {now_ms}, retention_ms});
  return catch_up.may_skip_gap();
}

TEST_CASE("missing offsets before, between and within batches are gaps") {
  const auto batch_at = [](Offset offset) { return records::single_record_batch({.base_offset = offset}, {}); };
  const auto joined = [](std::vector<std::uint8_t> first, const std::vector<std::uint8_t>& second) {
    first.insert(first.end(), second.begin(), second.end());
    return first;
  };
  CHECK_FALSE(has_compaction_gap({}, 5));
  CHECK_FALSE(has_compaction_gap(joined(batch_at(5), batch_at(6)), 5));
  CHECK(has_compaction_gap(batch_at(6), 5));
  CHECK(has_compaction_gap(joined(batch_at(5), batch_at(7)), 5));
  const std::vector<std::uint8_t> whole = batch_at(5);
  CHECK(has_compaction_gap(records::emptied_batch(records::BatchView(whole)), 5));
}

TEST_CASE("after a start, only a recent last record allows a gap") {
  CatchUp catch_up;
  CHECK_FALSE(respond(catch_up, 10, 5000));
  for (const std::int64_t time : {std::int64_t{-1}, std::int64_t{4500}, std::int64_t{5500}, INT64_MAX, INT64_MIN}) {
    catch_up.on_last_timestamp({time});
    CHECK_FALSE(catch_up.may_skip_gap());
  }
  catch_up.on_last_timestamp({4600});
  CHECK(catch_up.may_skip_gap());
}

TEST_CASE("a follower that was recently caught up skips gaps whatever its timestamps are") {
  CatchUp catch_up;
  respond(catch_up, 10, 5000);
  catch_up.on_appended(20, Reached::high_watermark);
  CHECK_FALSE(respond(catch_up, 20, 5001));
  catch_up.on_appended(30, Reached::high_watermark_in_epoch);
  CHECK(respond(catch_up, 30, 5400));
  SUBCASE("but not for long") { CHECK_FALSE(respond(catch_up, 30, 5600)); }
  SUBCASE("but not after a truncation") { CHECK_FALSE(respond(catch_up, 25, 5401)); }
}

TEST_CASE("a copy from an empty log goes on however long it takes, and is reported once") {
  CatchUp catch_up;
  int reports = 0;
  for (Offset end = 0; end < 10; ++end) {
    CHECK(respond(catch_up, end, 5000 + 400 * end));
    reports += catch_up.take_overdue() ? 1 : 0;
    catch_up.on_appended(end + 1, Reached::behind);
  }
  CHECK(reports == 1);
}

TEST_CASE("an interrupted copy is repeated once, and again only after it has caught up") {
  CatchUp catch_up;
  respond(catch_up, 0, 5000);
  catch_up.on_appended(10, Reached::behind);
  CHECK_FALSE(respond(catch_up, 10, 7000));
  catch_up.on_restarted(0);
  CHECK(respond(catch_up, 0, 9000));
  SUBCASE("behind the high watermark") {
    catch_up.on_appended(20, Reached::behind);
    CHECK(respond(catch_up, 20, 11'000));
    catch_up.on_appended(30, Reached::high_watermark);
    CHECK_FALSE(respond(catch_up, 30, 13'000));
  }
  SUBCASE("at an outdated high watermark") {
    catch_up.on_appended(10, Reached::high_watermark);
    CHECK(respond(catch_up, 10, 11'000));
  }
}

}  // namespace
}  // namespace highwater::engine
