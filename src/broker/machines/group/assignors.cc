#include "broker/machines/group/assignors.h"

#include <algorithm>
#include <numeric>
#include <tuple>
#include <utility>

#include "broker/machines/group/uniform_assignor.h"

namespace highwater::group {

namespace {

// Static members first, by their instance ids: such a member keeps its ranges when it comes back under a new id.
std::vector<std::size_t> range_order(const std::vector<AssignmentTask::Member>& members) {
  std::vector<std::size_t> order(members.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  std::ranges::sort(order, [&](std::size_t left, std::size_t right) {
    const auto& a = members[left];
    const auto& b = members[right];
    if (a.instance_id && b.instance_id) return std::tie(*a.instance_id, a.id) < std::tie(*b.instance_id, b.id);
    if (a.instance_id || b.instance_id) return a.instance_id.has_value();
    return a.id < b.id;
  });
  return order;
}

// The partitions of one topic that are not given out yet.
struct Ranges {
  std::int32_t partitions = 0;
  std::int32_t subscribers = 0;
  std::int32_t next = 0;
  std::int32_t served = 0;

  std::vector<std::int32_t> take() {
    const std::int32_t size = partitions / subscribers + (served < partitions % subscribers ? 1 : 0);
    ++served;
    std::vector<std::int32_t> range(static_cast<std::size_t>(size));
    std::iota(range.begin(), range.end(), next);
    next += size;
    return range;
  }
};

Assignments assign_ranges(const AssignmentTask& task) {
  std::map<Uuid, Ranges> topics;
  for (const auto& [topic_id, partitions] : task.topics) topics[topic_id].partitions = partitions;
  std::vector<std::int32_t> subscribers(task.subscriptions.size());
  for (const auto& member : task.members) ++subscribers[member.subscription];
  for (std::size_t i = 0; i < subscribers.size(); ++i) {
    for (const Uuid& topic_id : task.subscriptions[i]) topics[topic_id].subscribers += subscribers[i];
  }
  Assignments assignments(task.members.size());
  for (const std::size_t member : range_order(task.members)) {
    Partitions partitions;
    for (const Uuid& topic_id : task.subscriptions[task.members[member].subscription]) {
      auto range = topics[topic_id].take();
      if (!range.empty()) partitions.emplace_hint(partitions.end(), topic_id, std::move(range));
    }
    const auto& before = task.members[member].assigned;
    if (before != nullptr && *before == partitions) {
      assignments[member] = before;
    } else {
      assignments[member] = std::make_shared<const Partitions>(std::move(partitions));
    }
  }
  return assignments;
}

}  // namespace

std::optional<Assignor> assignor_named(std::string_view name) {
  if (name == "uniform") return Assignor::uniform;
  if (name == "range") return Assignor::range;
  return {};
}

std::string_view name_of(Assignor assignor) { return assignor == Assignor::uniform ? "uniform" : "range"; }

Assignments assign(const AssignmentTask& task) {
  if (task.members.empty()) return {};
  return task.assignor == Assignor::range ? assign_ranges(task) : assign_uniformly(task);
}

}  // namespace highwater::group
