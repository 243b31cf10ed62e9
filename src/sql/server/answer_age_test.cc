#include "sql/server/answer_age.h"

#include <doctest/doctest.h>

namespace highwater::sql {
namespace {

using LagCauses = std::vector<Lag::Cause>;

AnswerAge age_with(const std::vector<Lag>& lags) { return age_of(lags); }

LagCauses warned_causes(const std::vector<Lag>& lags) {
  LagCauses causes;
  for (const Lag& lag : age_of(lags).causes) causes.push_back(lag.cause);
  return causes;
}

TEST_CASE("an answer is as old as its longest lag, and warns after 10 s") {
  using enum Lag::Cause;
  CHECK(age_with({}).ms == 0);
  CHECK(age_with({{backlog, -5}}).ms == 0);
  CHECK(age_with({{backlog, 40}, {capture, 10'000}}).ms == 10'000);
  CHECK(warned_causes({{backlog, 40}, {capture, 10'000}}).empty());
  CHECK(warned_causes({{backlog, 40}, {capture, 10'001}}) == LagCauses{capture});
  CHECK(warned_causes({{rebalance, 20'000}, {no_cuts, 30'000}}) == LagCauses{rebalance, no_cuts});
}

TEST_CASE("an unknown lag makes the age unknown, but hides no warning") {
  using enum Lag::Cause;
  CHECK_FALSE(age_with({{backlog, std::nullopt}, {capture, 5}}).ms.has_value());
  CHECK(age_with({{backlog, std::nullopt}, {capture, 15'000}}).ms == 15'000);
  CHECK(warned_causes({{backlog, std::nullopt}, {capture, 15'000}}) == LagCauses{capture});
}

TEST_CASE("a warning names no cause that only follows from another") {
  using enum Lag::Cause;
  CHECK(age_with({{paused_query, 60'000}, {backlog, 50'000}}).is_old());
  CHECK(warned_causes({{paused_query, 60'000}, {backlog, 50'000}, {capture, 20'000}}) == LagCauses{capture});
  CHECK(warned_causes({{stopped_input, 60'000}, {backlog, 50'000}}) == LagCauses{backlog});
  CHECK(warned_causes({{backlog, 11'000}, {earlier_cut, 12'000}}) == LagCauses{backlog});
  CHECK(warned_causes({{backlog, 9'000}, {earlier_cut, 12'000}}) == LagCauses{earlier_cut});
}

}  // namespace
}  // namespace highwater::sql
