// Finds the next time at which the clock changes a row. It tries times with the query's own expressions, so it needs no
// inverse of calendar arithmetic. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "sql/formats/row.h"
#include "sql/plan/relational_steps.h"

namespace highwater::sql {

class ClockSearch {
 public:
  // The start of the year 3000. What changes later counts as never changing.
  static constexpr std::int64_t horizon = 32'503'680'000'000;

  explicit ClockSearch(const std::vector<ClockTest>& tests);

  // The first millisecond after `now` at which a test has another value, or `horizon`.
  std::int64_t next_change(const Row& row, std::int64_t now);

 private:
  struct Outcome {
    Value value;
    bool has_failed = false;

    bool operator==(const Outcome&) const = default;
  };
  struct Entry {
    ClockTest test;
    std::int64_t from = 0;  // a shared test has one value from then until `until`
    std::int64_t until = 0;
  };

  Outcome outcome_at(const BoundExpr& expr, std::int64_t time);
  // These two return `limit` if nothing changes before it.
  std::int64_t bisect(const BoundExpr& expr, std::int64_t from, std::int64_t limit);
  std::int64_t first_change(const ClockTest& test, std::int64_t from, std::int64_t limit);

  std::vector<Entry> entries_;  // the shared ones first
  Row row_;                     // with the present and the tried time
  std::string error_;
};

}  // namespace highwater::sql
