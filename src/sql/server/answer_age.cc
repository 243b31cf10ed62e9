#include "sql/server/answer_age.h"

#include <algorithm>

namespace highwater::sql {

AnswerAge age_of(std::span<const Lag> lags) {
  using enum Lag::Cause;
  const auto is_over = [](const Lag& lag) { return lag.ms > max_unwarned_age_ms; };
  const auto is_stop = [](const Lag& lag) { return lag.cause == paused_query || lag.cause == failed_query; };
  AnswerAge age{0, {}};
  // The clock of another server may be ahead.
  for (const Lag& lag : lags) age.ms = std::max(age.ms, lag.ms);
  if (!age.is_old()) {
    if (std::ranges::any_of(lags, [](const Lag& lag) { return !lag.ms; })) age.ms.reset();
    return age;
  }
  const bool has_stopped_query = std::ranges::any_of(lags, is_stop);
  const bool is_explained = has_stopped_query || std::ranges::any_of(lags, [&](const Lag& it) {
                              return it.cause != earlier_cut && is_over(it);
                            });
  for (const Lag& lag : lags) {
    if (!is_over(lag) || is_stop(lag) || lag.cause == stopped_input) continue;
    // The readers of a stopped query only wait for it.
    if ((lag.cause == backlog && has_stopped_query) || (lag.cause == earlier_cut && is_explained)) continue;
    age.causes.push_back(lag);
  }
  return age;
}

}  // namespace highwater::sql
