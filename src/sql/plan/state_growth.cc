// What each step stores, for EXPLAIN.
#include <fmt/core.h>

#include <algorithm>

#include "sql/plan/step_order.h"

namespace highwater::sql {
namespace {

std::string bounded(std::string_view what) { return fmt::format("{}, until the window expires", what); }
std::string unbounded(std::string_view what) { return fmt::format("unbounded, {}", what); }
std::string growth(bool expires, std::string_view what) { return expires ? bounded(what) : unbounded(what); }

std::string growth(bool expires, const TimeToLive& ttl, std::string_view what) {
  return ttl ? fmt::format("{}, for {} ms", what, *ttl) : growth(expires, what);
}

struct StateDescriber {
  const Plan& plan;
  const Step& step;

  bool input_changes() const { return plan.steps[step.inputs[0]].changes; }

  std::string operator()(const ReadStep&) const {
    return is_any<ReadStep, RepartitionStep>(plan.steps.back()) ? unbounded("a row for each key")
                                                                : "";  // of a SOURCE TABLE
  }
  std::string operator()(const TableStep& table) const {
    const Query& query = plan.analysis.query;
    return table.store.empty() && query.group_by.empty() && !query.where ? "" : unbounded("a row for each key");
  }
  std::string operator()(const JoinStep& join) const {
    if (join.join.within) return bounded("the rows of both sides");
    return join.join.strategy == JoinStrategy::foreign_key ? unbounded("an entry for each left row") : "";
  }
  std::string operator()(const AggregateStep& aggregate) const {
    return growth(aggregate.window.has_value(), "a row for each group");
  }
  std::string operator()(const ProjectStep& project) const {
    return project.is_stored ? unbounded("a row for each key of the result") : "";
  }
  std::string operator()(const ChangesStep& changes) const {
    return growth(changes.lifetime.has_value(), "a row for each key");
  }
  std::string operator()(const LatestStep& latest) const {
    return growth(latest.expiry.has_value(), "a row for each key");
  }
  std::string operator()(const RowJoinStep& join) const {
    if (join.is_lookup || join.is_current) return unbounded("a row for each key of the table");
    if (join.ttl && (join.keeps_right_rows || input_changes() || plan.steps[step.inputs[1]].changes))
      return unbounded(fmt::format("the rows of the table; those of the stream for {} ms", *join.ttl));
    return growth(join.within || join.expiry, join.ttl, "the rows of both sides");
  }
  std::string operator()(const GroupStep& group) const {
    const auto keeps_values = [&](const GroupCall& call) {
      return call.distinct_set || (call.extreme != GroupCall::Extreme::none && input_changes());
    };
    return growth(
        group.window || group.expiry, group.ttl,
        std::ranges::any_of(group.calls, keeps_values) ? "each distinct value of each group" : "a row for each group");
  }
  std::string operator()(const RankStep& rank) const {
    if (input_changes()) return growth(rank.expiry.has_value(), "all rows");
    const std::string rows = rank.limit == 1 ? "a row" : fmt::format("{} rows", rank.limit);
    return step.key_width == 0 ? rows : growth(rank.expiry.has_value(), rank.ttl, rows + " for each partition");
  }
  std::string operator()(const OverStep& over) const {
    if (step.changes) return growth(over.expiry.has_value(), "all rows");
    return step.key_width == 0 ? "the rows of a frame"
                               : growth(over.expiry.has_value(), over.ttl, "the rows of a frame for each partition");
  }
  std::string operator()(const TimeFilterStep&) const { return "each row until its last time has come"; }
  std::string operator()(const ClockStep&) const { return "each row that the clock will change"; }
  std::string operator()(const RecursionStep&) const { return unbounded("the rows of its inputs and its result"); }
  std::string operator()(const IdentityStep&) const { return unbounded("a count for each row of the result"); }
  std::string operator()(const ResultStep& result) const {
    return result.is_stored ? growth(plan.window_lifetime.has_value(), "a row for each key of the result") : "";
  }
  std::string operator()(const auto&) const { return ""; }
};

}  // namespace

std::string Plan::state_text(const Step& step) const { return std::visit(StateDescriber{*this, step}, step.operation); }

}  // namespace highwater::sql
