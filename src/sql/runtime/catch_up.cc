#include "sql/runtime/catch_up.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/io/linux/clock.h"
#include "sql/runtime/query_supervisor.h"
#include "streams/runtime/progress_observer.h"

namespace highwater::sql {
namespace {

constexpr std::int64_t short_round_ms = 1000;
constexpr std::int64_t longest_start_ms = 3000;

}  // namespace

SqlResult<void> CatchUp::begin_round(const PersistentQuery& query, const ServerSettings& settings, Clients& clients) {
  HW_ASSIGN(const Topology topology, persistent_topology(*query.plan, *query.target, {settings.registry}));
  const auto description = topology.graph.describe();
  if (!description) return invalid(description.error().text);
  const std::string group = application_id(settings, query);
  streams::ProgressTracker::Options options{.writers = writers_};
  for (const streams::NodeDescription& node : description->nodes) {
    if (node.kind != "source") continue;
    const std::string topic = node.is_internal ? group + "-" + node.topic : node.topic;
    if (node.is_internal) options.writers[topic] = {group};
    const auto facts = clients.admin().describe_topic(topic);
    // A union goes on without a deleted topic, and any other query fails.
    if (!facts && !node.is_internal && is_unknown_topic(facts.error())) continue;
    if (!facts) return cluster_error(fmt::format("Cannot describe topic '{}'", topic), facts.error());
    options.inputs.merge(all_partitions(topic, std::ssize(facts->partitions)));
  }
  inputs_ = options.inputs;
  targets_.clear();
  tracker_.emplace(std::move(options));
  began_ = io::read_monotonic();
  return {};
}

SqlResult<std::string> CatchUp::check(const PersistentQuery& query, streams::Writers writers,
                                      const ServerSettings& settings, Clients& clients) {
  if (writers != writers_) tracker_.reset();
  writers_ = std::move(writers);
  if (!tracker_) HW_TRY(begin_round(query, settings, clients));
  streams::observe(clients.admin(), *tracker_, ++epoch_);
  const auto offsets =
      clients.admin().group_offsets_with_metadata(application_id(settings, query), kafka::Admin::Pending::ignore);
  if (!offsets) return cluster_error("Cannot read the query's offsets", offsets.error());
  bool is_done = true;
  std::int64_t unread = 0;
  for (const kafka::Partition& input : inputs_) {
    const std::optional<streams::Frontier> frontier = tracker_->frontier(input);
    if (frontier && frontier->complete > 0) {
      // The end goes back if the topic is created again.
      std::int64_t& end = targets_.emplace(input, frontier->end).first->second;
      end = std::min(end, frontier->end);
    }
    const auto committed = offsets->find(input);
    if (committed == offsets->end()) {
      // The topic may have been deleted, with its offsets.
      if ((io::read_monotonic() - began_).ms() > longest_start_ms) tracker_.reset();
      return "It is starting.";
    }
    if (frontier) unread += std::max<std::int64_t>(frontier->end - committed->second.offset, 0);
    const auto target = targets_.find(input);
    const auto stated = streams::Statement::decode(committed->second.metadata);
    is_done = is_done && target != targets_.end() && stated &&
              stated->finished_offset(committed->second.offset) >= target->second;
  }
  if (is_done) {
    tracker_.reset();
    covered_ = began_;
    const std::int64_t round_ms = (io::read_monotonic() - began_).ms();
    const std::optional<std::int64_t> before = std::exchange(last_round_ms_, round_ms);
    if (round_ms <= short_round_ms || (before && round_ms >= *before)) return "";
  }
  if (unread == 0 && !is_done && !writers_.empty()) return "It is waiting for the queries that write its sources.";
  return fmt::format("It has {} records to read.", unread);
}

}  // namespace highwater::sql
