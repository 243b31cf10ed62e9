// The topics that the topology of a streams group names. A client must be allowed to describe them all.
#pragma once

#include <algorithm>
#include <set>
#include <string_view>
#include <vector>

#include "broker/server/network/request_context.h"

namespace highwater::server {

template <class Subtopology>
std::set<std::string_view> topology_topics(const std::vector<Subtopology>& subtopologies) {
  std::set<std::string_view> names;
  for (const Subtopology& each : subtopologies) {
    for (const auto& name : each.source_topics) names.insert(name.view());
    for (const auto& name : each.repartition_sink_topics) names.insert(name.view());
    for (const auto& topic : each.repartition_source_topics) names.insert(topic.name.view());
    for (const auto& topic : each.state_changelog_topics) names.insert(topic.name.view());
  }
  return names;
}

inline bool may_describe_all(const std::set<std::string_view>& topics, const RequestContext& context) {
  return std::ranges::all_of(
      topics, [&](std::string_view topic) { return context.allows(Operation::describe, Resource::topic, topic); });
}

}  // namespace highwater::server
