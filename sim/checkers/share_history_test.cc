#include "checkers/share_history.h"

#include <doctest/doctest.h>

namespace highwater::sim {
namespace {

using Verdict = ShareHistory::Verdict;

const ShareHistory::Partition jobs{"jobs", 0};

Instant second(std::int64_t number) { return Instant{} + Duration::from_seconds(number); }

TEST_CASE("a record must not be fetched after its acknowledgement was confirmed") {
  ShareHistory history;
  CHECK_FALSE(history.delivered(jobs, 0, 1, second(1), {1, 5}));
  history.settling(jobs, 0, Verdict::accept);
  history.confirmed(jobs, 0, 1, second(3));
  CHECK_FALSE(history.delivered(jobs, 0, 2, second(2), {1, 5}));  // fetched before, seen later
  CHECK_FALSE(history.delivered(jobs, 0, 1, second(4), {2, 4}));  // by a former leader
  CHECK(history.delivered(jobs, 0, 2, second(4), {1, 5}));
  CHECK(history.delivered(jobs, 0, 1, second(4), {2, 6}));
}

TEST_CASE("every record must be settled or reach the delivery limit, and none may pass it") {
  ShareHistory history;
  CHECK_FALSE(history.unfinished(jobs, 0));
  CHECK(history.unfinished(jobs, 1));
  CHECK_FALSE(history.delivered(jobs, 0, 1, second(1), {1, 0}));
  history.settling(jobs, 0, Verdict::accept);
  CHECK_FALSE(history.unfinished(jobs, 1));
  history.refused(jobs, 0, Verdict::accept);
  CHECK(history.unfinished(jobs, 1));
  CHECK_FALSE(history.delivered(jobs, 0, ShareHistory::delivery_limit, second(2), {1, 0}));
  CHECK_FALSE(history.unfinished(jobs, 1));
  CHECK(history.delivered(jobs, 0, ShareHistory::delivery_limit + 1, second(3), {1, 0}));
}

TEST_CASE("a record that nobody accepted needs a dead letter, and only a rejection or the limit justifies one") {
  ShareHistory history;
  history.settling(jobs, 0, Verdict::accept);
  CHECK_FALSE(history.lost_dead_letter());
  history.refused(jobs, 0, Verdict::accept);
  CHECK(history.lost_dead_letter());
  CHECK(history.dead_letter(jobs, 0, 1));
  CHECK_FALSE(history.dead_letter(jobs, 0, ShareHistory::delivery_limit));
  history.settling(jobs, 1, Verdict::reject);
  CHECK(history.lost_dead_letter());
  CHECK_FALSE(history.dead_letter(jobs, 1, 1));
  CHECK_FALSE(history.lost_dead_letter());
}

}  // namespace
}  // namespace highwater::sim
