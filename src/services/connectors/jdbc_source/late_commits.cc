#include "services/connectors/jdbc_source/late_commits.h"

#include <utility>

namespace highwater::connect::jdbc_source {

LateCommits::Verdict LateCommits::advance(std::int64_t bound, std::span<const OpenTransaction> open,
                                          std::int64_t now_ms) {
  if (!bound_) {
    bound_ = bound;
    since_ms_ = now_ms;
    for (const OpenTransaction& transaction : open) awaited_.insert(transaction.id);
  }
  Verdict verdict{.waited_ms = now_ms - since_ms_};
  std::set<std::string> awaited, abandoned;
  for (const OpenTransaction& transaction : open) {
    const bool was_abandoned = abandoned_.contains(transaction.id);
    if (!was_abandoned && !awaited_.contains(transaction.id)) continue;
    if (transaction.writes || (!was_abandoned && verdict.waited_ms < patience_ms_)) {
      awaited.insert(transaction.id);
      verdict.awaited = transaction;
      continue;
    }
    abandoned.insert(transaction.id);
    if (!was_abandoned) verdict.abandoned.push_back(transaction);
  }
  awaited_ = std::move(awaited);
  abandoned_ = std::move(abandoned);
  if (awaited_.empty()) verdict.bound = std::exchange(bound_, std::nullopt);
  return verdict;
}

}  // namespace highwater::connect::jdbc_source
