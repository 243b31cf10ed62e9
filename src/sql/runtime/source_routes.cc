#include "sql/runtime/source_routes.h"

#include <fmt/core.h>
#include <highwater/runtime.h>

#include <algorithm>
#include <functional>
#include <set>

#include "client/internal/default_partitioners.h"
#include "client/internal/partition_counts.h"
#include "client/internal/read_to_end.h"
#include "sql/runtime/query_supervisor.h"
#include "streams/operators/plan.h"
#include "streams/operators/serializer.h"

namespace highwater::sql {
namespace {

constexpr std::size_t deciding_keys = 256;
constexpr kafka::Milliseconds key_search_limit{20'000};
constexpr std::size_t changelog_slot_bytes = 16;

using Partitioners = std::vector<client::DefaultPartitioner>;

// A topic whose records show how keys were placed.
struct KeyEvidence {
  std::string topic;
  std::string_view prefix;  // records without it do not count
  std::size_t suffix_bytes = 0;
};

// Those that explain the partition of each key, with the topic's count or with `earlier_count`.
SqlResult<Partitioners> matching_partitioners(const KeyEvidence& evidence, std::int32_t earlier_count,
                                              Clients& clients) {
  const std::string context = fmt::format("Cannot read the keys of topic '{}'", evidence.topic);
  const auto facts = clients.admin().describe_topic(evidence.topic);
  if (!facts) return cluster_error(context, facts.error());
  const auto count = static_cast<std::int32_t>(facts->partitions.size());
  const kafka::Partitions partitions = all_partitions(evidence.topic, count);
  HW_ASSIGN(kafka::Consumer consumer, clients.open_consumer({{"auto.offset.reset", "earliest"},
                                                             {"isolation.level", "read_uncommitted"},
                                                             {"fetch.max.wait.ms", "20"}}));
  const auto ends = consumer.offsets_for(partitions, kafka::latest);
  if (!ends) return cluster_error(context, ends.error());
  Partitioners matching(client::default_partitioners.begin(), client::default_partitioners.end());
  std::set<std::size_t> seen;
  kafka::TopicRead read = kafka::TopicRead::up_to(*ends);
  read.time_limit = key_search_limit;
  read.should_stop = [&] { return seen.size() >= deciding_keys; };
  const auto done = kafka::read_to_end(consumer, read, [&](const kafka::Received& record) {
    std::string_view key = record.key.value_or("");
    if (!key.starts_with(evidence.prefix) || key.size() <= evidence.prefix.size() + evidence.suffix_bytes)
      return kafka::AfterRecord::go_on;
    key.remove_prefix(evidence.prefix.size());
    key.remove_suffix(evidence.suffix_bytes);
    seen.insert(std::hash<std::string_view>()(key));
    std::erase_if(matching, [&](const client::DefaultPartitioner& it) {
      return it.partition(key, earlier_count) != record.partition && it.partition(key, count) != record.partition;
    });
    return kafka::AfterRecord::go_on;
  });
  if (done || (done.error().kind == kafka::Error::Kind::timed_out && matching.size() <= 1)) return matching;
  return cluster_error(context, done.error());
}

const RepartitionStep* omitted_repartition(const Plan& plan, const Source& source) {
  for (const Step& step : plan.steps) {
    const auto* found = std::get_if<RepartitionStep>(&step.operation);
    if (found != nullptr && plan.omits(*found) && found->of_source->topic == source.topic) return found;
  }
  return nullptr;
}

SqlResult<std::string_view> partitioner_of_state(const PersistentQuery& query, const Source& source,
                                                 const ServerSettings& settings, Clients& clients) {
  const Plan& plan = *query.plan;
  const std::string_view java = client::default_partitioners.front().name;
  const RepartitionStep* omitted = omitted_repartition(plan, source);
  // Either the plan relies on Java's partitioner already, or its state does not depend on the placement.
  const bool takes_java = omitted != nullptr ? !omitted->accepts_other_partitioners
                                             : !plan.rules.layout.lacks_source_repartitions &&
                                                   query.kind != PersistentQuery::Kind::source_table && !source.window;
  if (takes_java || source.derived || source.partitions == 1) return java;
  // Unlike the source, an aggregate's changelog has every key, so any partitioner that matches will do. Only this
  // format is sure to keep the producer's bytes.
  const bool reads_state = omitted != nullptr && source.key_format.kind == FormatKind::kafka;
  const KeyEvidence evidence =
      reads_state
          ? KeyEvidence{application_id(settings, query) + "-aggregate-changelog", "e",
                        plan.window ? changelog_slot_bytes : 0}
          : KeyEvidence{source.topic, "", streams::window_suffix_bytes(topic_format(source, settings.registry).window)};
  HW_ASSIGN(const Partitioners matching, matching_partitioners(evidence, source.partitions, clients));
  // Keys with windows come from Kafka Streams, unless they show otherwise.
  if (matching.size() == 1 || (!matching.empty() && (reads_state || (source.window && matching[0].name == java))))
    return matching[0].name;
  return invalid(fmt::format(
      "The query cannot be rebuilt, and the keys of topic '{}' {}", source.topic,
      matching.empty()
          ? "are not all in the partitions that the default partitioner of any one client library would choose."
          : "are too few to identify their partitioner. RESUME the query when there are more."));
}

}  // namespace

SqlResult<void> check_brokers_agree(const PersistentQuery& query, Clients& clients) {
  for (const auto& [alias, source] : query.plan->analysis.sources) {
    const auto counts = kafka::count_partitions_on_brokers(clients.admin().with({.retries = 0}), source->topic);
    if (!counts) return unavailable(counts.error().text);
    if (std::ranges::adjacent_find(*counts, std::not_equal_to(), &kafka::PartitionCount::count) != counts->end())
      return unavailable(fmt::format("A broker does not know all partitions of topic '{}' yet.", source->topic));
  }
  return {};
}

SqlResult<Properties> choose_routes(const PersistentQuery& query, const ServerSettings& settings, Clients& clients) {
  HW_ASSIGN(const Topology topology, persistent_topology(*query.plan, *query.target, {settings.registry}));
  const auto tasks = streams::Plan::create(topology.graph.body());
  if (!tasks) return invalid(tasks.error().text);
  std::set<std::string> with_state;
  for (const auto& [index, part] : tasks->subtopologies)
    for (const std::size_t input : part.inputs)
      if (!part.stores.empty()) with_state.insert(tasks->graph.topics[input].name);
  Properties routes;
  for (const auto& [alias, source] : query.plan->analysis.sources) {
    if (with_state.erase(source->topic) == 0 || query.plan->routes.contains(source->topic)) continue;
    const auto facts = clients.admin().describe_topic(source->topic);
    if (!facts) return cluster_error("Cannot describe the query's source topic", facts.error());
    if (std::ssize(facts->partitions) <= source->partitions) continue;
    HW_ASSIGN(routes[source->topic], partitioner_of_state(query, *source, settings, clients));
  }
  return routes;
}

}  // namespace highwater::sql
