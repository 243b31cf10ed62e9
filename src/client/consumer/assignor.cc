#include "client/consumer/assignor.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/consumer/sticky_assignment.h"
#include "common/foundation/wire/reader.h"
#include "common/foundation/wire/writer.h"

namespace highwater::client {
namespace {

// Static members come first, so that their share does not depend on the ids that a coordinator generates.
std::vector<Subscriber> in_member_order(std::vector<Subscriber> subscribers) {
  std::ranges::sort(subscribers, {}, [](const Subscriber& each) {
    return std::pair(!each.instance_id, each.instance_id.value_or(each.member_id));
  });
  return subscribers;
}

class RangeAssignor final : public Assignor {
  std::string name() const override { return "range"; }
  Result<MemberAssignments> assign(const std::vector<Subscriber>& subscribers,
                                   const PartitionCounts& counts) const override {
    const std::vector<Subscriber> ordered = in_member_order(subscribers);
    MemberAssignments assignments;
    for (const auto& [topic, members] : subscribers_by_topic(ordered, counts)) {
      const auto count = static_cast<std::size_t>(counts.at(topic));
      std::int32_t next = 0;
      for (std::size_t rank = 0; rank < members.size(); ++rank)
        for (std::size_t left = count / members.size() + (rank < count % members.size() ? 1 : 0); left > 0; --left)
          assignments[ordered[members[rank]].member_id].partitions.insert({topic, next++});
    }
    return assignments;
  }
};

class RoundRobinAssignor final : public Assignor {
  std::string name() const override { return "roundrobin"; }
  Result<MemberAssignments> assign(const std::vector<Subscriber>& subscribers,
                                   const PartitionCounts& counts) const override {
    const std::vector<Subscriber> ordered = in_member_order(subscribers);
    MemberAssignments assignments;
    std::size_t next = 0;
    for (const auto& [topic, members] : subscribers_by_topic(ordered, counts)) {
      for (std::int32_t index = 0, count = counts.at(topic); index < count; ++index) {
        const auto found = std::ranges::lower_bound(members, next);
        const std::size_t member = found == members.end() ? members.front() : *found;
        assignments[ordered[member].member_id].partitions.insert({topic, index});
        next = member + 1;
      }
    }
    return assignments;
  }
};

// Members revoke everything before they join, so the previous assignment travels as user data: an array of topics,
// each with an array of partitions, and (since Kafka 2.3) the generation.
class StickyAssignor final : public Assignor {
  std::string name() const override { return "sticky"; }

  std::optional<std::string> user_data(const Subscription& previous) const override {
    if (previous.generation < 0) return std::nullopt;
    std::map<std::string, std::vector<std::int32_t>> topics;
    for (const auto& [topic, index] : previous.owned) topics[topic].push_back(index);
    wire::Writer writer;
    writer.count(topics.size(), wire::Form::classic);
    for (const auto& [topic, indexes] : topics) {
      writer.text(wire::Text(topic), wire::Form::classic);
      writer.count(indexes.size(), wire::Form::classic);
      for (const std::int32_t index : indexes) writer.i32(index);
    }
    writer.i32(previous.generation);
    return std::string(as_text(writer.flatten()));
  }

  Result<MemberAssignments> assign(const std::vector<Subscriber>& subscribers,
                                   const PartitionCounts& counts) const override {
    std::vector<Subscriber> ordered = in_member_order(subscribers);
    for (Subscriber& each : ordered) read_previous(each.subscription);
    return assign_sticky(ordered, counts);
  }

  // Unreadable user data counts as no previous assignment.
  static void read_previous(Subscription& subscription) {
    const std::string data = subscription.user_data.value_or("");
    wire::Reader reader(as_bytes(data));
    subscription.owned.clear();
    for (std::int32_t topics = reader.i32(); topics > 0 && reader.ok(); --topics) {
      const std::string topic = reader.text(wire::Form::classic).str();
      for (std::int32_t left = reader.i32(); left > 0 && reader.ok(); --left)
        subscription.owned.insert({topic, reader.i32()});
    }
    if (!reader.ok()) subscription.owned.clear();
    subscription.generation = reader.remaining() >= sizeof(std::int32_t) ? reader.i32() : -1;
  }
};

// The user data is the generation, for Java members whose subscription does not have that field yet.
class CooperativeStickyAssignor final : public Assignor {
  std::string name() const override { return "cooperative-sticky"; }
  bool is_cooperative() const override { return true; }

  std::optional<std::string> user_data(const Subscription& previous) const override {
    wire::Writer writer;
    writer.i32(previous.generation);
    return std::string(as_text(writer.flatten()));
  }

  Result<MemberAssignments> assign(const std::vector<Subscriber>& subscribers,
                                   const PartitionCounts& counts) const override {
    std::vector<Subscriber> members = subscribers;
    for (Subscriber& each : members) {
      const std::string data = each.subscription.user_data.value_or("");
      if (each.subscription.generation < 0 && data.size() == sizeof(std::int32_t))
        each.subscription.generation = wire::Reader(as_bytes(data)).i32();
    }
    return assign_sticky(members, counts);
  }
};

}  // namespace

std::shared_ptr<const Assignor> find_assignor(std::string_view name) {
  constexpr std::string_view package = "org.apache.kafka.clients.consumer.";
  if (name.starts_with(package)) name.remove_prefix(package.size());
  if (name == "range" || name == "RangeAssignor") return std::make_shared<RangeAssignor>();
  if (name == "roundrobin" || name == "RoundRobinAssignor") return std::make_shared<RoundRobinAssignor>();
  if (name == "sticky" || name == "StickyAssignor") return std::make_shared<StickyAssignor>();
  if (name == "cooperative-sticky" || name.ends_with("CooperativeStickyAssignor"))
    return std::make_shared<CooperativeStickyAssignor>();
  return nullptr;
}

Result<MemberAssignments> run_assignor(const Assignor& assignor, const std::vector<Subscriber>& subscribers,
                                       const PartitionCounts& counts) {
  Result<MemberAssignments> assignments = assignor.assign(subscribers, counts);
  if (!assignments) return failure(fmt::format("Assignor '{}' failed: {}", assignor.name(), assignments.error().text));
  for (const Subscriber& each : subscribers) assignments->try_emplace(each.member_id);
  if (assignments->size() > subscribers.size())
    return failure(fmt::format("Assignor '{}' named a member that is not in the group", assignor.name()));
  if (!assignor.is_cooperative()) return assignments;
  const auto owners = owners_of(subscribers);
  for (const Subscriber& each : subscribers) {
    std::erase_if(assignments->at(each.member_id).partitions, [&](const GroupPartition& partition) {
      const auto owner = owners.find(partition);
      if (owner == owners.end()) return false;
      return !each.subscription.owned.contains(partition) ||
             each.subscription.generation < subscribers[owner->second].subscription.generation;
    });
  }
  return assignments;
}

}  // namespace highwater::client
