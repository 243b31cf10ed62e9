#include "client/lag/group_lag.h"

#include <algorithm>

namespace highwater::client::lag {
namespace {

// A peer's offsets may be anything.
std::int64_t saturating_sum(std::int64_t a, std::int64_t b) { return std::min(a, INT64_MAX - b) + b; }

Basis basis_of(const PartitionLag& partition, GroupKind kind) {
  if (!partition.end) return Basis::unavailable;
  if (!partition.offset) {
    if (!partition.start) return Basis::unavailable;
    return kind == GroupKind::subscribed || *partition.start >= *partition.end ? Basis::no_commit : Basis::unused;
  }
  if (*partition.offset > *partition.end) return Basis::beyond_end;
  if (!partition.lag) return Basis::unavailable;
  return *partition.offset < partition.start.value_or(0) ? Basis::deleted : Basis::committed;
}

class Sum {
 public:
  void add(const Partition& name, const PartitionLag& partition) {
    total_.unread = saturating_sum(total_.unread, partition.unread.value_or(0));
    total_.is_complete = total_.is_complete && partition.unread;
    if (partition.offset) {
      lacks_a_lag_ = lacks_a_lag_ || !partition.lag;
      total_.committed_lag =
          saturating_sum(total_.committed_lag.value_or(0), std::max<std::int64_t>(partition.lag.value_or(0), 0));
    }
    if (const auto age = partition.age.known_ms()) {
      if (!total_.oldest || *age > total_.age_ms) total_.oldest = name;
      total_.age_ms = std::max(total_.age_ms, *age);
    } else if (partition.unread != 0 && partition.age.state != Age::State::only_markers) {
      total_.has_all_ages = false;
    }
  }

  Total result(const GroupLag& group) const {
    Total total = total_;
    if (lacks_a_lag_) total.committed_lag.reset();
    if (group.members_error || group.is_rebalancing) total.is_complete = total.has_all_ages = false;
    return total;
  }

 private:
  Total total_;
  bool lacks_a_lag_ = false;
};

}  // namespace

void count_unread(PartitionLag& partition, GroupKind kind) {
  partition.lag = partition.share_lag;
  if (kind != GroupKind::share && partition.offset && partition.end) partition.lag = *partition.end - *partition.offset;
  partition.basis = basis_of(partition, kind);
  const std::int64_t in_log = std::max<Offset>(partition.end.value_or(0) - partition.start.value_or(0), 0);
  switch (partition.basis) {
    case Basis::committed:
      partition.unread = partition.lag;
      break;
    case Basis::no_commit:
      partition.unread = in_log;
      break;
    case Basis::deleted:
      partition.unread = std::min(partition.lag.value_or(0), in_log);
      break;
    case Basis::beyond_end:
      partition.unread = 0;
      break;
    case Basis::unused:
    case Basis::unavailable:
      partition.unread.reset();
      break;
  }
}

Total total_of(const GroupLag& group) {
  Sum sum;
  for (const auto& [name, partition] : group.partitions) sum.add(name, partition);
  return sum.result(group);
}

std::map<std::string, Total> totals_by_topic(const GroupLag& group) {
  std::map<std::string, Sum> sums;
  for (const auto& [name, partition] : group.partitions) sums[name.topic].add(name, partition);
  std::map<std::string, Total> totals;
  for (const auto& [topic, sum] : sums) totals[topic] = sum.result(group);
  return totals;
}

ResetScope scope_of_reset(const GroupLag& group, Reset reset) {
  const bool needs_offset = reset == Reset::by_shift || group.kind == GroupKind::self_assigned;
  ResetScope scope;
  for (const auto& [name, partition] : group.partitions) {
    if (partition.offset || (partition.exists && !needs_offset)) {
      scope.covered.insert(name);
    } else {
      scope.left_out.push_back(name);
    }
  }
  return scope;
}

}  // namespace highwater::client::lag
