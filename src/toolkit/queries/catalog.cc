#include "toolkit/queries/catalog.h"

namespace highwater::tools {
namespace {

Outcome<Catalog> load_catalog(Session& session, std::optional<admin::TopicNames> topics, std::string_view call) {
  const auto metadata = session.call(call, admin::fetch_metadata(session.admin(), std::move(topics)));
  if (!metadata) return std::unexpected(metadata.error());
  Catalog catalog;
  for (const admin::Node& broker : metadata->brokers) catalog.brokers[broker.id] = broker;
  for (const auto& [name, topic] : metadata->topics) {
    Catalog::Topic& entry = catalog.topics[name];
    if (!topic) {
      entry.error = topic.error().cause.code;
      continue;
    }
    entry.id = topic->id;
    for (const auto& partition : topic->partitions) entry.leaders[partition.index] = partition.leader;
  }
  return catalog;
}

}  // namespace

NodeId Catalog::leader(const PartitionName& partition) const {
  const auto topic = topics.find(partition.topic);
  if (topic == topics.end()) return no_node;
  const auto leader = topic->second.leaders.find(partition.index);
  return leader == topic->second.leaders.end() ? no_node : leader->second;
}

Outcome<Catalog> ask_catalog(Session& session) { return load_catalog(session, std::nullopt, "listTopics"); }

Outcome<Catalog> ask_catalog(Session& session, const std::set<std::string>& topics, std::string_view call) {
  return load_catalog(session, topics, call);
}

Outcome<Catalog> ask_brokers(Session& session, std::string_view call) { return ask_catalog(session, {}, call); }

}  // namespace highwater::tools
