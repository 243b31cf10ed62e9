#include "connect/runtime/cluster/assignor.h"

#include <algorithm>
#include <vector>

namespace highwater::connect {
namespace {

// The tasks, or else the connectors, of one worker.
struct Load {
  Jobs* assigned;
  std::map<std::string, std::vector<int>> by_connector = {};
  std::size_t count = 0;

  std::size_t count_of(const std::string& connector) const {
    const auto found = by_connector.find(connector);
    return found == by_connector.end() ? 0 : found->second.size();
  }

  void add(const JobId& job) {
    by_connector[job.connector].push_back(job.task);
    ++count;
  }

  // From the connector that has the most here, so that each connector gets spread.
  void revoke_one() {
    auto& [connector, tasks] =
        *std::ranges::max_element(by_connector, {}, [](const auto& entry) { return entry.second.size(); });
    assigned->erase({connector, tasks.back()});
    tasks.pop_back();
    --count;
  }
};

void revoke_surplus(std::vector<Load>& loads) {
  for (;;) {
    const auto [least, most] = std::ranges::minmax_element(loads, {}, &Load::count);
    if (most->count <= least->count + 1) return;
    most->revoke_one();
    ++least->count;
  }
}

// A worker that was out of the group reports the tasks that it is still stopping, although others have taken them over.
Placement without_stale_claims(Placement running, const Placement& previous) {
  std::map<JobId, std::string> holders;
  for (const auto& [member, jobs] : previous)
    if (const auto claims = running.find(member); claims != running.end())
      for (const JobId& job : jobs)
        if (claims->second.contains(job)) holders[job] = member;
  for (auto& claims : running)
    std::erase_if(claims.second, [&](const JobId& job) {
      const auto holder = holders.find(job);
      return holder != holders.end() && holder->second != claims.first;
    });
  return running;
}

}  // namespace

void Assignor::update_waiting(const Jobs& unowned, const Placement& running, std::int64_t now_ms) {
  for (const auto& [member, jobs] : previous_)
    if (!running.contains(member)) waiting_.insert(jobs.begin(), jobs.end());
  std::erase_if(waiting_, [&](const JobId& job) { return !unowned.contains(job); });
  if (!deadline_ms_) deadline_ms_ = now_ms + delay_ms_;
  const bool has_newcomer =
      std::ranges::any_of(running, [&](const auto& member) { return !previous_.contains(member.first); });
  if (has_newcomer || now_ms >= *deadline_ms_) waiting_.clear();
  if (waiting_.empty()) deadline_ms_.reset();
}

Placement Assignor::assign(const Jobs& configured, const Placement& running, std::int64_t now_ms) {
  Placement placement;
  Jobs unowned = configured;
  std::vector<Load> connectors, tasks;
  for (const auto& [member, jobs] : without_stale_claims(running, previous_)) {
    Jobs& kept = placement[member];
    connectors.push_back({&kept});
    tasks.push_back({&kept});
    for (const JobId& job : jobs) {
      if (unowned.erase(job) == 0) continue;
      kept.insert(job);
      (job.is_task() ? tasks : connectors).back().add(job);
    }
  }
  if (running.empty()) return placement;
  update_waiting(unowned, running, now_ms);
  for (const JobId& job : unowned) {
    if (waiting_.contains(job)) continue;
    Load& least = *std::ranges::min_element(job.is_task() ? tasks : connectors, {}, [&](const Load& load) {
      return std::pair(load.count, load.count_of(job.connector));
    });
    least.add(job);
    least.assigned->insert(job);
  }
  revoke_surplus(connectors);
  revoke_surplus(tasks);
  configured_ = configured;
  return previous_ = placement;
}

bool Assignor::needs_rebalance(const Jobs& configured, std::int64_t now_ms) const {
  return configured != configured_ || is_overdue(now_ms);
}

}  // namespace highwater::connect
