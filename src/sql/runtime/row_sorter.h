// Holds the rows of a pull query with ORDER BY until all have arrived, if necessary in a file. With LIMIT, it keeps
// only that many. For one thread.
#pragma once

#include <optional>

#include "sql/pull/pull_operators.h"
#include "sql/pull/sort_plan.h"
#include "sql/runtime/row_sink.h"
#include "sql/runtime/state_budget.h"

namespace highwater::sql {

class RowSorter final : public RowSink {
 public:
  // Another server gets candidates: rows with all columns that include the first LIMIT ones, in any order.
  enum class Output : std::uint8_t { result, candidates };

  // The budget and the sink must outlive the object.
  RowSorter(SortPlan plan, Output output, StateBudget& budget, SpillOpener spill, RowSink& sink)
      : plan_(std::move(plan)),
        output_(output),
        share_(budget),
        sink_(sink),
        rows_(plan_.keys, plan_.query.limit, max_pull_bytes / runs_per_limit, std::move(spill)) {}

  bool add(const PushedRow& row) override;
  bool tick() override { return !error_ && sink_.tick(); }
  // Fails if add() has refused a row for lack of memory or disk space.
  SqlResult<void> check() const;
  // Passes the rows on.
  SqlResult<void> finish();

 private:
  bool pass_on();

  SortPlan plan_;
  Output output_;
  StateShare share_;
  RowSink& sink_;
  ExternalSort rows_;
  std::optional<Error> error_;
};

}  // namespace highwater::sql
