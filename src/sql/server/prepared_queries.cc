#include "sql/server/prepared_queries.h"

#include <algorithm>
#include <utility>

namespace highwater::sql {
namespace {

constexpr std::size_t max_prepared_queries = 256;
constexpr std::size_t max_prepared_bytes = 4 << 20;

// An estimate.
std::size_t prepared_bytes(const PreparedQuery& query) {
  std::size_t bytes = 256 + 2 * query.key.size();
  if (!query.plan) return bytes;
  bytes += (8 << 10) + 128 * query.plan->statement.text.size();
  for (const auto& [index, value] : query.plan->bound) bytes += value.bytes ? value.bytes->size() : 0;
  for (const PullPlan& scan : query.plan->plans.tree.scans)
    bytes += (4 << 10) + 1024 * scan.table->columns.size() + 128 * (scan.keys ? scan.keys->size() : 0);
  return bytes;
}

}  // namespace

bool ReusablePlan::serves(const pg::Call& call, const LogStatePtr& present) const {
  return state.lock() == present && (settings == call.settings || *settings == *call.settings) &&
         properties == call.properties;
}

bool ReusablePlan::has_values(const std::vector<pg::Parameter>& values) const {
  return std::ranges::all_of(bound, [&](const auto& entry) {
    const auto& [index, value] = entry;
    return index < values.size() && values[index].bytes == value.bytes && values[index].format == value.format;
  });
}

std::unique_ptr<PreparedQuery> PreparedQueries::take(const pg::Call& call) {
  std::string key = call.statement + '\0';
  for (const Oid type : call.parameter_types) key.append(std::to_string(type)) += ',';
  const MutexLock lock(mutex_);
  const auto found = entries_.find(key);
  if (found != entries_.end() && found->second.query) return std::move(found->second.query);
  return std::make_unique<PreparedQuery>(std::move(key));
}

void PreparedQueries::put(std::unique_ptr<PreparedQuery> query) {
  const std::size_t bytes = prepared_bytes(*query);
  const MutexLock lock(mutex_);
  Entry& entry = entries_[query->key];
  bytes_ += bytes - entry.bytes;
  entry = {std::move(query), bytes, ++uses_};
  if (bytes > max_prepared_bytes) entry.last_use = 0;
  while (entries_.size() > max_prepared_queries || bytes_ > max_prepared_bytes) {
    const auto oldest = std::ranges::min_element(entries_, {}, [](const auto& it) { return it.second.last_use; });
    bytes_ -= oldest->second.bytes;
    entries_.erase(oldest);
  }
  if (usage_->has_headroom() && (bytes_ == memory_.bytes() || memory_.resize(bytes_))) return;
  entries_.clear();
  memory_.force(bytes_ = 0);
}

}  // namespace highwater::sql
