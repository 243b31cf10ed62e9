#include "broker/machines/group/share_assignor.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <set>
#include <tuple>
#include <utility>

#include "common/foundation/base/ids.h"

namespace highwater::group {
namespace {

// Distributes some partitions among members that all subscribe to them.
class SharePool {
 public:
  // `loads` counts what each member got from all pools; it breaks ties.
  SharePool(const std::vector<TopicPartition>& partitions, std::vector<std::size_t> members,
            std::vector<std::size_t>& loads)
      : members_(std::move(members)),
        loads_(loads),
        counts_(members_.size()),
        sharing_((members_.size() + partitions.size() - 1) / partitions.size()),
        base_(sharing_ * partitions.size() / members_.size()),
        extras_(sharing_ * partitions.size() % members_.size()) {
    for (const TopicPartition& partition : partitions) holders_[partition];
  }

  void keep_previous(std::span<const ShareSubscriber> all, std::span<const Uuid> topics) {
    for (const bool extra : {false, true})
      for (std::size_t i = 0; i < members_.size(); ++i) {
        const Partitions* previous = all[members_[i]].previous;
        if (previous == nullptr) continue;
        for (const Uuid& topic : topics)
          if (const auto had = previous->find(topic); had != previous->end())
            for (const std::int32_t index : had->second) keep(i, {topic, index}, extra);
      }
  }

  void fill() {
    std::set<std::tuple<std::size_t, std::size_t, std::size_t>> by_count;
    for (std::size_t i = 0; i < members_.size(); ++i) by_count.emplace(counts_[i], loads_[members_[i]], i);
    for (auto& entry : holders_) {
      std::set<std::size_t>& holders = entry.second;
      while (holders.size() < sharing_) {
        const auto next = std::ranges::find_if(by_count, [&](const auto& at) { return !holders.contains(get<2>(at)); });
        const std::size_t i = get<2>(*next);
        by_count.erase(next);
        give(i, holders);
        by_count.emplace(counts_[i], loads_[members_[i]], i);
      }
    }
  }

  void add_to(std::vector<Partitions>& assignments) const {
    for (const auto& [partition, holders] : holders_)
      for (const std::size_t i : holders) assignments[members_[i]][partition.topic_id].push_back(partition.index);
  }

 private:
  void keep(std::size_t i, const TopicPartition& partition, bool extra) {
    if (extra ? counts_[i] != base_ || extras_ == 0 : counts_[i] >= base_) return;
    const auto found = holders_.find(partition);
    if (found == holders_.end() || found->second.size() >= sharing_ || found->second.contains(i)) return;
    give(i, found->second);
    if (extra) --extras_;
  }

  void give(std::size_t i, std::set<std::size_t>& holders) {
    holders.insert(i);
    ++counts_[i];
    ++loads_[members_[i]];
  }

  std::vector<std::size_t> members_;
  std::vector<std::size_t>& loads_;
  std::vector<std::size_t> counts_;  // parallel to members_
  std::size_t sharing_;              // members per partition
  std::size_t base_;                 // partitions per member
  std::size_t extras_;               // members that may still keep one more
  std::map<TopicPartition, std::set<std::size_t>> holders_;
};

}  // namespace

std::vector<Partitions> assign_shares(std::span<const ShareSubscriber> members, const Partitions& assignable) {
  std::vector<Partitions> assignments(members.size());
  std::vector<std::size_t> loads(members.size());
  const auto distribute = [&](std::span<const Uuid> topics, std::vector<std::size_t> subscribers) {
    std::vector<TopicPartition> partitions;
    for (const Uuid& topic : topics)
      for (const std::int32_t index : assignable.at(topic)) partitions.push_back({topic, index});
    if (partitions.empty()) return;
    SharePool pool(partitions, std::move(subscribers), loads);
    pool.keep_previous(members, topics);
    pool.fill();
    pool.add_to(assignments);
  };
  if (members.empty()) return assignments;
  if (std::ranges::all_of(members, [&](const ShareSubscriber& each) { return each.topics == members[0].topics; })) {
    std::vector<std::size_t> everybody(members.size());
    std::iota(everybody.begin(), everybody.end(), std::size_t{0});
    distribute(members[0].topics, std::move(everybody));
    return assignments;
  }
  std::map<Uuid, std::vector<std::size_t>> subscribers;
  for (std::size_t i = 0; i < members.size(); ++i)
    for (const Uuid& topic : members[i].topics) subscribers[topic].push_back(i);
  for (auto& [topic, of_topic] : subscribers) distribute({&topic, 1}, std::move(of_topic));
  return assignments;
}

}  // namespace highwater::group
