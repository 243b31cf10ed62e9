#include "connect/connectors/jdbc/source/late_commits.h"

#include <fmt/core.h>

#include <utility>

#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"
#include "connect/connectors/jdbc/source/position.h"

namespace highwater::connect::jdbc_source {

std::vector<Abandoned> Abandoned::from_text(std::string_view text) {
  const auto time_of = [](std::string_view number) {
    const auto time_us = whole_number<std::int64_t>(number);
    return time_us >= -max_time_ms * 1000 && time_us <= max_time_ms * 1000 ? time_us : std::nullopt;
  };
  std::vector<Abandoned> all;
  for (const std::string_view entry : http::split_list(text, ';')) {
    const auto parts = http::split_list(entry);
    if (parts.size() != 4) continue;
    const auto until_us = time_of(parts[2]);
    const auto xid = whole_number<std::int64_t>(parts[3]);
    if (until_us && xid) all.push_back({std::string(parts[0]), time_of(parts[1]), *until_us, *xid});
  }
  return all;
}

std::string Abandoned::to_text(std::span<const Abandoned> all) {
  std::string text;
  for (const Abandoned& entry : all)
    text += fmt::format("{}{},{},{},{}", text.empty() ? "" : ";", entry.id,
                        entry.from_us ? std::to_string(*entry.from_us) : "-", entry.until_us, entry.oldest_xid);
  return text;
}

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
