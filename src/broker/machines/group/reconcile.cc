#include "broker/machines/group/reconcile.h"

#include <algorithm>
#include <utility>

#include "common/foundation/base/planted.h"

namespace highwater::group {

namespace {

class Reconciler {
 public:
  Reconciler(const ConsumerGroup& group, std::string_view member, const Heard& heard,
             const metadata::MetadataImage& image)
      : group_(group),
        member_(*group.find(member)),
        target_(group.target_of(member)),
        heard_(heard),
        image_(image),
        next_(member_.current) {}

  CurrentAssignment next() {
    const CurrentAssignment& now = member_.current;
    const bool caught_up = now.is_reconciled_to(group_.assignment_epoch());
    const bool still_revoking = now.state == MemberState::unrevoked_partitions && has_any(now.revoking);
    if (!caught_up && !still_revoking) {
      move_on();
    } else if (heard_.subscription_changed) {
      give_up_unsubscribed();
    }
    return std::move(next_);
  }

 private:
  // A member that does not say what it has may have all of it.
  bool has_any(const OwnedPartitions& partitions) const {
    if (!heard_.owned) return true;
    return std::ranges::any_of(*heard_.owned, [&](const auto& topic) {
      return std::ranges::any_of(
          topic.second, [&](std::int32_t index) { return find_owned(partitions, topic.first, index) != nullptr; });
    });
  }

  bool is_subscribed_to(const Uuid& topic_id) const {
    const metadata::TopicImage* topic = image_.find_topic(topic_id);
    if (topic == nullptr) return false;
    if (std::ranges::binary_search(*member_.details.topics, topic->name)) return true;
    const auto resolved = group_.resolved_patterns().find(member_.details.pattern);
    return resolved != group_.resolved_patterns().end() &&
           std::ranges::binary_search(resolved->second.topics, topic->name);
  }

  bool subscribes_to_any() const {
    const auto resolved = group_.resolved_patterns().find(member_.details.pattern);
    return !member_.details.topics->empty() ||
           (resolved != group_.resolved_patterns().end() && !resolved->second.topics.empty());
  }

  void enter(MemberState state, std::int32_t epoch) {
    next_.state = state;
    next_.previous_epoch = std::exchange(next_.epoch, epoch);
  }

  // The target assignment does not know yet that the member is not interested in a topic any more.
  void give_up_unsubscribed() {
    OwnedPartitions assigned;
    OwnedPartitions revoking = next_.revoking;
    for (const auto& [topic_id, partitions] : next_.assigned) {
      if (is_subscribed_to(topic_id)) {
        assigned.emplace(topic_id, partitions);
        continue;
      }
      auto& given_up = revoking[topic_id];
      given_up.insert(given_up.end(), partitions.begin(), partitions.end());
      std::ranges::sort(given_up);
    }
    // Kafka notes down a member that subscribes to nothing any more even when it had no partitions.
    const bool has_topics = !next_.revoking.empty() || subscribes_to_any();
    if (assigned.size() == next_.assigned.size() && has_topics) return;
    next_.assigned = std::move(assigned);
    if (!revoking.empty() && has_any(revoking)) {
      enter(MemberState::unrevoked_partitions, next_.epoch);
      next_.revoking = std::move(revoking);
    } else {
      enter(next_.state, next_.epoch);
    }
  }

  void move_on() {
    const Partitions nothing;
    const Partitions& target = target_ == nullptr ? nothing : *target_;
    OwnedPartitions kept;
    OwnedPartitions revoking;
    for (const auto& [topic_id, partitions] : next_.assigned) {
      const auto wanted = is_subscribed_to(topic_id) ? target.find(topic_id) : target.end();
      for (const OwnedPartition& partition : partitions) {
        const bool stays = wanted != target.end() && contains(wanted->second, partition.index);
        (stays ? kept : revoking)[topic_id].push_back(partition);
      }
    }
    if (!revoking.empty() && has_any(revoking)) {
      enter(MemberState::unrevoked_partitions, next_.epoch);
      next_.assigned = std::move(kept);
      next_.revoking = std::move(revoking);
      return;
    }
    const bool has_all = add_free(target, kept);
    enter(has_all ? MemberState::stable : MemberState::unreleased_partitions, group_.assignment_epoch());
    next_.assigned = std::move(kept);
    next_.revoking.clear();
  }

  // False when others still have some of them.
  bool add_free(const Partitions& target, OwnedPartitions& owned) const {
    bool has_all = true;
    for (const auto& [topic_id, partitions] : target) {
      if (!is_subscribed_to(topic_id)) continue;
      OwnedPartitions::mapped_type added;
      for (const std::int32_t index : partitions) {
        if (find_owned(owned, topic_id, index) != nullptr) continue;
        // What the member itself was revoking is its own to take back.
        if (group_.is_owned({topic_id, index}) && !HW_PLANTED("partition_given_before_release") &&
            find_owned(member_.current.revoking, topic_id, index) == nullptr) {
          has_all = false;
        } else {
          added.push_back({index, group_.assignment_epoch()});
        }
      }
      if (added.empty()) continue;
      auto& of_topic = owned[topic_id];
      of_topic.insert(of_topic.end(), added.begin(), added.end());
      std::ranges::sort(of_topic);
    }
    return has_all;
  }

  const ConsumerGroup& group_;
  const ConsumerMember& member_;
  const ConsumerGroup::Target target_;
  const Heard& heard_;
  const metadata::MetadataImage& image_;
  CurrentAssignment next_;
};

}  // namespace

bool must_rejoin(const ConsumerMember& member, const std::optional<Partitions>& owned) {
  return member.current.state == MemberState::unknown && (!owned || !owned->empty());
}

CurrentAssignment next_assignment(const ConsumerGroup& group, std::string_view member, const Heard& heard,
                                  const metadata::MetadataImage& image) {
  return Reconciler(group, member, heard, image).next();
}

}  // namespace highwater::group
