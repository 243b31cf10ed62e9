#include "broker/machines/group/streams_assignor.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "broker/machines/group/streams_racks.h"

namespace highwater::group {
namespace {

class StickyAssignment {
 public:
  StickyAssignment(std::span<const TaskCandidate> members, std::span<const SubtopologyTasks> subtopologies,
                   const TaggedRacks& racks)
      : members_(members), racks_(racks), assigned_(members.size()) {
    std::map<std::string_view, std::size_t> process_sizes;
    for (std::size_t i = 0; i < members.size(); ++i) {
      ranks_.push_back(process_sizes[members[i].process]++);
      by_load_.insert(load_of(i));
    }
    processes_ = process_sizes.size();
    for (const SubtopologyTasks& subtopology : subtopologies)
      for (std::int32_t partition = 0; partition < subtopology.count; ++partition)
        tasks_[{TaskRole::active, subtopology.id, partition}].is_stateful = subtopology.is_stateful;
    for (std::size_t i = 0; i < members.size(); ++i) note_state(i);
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
    for (const Claim claim : {Claim::active, Claim::target_active, Claim::standby, Claim::on_disk})
      for (Entry* entry : by_partition_)
        if (entry->second.processes.empty())
          for (const Holder& holder : best_first(entry->second.holders))
            if (holder.claim == claim) offer(*entry, holder.member);
    for (Entry& entry : tasks_)
      if (entry.second.processes.empty()) give(entry, get<2>(*by_load_.begin()), TaskRole::active);
  }

  // A member keeps standbys up to an even share of all tasks, or up to as many as it has in `shares`.
  void assign_standbys(std::size_t wanted, std::span<const StreamsTasks> shares) {
    const std::size_t copies = 1 + std::min(wanted, processes_ - 1);
    std::size_t total = 0;
    for (const Entry& entry : tasks_) total += entry.second.is_stateful ? copies : 1;
    const std::size_t limit = (total + members_.size() - 1) / members_.size();
    const auto lacks_copy = [&](const Entry& entry) {
      return entry.second.is_stateful && entry.second.processes.size() < copies;
    };
    const auto has_room = [&](std::size_t member) {
      return assigned_[member].size() < (shares.empty() ? limit : std::max(limit, shares[member].size()));
    };
    for (Entry* entry : by_partition_) {
      const std::vector<Holder> holders = best_first(entry->second.holders);
      while (lacks_copy(*entry)) {
        const std::size_t overlap = racks_.least_overlap(entry->second.members);
        const auto next = std::ranges::find_if(holders, [&](const Holder& holder) {
          return has_room(holder.member) && may_take(*entry, holder.member, overlap);
        });
        if (next == holders.end()) break;
        give(*entry, next->member, TaskRole::standby);
      }
    }
    for (Entry& entry : tasks_)
      while (lacks_copy(entry)) {
        const std::size_t overlap = racks_.least_overlap(entry.second.members);
        const auto next =
            std::ranges::find_if(by_load_, [&](const Load& at) { return may_take(entry, get<2>(at), overlap); });
        give(entry, get<2>(*next), TaskRole::standby);
      }
  }

  std::vector<StreamsTasks> take() { return std::move(assigned_); }

 private:
  // Why a member is preferred for a task, the best reason first.
  enum class Claim : std::uint8_t { active, target_active, standby, on_disk };
  struct Holder {
    std::size_t member = 0;
    Claim claim = Claim::on_disk;
    std::int64_t offset = 0;
  };
  struct Placement {
    bool is_stateful = false;
    std::vector<Holder> holders;
    std::set<std::string_view> processes;  // that have the task now, in any role
    std::vector<std::size_t> members;      // likewise
  };
  using Entry = std::pair<const StreamsTask, Placement>;
  // Tasks, rank within the process, member. The rank makes equally loaded processes take turns.
  using Load = std::tuple<std::size_t, std::size_t, std::size_t>;

  Load load_of(std::size_t member) const { return {assigned_[member].size(), ranks_[member], member}; }

  void note_state(std::size_t member) {
    const auto note = [&](const StreamsTask& task, Claim claim, std::int64_t offset) {
      const auto found = tasks_.find(task.as(TaskRole::active));
      if (found == tasks_.end()) return;
      std::vector<Holder>& holders = found->second.holders;
      if (holders.empty() || holders.back().member != member) holders.push_back({member});
      holders.back().claim = std::min(holders.back().claim, claim);
      holders.back().offset = std::max(holders.back().offset, offset);
    };
    const TaskCandidate& candidate = members_[member];
    for (const auto& [tasks, claim] :
         {std::pair(candidate.current, Claim::active), std::pair(candidate.target, Claim::target_active)})
      if (tasks != nullptr)
        for (const auto& [task, epoch] : *tasks) note(task, task.role == TaskRole::active ? claim : Claim::standby, 0);
    if (candidate.offsets != nullptr)
      for (const auto& [task, offset] : *candidate.offsets) note(task, Claim::on_disk, offset);
  }

  std::vector<Holder> best_first(std::vector<Holder> holders) const {
    std::ranges::sort(holders, {}, [this](const Holder& holder) {
      return std::tuple(holder.claim, -holder.offset, load_of(holder.member));
    });
    return holders;
  }

  bool may_take(const Entry& entry, std::size_t member, std::size_t overlap) const {
    return racks_.overlap(member, entry.second.members) <= overlap &&
           !entry.second.processes.contains(members_[member].process);
  }

  void give(Entry& entry, std::size_t member, TaskRole role) {
    by_load_.erase(load_of(member));
    assigned_[member].emplace(entry.first.as(role), 0);
    entry.second.processes.insert(members_[member].process);
    entry.second.members.push_back(member);
    by_load_.insert(load_of(member));
  }

  std::span<const TaskCandidate> members_;
  const TaggedRacks& racks_;
  std::vector<StreamsTasks> assigned_;
  std::vector<std::size_t> ranks_;
  std::size_t processes_ = 0;
  std::set<Load> by_load_;
  std::map<StreamsTask, Placement> tasks_;
  std::vector<Entry*> by_partition_;
};

}  // namespace

std::vector<StreamsTasks> assign_tasks(std::span<const TaskCandidate> members,
                                       std::span<const SubtopologyTasks> subtopologies, std::int32_t standby_replicas,
                                       std::span<const std::string> rack_tags) {
  if (members.empty()) return {};
  const TaggedRacks racks(members, rack_tags);
  const auto assign = [&](std::span<const StreamsTasks> shares) {
    StickyAssignment assignment(members, subtopologies, racks);
    assignment.assign_active();
    if (standby_replicas > 0) assignment.assign_standbys(static_cast<std::size_t>(standby_replicas), shares);
    return assignment.take();
  };
  // The members of a small rack get more than an even share. A first round finds how many, so that they keep those.
  return assign(rack_tags.empty() ? std::vector<StreamsTasks>() : assign({}));
}

}  // namespace highwater::group
