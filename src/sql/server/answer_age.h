// How old an answer is, and when that deserves a warning (docs/sql/sql-errors.md). Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

namespace highwater::sql {

inline constexpr std::int64_t max_unwarned_age_ms = 10'000;

// One reason why an answer may lack recent changes.
struct Lag {
  enum class Cause : std::uint8_t {
    // These three have a warning of their own, at any age.
    paused_query,
    failed_query,
    stopped_input,
    backlog,      // a query has input to read
    rebalance,    // it cannot notice input
    no_cuts,      // no query on cuts can
    capture,      // a connector is behind its database
    earlier_cut,  // the read has not used the newest cut of each view
  };

  Cause cause = Cause::backlog;
  std::optional<std::int64_t> ms;  // nothing if it is unknown
  std::size_t subject = 0;         // the index of the query or of the input
};

struct AnswerAge {
  // Nothing if a lag is unknown, unless another one already makes the answer old.
  std::optional<std::int64_t> ms;
  std::vector<Lag> causes;  // that the warning must add

  bool is_old() const { return ms > max_unwarned_age_ms; }
};

AnswerAge age_of(std::span<const Lag> lags);

}  // namespace highwater::sql
