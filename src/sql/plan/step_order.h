// Which steps need their input in time order (docs/dev/decisions/0014-stated-progress.md). The others wait for nothing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "sql/plan/plan.h"

namespace highwater::sql {

enum class OrderNeed : std::uint8_t {
  none,
  bounded,  // any order will do, but a row must not come after its window has closed or expired
  time,
};

struct StepOrder {
  OrderNeed need = OrderNeed::none;
  std::string_view cause = {};
  std::int64_t max_lead = 0;  // if bounded: how far other rows may get ahead of one that is held back
};

// A recomputed plan is part of a query that looks its result up.
enum class ResultUse : std::uint8_t { written, recomputed };

// By step.
std::vector<StepOrder> derive_order(const Plan& plan, ResultUse use = ResultUse::written);
bool needs_order(const Plan& plan);

// By step: whether its result is a table whose versions a lookup reads.
std::vector<bool> find_looked_up_steps(const Plan& plan, ResultUse use = ResultUse::written);

// Whether it keeps every version in time order, whatever reads the result.
bool keeps_versions(const Plan& plan);
// Whether a persistent query writes only the last version of each key and commit.
bool skips_versions(const Plan& plan);
// Whether its result lacks versions: it skips them, or a table that it is computed from has done so.
bool lacks_versions(const Plan& plan);
// Whether it waits until the writers of its sources have no earlier records.
bool waits_for_writers(const Plan& plan);

// Whether the result depends on when the records were processed.
bool depends_on_wall_clock(const Plan& plan);
// Whether the result is a table whose rows are written once.
bool has_final_rows(const Plan& plan);

struct SourceRead {
  SourcePtr source;
  const Plan* reader;  // its `starts` apply
};
// What the query reads from topics: instead of a recomputed table, the sources of that.
std::vector<SourceRead> source_reads(const Plan& plan);

// Of a step that reads a source; otherwise null.
const Source* source_of(const Step& step);
// Of a step that aggregates.
std::optional<WindowClause> window_of(const Step& step);
bool is_table(const Step& step);

template <class... Operations>
bool is_any(const Step& step) {
  return (std::holds_alternative<Operations>(step.operation) || ...);
}

}  // namespace highwater::sql
