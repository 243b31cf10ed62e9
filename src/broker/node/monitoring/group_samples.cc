#include "broker/node/monitoring/group_samples.h"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/machines/group/classic_group.h"
#include "broker/machines/group/consumer_group.h"
#include "broker/machines/group/offsets.h"
#include "broker/machines/group/streams_group.h"
#include "common/foundation/base/counted_charge.h"

namespace highwater::node::monitoring {
namespace {

void each_subscribed_topic(const group::Group& source, const auto& visit) {
  using enum group::Group::Type;
  if (source.is_empty()) return;
  if (source.type() == classic) {
    if (const auto& topics = static_cast<const group::ClassicGroup&>(source).subscribed_topics())
      for (const auto& name : *topics) visit(name);
  } else if (source.type() == consumer) {
    for (const auto& [name, subscribers] : static_cast<const group::ConsumerGroup&>(source).topics()) visit(name);
  } else if (const auto& topology = static_cast<const group::StreamsGroup&>(source).topology()) {
    for (const auto& [name, reader] : topology->topics)
      if (reader) visit(name);
  }
}

// False if the budget does not allow it.
bool add_uncommitted(GroupSample::Topic& topic, Snapshot& out) {
  const metadata::TopicImage* known = out.image->find_topic(topic.name);
  if (known == nullptr || topic.committed.size() >= known->partitions.size()) return true;
  const std::size_t count = known->partitions.size();
  if (!take_group_bytes((count - topic.committed.size()) * sizeof topic.committed[0], out)) return false;
  std::vector<std::pair<std::int32_t, Offset>> all(count);
  for (std::size_t index = 0; index < count; ++index) all[index] = {static_cast<std::int32_t>(index), no_offset};
  for (const auto& [index, offset] : topic.committed)
    if (index >= 0 && std::cmp_less(index, count)) all[static_cast<std::size_t>(index)].second = offset;
  topic.committed = std::move(all);
  return true;
}

}  // namespace

bool take_group_bytes(std::size_t bytes, Snapshot& out) {
  if (bytes > out.group_bytes_left) return false;
  out.group_bytes_left -= bytes;
  return true;
}

std::size_t add_group(const group::Group& source, const group::Offsets& offsets, Snapshot& out) {
  ++out.groups_by_state[std::string(source.type_name())][std::string(source.state_name())];
  if (source.type() == group::Group::Type::share) return 1;
  GroupSample sample{source.id(), source.member_count(), {}};
  if (source.protocol_type().empty()) sample.kind = api::unread::GroupKind::self_assigned;
  std::size_t cost = 1;
  std::size_t bytes = sizeof sample + sample.id.size();
  const auto* topics = offsets.committed(sample.id);
  if (topics != nullptr) {
    for (const auto& [name, table] : *topics) {
      GroupSample::Topic& topic = sample.topics.emplace_back();
      topic.name = name;
      topic.committed.reserve(table.size());
      table.each([&](const group::CommittedOffset& each) {
        if (each.offset >= 0) topic.committed.emplace_back(each.partition, each.offset);
      });
      bytes += sizeof topic + name.size() + capacity_bytes(topic.committed);
      cost += 1 + table.size() / 16;
    }
  }
  each_subscribed_topic(source, [&](std::string_view name) {
    ++cost;
    if (topics != nullptr && topics->contains(name)) return;
    sample.topics.push_back({std::string(name), {}});
    bytes += sizeof(GroupSample::Topic) + name.size();
  });
  if (take_group_bytes(bytes, out)) {
    out.groups.push_back(std::move(sample));
  } else {
    ++out.omitted_groups;
  }
  return cost;
}

void add_uncommitted_partitions(Snapshot& out) {
  std::deque<GroupSample> fitting;
  for (; !out.groups.empty(); out.groups.pop_front()) {
    GroupSample& group = out.groups.front();
    bool fits = true;
    if (group.kind == api::unread::GroupKind::subscribed)
      for (GroupSample::Topic& topic : group.topics) fits = fits && add_uncommitted(topic, out);
    if (fits) {
      fitting.push_back(std::move(group));
    } else {
      ++out.omitted_groups;
    }
  }
  out.groups = std::move(fitting);
}

}  // namespace highwater::node::monitoring
