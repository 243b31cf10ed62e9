#include "client/lag/group_lag.h"

#include <algorithm>
#include <string_view>

namespace highwater::client::lag {
namespace {

// A peer's offsets may be anything.
std::int64_t saturating_sum(std::int64_t a, std::int64_t b) { return std::min(a, INT64_MAX - b) + b; }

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

// A member id of the classic protocol begins with the client id.
std::string with_unique_part(const Owner& member) {
  constexpr std::size_t unique_characters = 8;
  const std::string prefix = member.name.empty() ? "" : member.name + '-';
  std::string_view rest = member.member_id;
  if (rest.starts_with(member.name + '-')) rest.remove_prefix(member.name.size() + 1);
  return prefix + std::string(rest.substr(0, unique_characters));
}

void rename_ambiguous(std::vector<Owner>& members, std::string (*longer_name)(const Owner&)) {
  std::map<std::string, std::size_t> uses;
  for (const Owner& member : members) ++uses[member.name];
  for (Owner& member : members)
    if (member.name.empty() || uses.at(member.name) > 1) member.name = longer_name(member);
}

}  // namespace

void name_members(std::vector<Owner>& members) {
  for (Owner& member : members) member.name = member.instance_id.value_or(member.client_id);
  rename_ambiguous(members, with_unique_part);
  rename_ambiguous(members, [](const Owner& member) { return member.member_id; });
}

void count_unread(PartitionLag& partition, GroupKind kind) {
  const auto [basis, lag, unread] =
      api::unread::count({partition.offset, partition.start, partition.end, partition.share_lag}, kind);
  partition.basis = basis;
  partition.lag = lag;
  partition.unread = unread;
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

std::vector<MemberLag> totals_by_member(const GroupLag& group) {
  std::map<std::string_view, std::vector<Partition>> assignments;
  for (const auto& [name, partition] : group.partitions)
    for (const Owner& owner : partition.owners) assignments[owner.member_id].push_back(name);
  std::vector<MemberLag> totals;
  for (const Owner& member : group.members) {
    const std::vector<Partition>& assignment = assignments[member.member_id];
    Sum sum;
    for (const Partition& name : assignment) sum.add(name, group.partitions.at(name));
    totals.push_back({member, assignment, sum.result(group)});
  }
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
