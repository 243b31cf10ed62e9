#include "broker/machines/group/streams_assignor.h"

#include <algorithm>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

namespace highwater::group {
namespace {

class StickyAssignment {
 public:
  StickyAssignment(std::span<const TaskCandidate> members, std::span<const SubtopologyTasks> subtopologies)
      : members_(members), assigned_(members.size()) {
    std::map<std::string_view, std::size_t> process_sizes;
    for (std::size_t i = 0; i < members.size(); ++i) {
      ranks_.push_back(process_sizes[members[i].process]++);
      by_load_.insert(load_of(i));
    }
    processes_ = process_sizes.size();
    for (const SubtopologyTasks& subtopology : subtopologies)
      for (std::int32_t partition = 0; partition < subtopology.count; ++partition)
        tasks_[{TaskRole::active, subtopology.id, partition}].is_stateful = subtopology.is_stateful;
    for (std::size_t i = 0; i < members.size(); ++i)
      if (members[i].previous != nullptr) note_previous(i);
    // A member that must give up tasks then keeps some of each subtopology.
    for (auto& entry : tasks_) by_partition_.push_back(&entry);
    std::ranges::sort(by_partition_, {},
                      [](const Entry* entry) { return std::tie(entry->first.partition, entry->first.subtopology); });
  }

  void assign_active() {
    const std::size_t base = tasks_.size() / members_.size();
    std::size_t extras = tasks_.size() % members_.size();
    const auto offer = [&](Entry& entry, std::size_t member) {
      const std::size_t count = assigned_[member].size();
      if (!entry.second.processes.empty() || count > base || (count == base && extras == 0)) return;
      if (count == base) --extras;
      give(entry, member, TaskRole::active);
    };
    for (Entry* entry : by_partition_)
      if (entry->second.previous_active) offer(*entry, *entry->second.previous_active);
    for (Entry* entry : by_partition_)
      for (const std::size_t member : least_loaded_first(entry->second.previous_standbys)) offer(*entry, member);
    for (Entry& entry : tasks_)
      if (entry.second.processes.empty()) give(entry, get<2>(*by_load_.begin()), TaskRole::active);
  }

  void assign_standbys(std::size_t wanted) {
    const std::size_t copies = 1 + std::min(wanted, processes_ - 1);
    std::size_t total = 0;
    for (const Entry& entry : tasks_) total += entry.second.is_stateful ? copies : 1;
    const std::size_t limit = (total + members_.size() - 1) / members_.size();
    const auto lacks_copy = [&](const Entry& entry) {
      return entry.second.is_stateful && entry.second.processes.size() < copies;
    };
    for (Entry* entry : by_partition_) {
      std::vector<std::size_t> with_state = least_loaded_first(entry->second.previous_standbys);
      if (entry->second.previous_active) with_state.insert(with_state.begin(), *entry->second.previous_active);
      for (const std::size_t member : with_state)
        if (lacks_copy(*entry) && assigned_[member].size() < limit && may_take(*entry, member))
          give(*entry, member, TaskRole::standby);
    }
    for (Entry& entry : tasks_)
      while (lacks_copy(entry)) {
        const auto next = std::ranges::find_if(by_load_, [&](const Load& at) { return may_take(entry, get<2>(at)); });
        give(entry, get<2>(*next), TaskRole::standby);
      }
  }

  std::vector<StreamsTasks> take() { return std::move(assigned_); }

 private:
  struct Placement {
    bool is_stateful = false;
    std::optional<std::size_t> previous_active;
    std::vector<std::size_t> previous_standbys;
    std::set<std::string_view> processes;  // that have the task now, in any role
  };
  using Entry = std::pair<const StreamsTask, Placement>;
  // Tasks, rank within the process, member. The rank makes equally loaded processes take turns.
  using Load = std::tuple<std::size_t, std::size_t, std::size_t>;

  Load load_of(std::size_t member) const { return {assigned_[member].size(), ranks_[member], member}; }

  void note_previous(std::size_t member) {
    for (const auto& [task, epoch] : *members_[member].previous) {
      const auto found = tasks_.find(task.as(TaskRole::active));
      if (found == tasks_.end()) continue;
      if (task.role == TaskRole::active) {
        found->second.previous_active = member;
      } else {
        found->second.previous_standbys.push_back(member);
      }
    }
  }

  std::vector<std::size_t> least_loaded_first(std::vector<std::size_t> members) const {
    std::ranges::sort(members, {}, [this](std::size_t member) { return load_of(member); });
    return members;
  }

  bool may_take(const Entry& entry, std::size_t member) const {
    return !entry.second.processes.contains(members_[member].process);
  }

  void give(Entry& entry, std::size_t member, TaskRole role) {
    by_load_.erase(load_of(member));
    assigned_[member].emplace(entry.first.as(role), 0);
    entry.second.processes.insert(members_[member].process);
    by_load_.insert(load_of(member));
  }

  std::span<const TaskCandidate> members_;
  std::vector<StreamsTasks> assigned_;
  std::vector<std::size_t> ranks_;
  std::size_t processes_ = 0;
  std::set<Load> by_load_;
  std::map<StreamsTask, Placement> tasks_;
  std::vector<Entry*> by_partition_;
};

}  // namespace

std::vector<StreamsTasks> assign_tasks(std::span<const TaskCandidate> members,
                                       std::span<const SubtopologyTasks> subtopologies, std::int32_t standby_replicas) {
  if (members.empty()) return {};
  StickyAssignment assignment(members, subtopologies);
  assignment.assign_active();
  if (standby_replicas > 0) assignment.assign_standbys(static_cast<std::size_t>(standby_replicas));
  return assignment.take();
}

}  // namespace highwater::group
