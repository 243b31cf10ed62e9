#include "sql/execution/delays.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "streams/operators/plan.h"

namespace highwater::sql {
namespace {

std::string span_text(std::int64_t milliseconds) {
  constexpr std::pair<std::int64_t, std::string_view> units[] = {
      {86'400'000, "d"}, {3'600'000, "h"}, {60'000, "min"}, {1'000, "s"}, {1, "ms"}};
  std::string text;
  for (const auto& [size, name] : units) {
    if (milliseconds >= size) text += fmt::format("{}{} {}", text.empty() ? "" : " ", milliseconds / size, name);
    milliseconds %= size;
  }
  return text.empty() ? "0 ms" : text;
}

Delay delay_of(const streams::NodeSpec& node, const BuiltStep& step) {
  const std::int64_t milliseconds = node.lateness.disorder.count();
  const std::string span = span_text(milliseconds);
  if (node.kind == "sort") {
    return {Delay::Kind::sorting, step.name, milliseconds,
            fmt::format("Rows are buffered until event time has advanced by {}, so that they can be sorted by time. "
                        "This is necessary because {}.",
                        span, step.order.cause)};
  }
  if (node.kind == "join") {
    return {Delay::Kind::no_partner, step.name, milliseconds,
            fmt::format("An unmatched row waits for up to {} of event time, until no match can arrive.", span)};
  }
  return {Delay::Kind::final_window, step.name, milliseconds,
          fmt::format("A row waits for up to {} of event time, until its window closes.", span)};
}

}  // namespace

std::string_view delay_name(Delay::Kind kind) {
  constexpr std::array<std::string_view, 6> names{"FINAL_WINDOW", "NO_PARTNER", "SORTING",
                                                  "OPEN_WINDOWS", "WRITERS",    "COMMIT"};
  return names.at(std::to_underlying(kind));
}

std::size_t count_nodes(const streams::Graph& graph) { return graph.body().nodes.size(); }

void add_step_delays(const streams::Graph& graph, const BuiltStep& step, std::vector<Delay>& delays) {
  bool has_state = false;
  for (const streams::NodeSpec& node : std::span(graph.body().nodes).subspan(step.first_node)) {
    if (node.closes_windows) delays.push_back(delay_of(node, step));
    has_state = has_state || !node.stores.empty() || !node.lookups.empty() || node.is_copartitioned;
  }
  if (!has_state || !step.has_delayed_input || step.order.need == OrderNeed::none) return;
  const std::int64_t lead = step.order.max_lead;
  delays.push_back({Delay::Kind::open_windows, step.name, lead,
                    fmt::format("Rows wait while an upstream window is {}still open, because {}.",
                                lead > 0 ? fmt::format("{} older and ", span_text(lead)) : "", step.order.cause)});
}

void add_query_delays(const Plan& plan, QueryUse use, std::vector<Delay>& delays) {
  const bool is_persistent = use == QueryUse::persistent;
  const std::vector<StepOrder> orders = derive_order(plan);
  const auto needing = std::ranges::max_element(orders, {}, &StepOrder::need);
  std::string_view cause = needing->cause;
  if (cause.empty() && is_persistent && plan.analysis.kind == SourceKind::table && waits_for_writers(plan))
    cause = plan.is_looked_up ? "another query joins a stream to this table as of each record's time, which needs the "
                                "table's updates in time order"
                              : "the table writes every update of a row in time order, for streams that may join it";
  const auto merges_table = [&](const Step& step) {
    const auto* repartition = std::get_if<RepartitionStep>(&step.operation);
    return repartition != nullptr && repartition->merges_table() && !plan.omits(*repartition);
  };
  if (cause.empty() && is_persistent && std::ranges::any_of(plan.steps, merges_table))
    cause =
        "producers may have written the same key to several partitions of an input table, and the latest row must be "
        "found";
  if (!cause.empty()) {
    delays.push_back({Delay::Kind::writers, "", 0,
                      fmt::format("Rows wait for earlier rows from other partitions and queries, because {}.", cause)});
  }
  if (is_persistent && skips_versions(plan)) {
    delays.push_back({Delay::Kind::commit, "", 0,
                      "Updates of a key are combined until the next commit, and only the latest is written. The "
                      "intermediate values are not needed, because no stream joins the table."});
  }
}

}  // namespace highwater::sql
