#include "sql/runtime/catch_up.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/io/linux/clock.h"
#include "sql/runtime/cut_use.h"
#include "sql/runtime/query_supervisor.h"
#include "streams/runtime/progress_observer.h"

namespace highwater::sql {
namespace {

constexpr std::int64_t short_round_ms = 1000;
constexpr std::int64_t longest_start_ms = 3000;
constexpr kafka::Milliseconds stable_ends_limit{3000};
constexpr kafka::Milliseconds round_cut_limit{1000};
constexpr kafka::Milliseconds mark_wait{20};
constexpr const char* starting_text = "It is starting.";
constexpr const char* catching_up_text = "It is catching up with its input.";
constexpr const char* cut_trouble_text = "The SQL server cannot use its topic of cuts. Its log has the cause.";
constexpr const char* awaits_writers_text = "It is waiting for the queries that write its sources.";

}  // namespace

SqlResult<streams::Ends> StableEnds::of(const std::set<std::string>& topics) {
  streams::Ends ends;
  kafka::Partitions partitions;
  for (const std::string& topic : topics) {
    const auto facts = clients_->admin().with({.timeout = stable_ends_limit}).describe_topic(topic);
    if (!facts && is_unknown_topic(facts.error())) continue;
    if (!facts) return cluster_error(fmt::format("Cannot describe topic '{}'", topic), facts.error());
    ends[topic].id = facts->id;
    partitions.merge(all_partitions(topic, std::ssize(facts->partitions)));
  }
  if (partitions.empty()) return ends;
  if (!consumer_) {
    HW_ASSIGN(consumer_,
              clients_->open_consumer({{"default.api.timeout.ms", std::to_string(stable_ends_limit.count())}}));
  }
  const auto offsets = consumer_->offsets_for(partitions, kafka::latest);
  if (!offsets) return cluster_error("Cannot find the ends of the sources", offsets.error());
  for (const auto& [partition, offset] : *offsets) ends[partition.topic].raise(partition.index, offset);
  return ends;
}

void CatchUp::observe_writers(Clients& clients) {
  if (!tracker_) return;
  streams::observe(clients.admin(), *tracker_, ++epoch_);
  for (const kafka::Partition& input : inputs_) {
    const std::optional<streams::Frontier> frontier = tracker_->frontier(input);
    if (!frontier || frontier->complete <= 0) continue;
    // The end goes back if the topic is created again.
    std::int64_t& end = targets_.emplace(input, frontier->end).first->second;
    end = std::min(end, frontier->end);
  }
}

bool CatchUp::end_round() {
  tracker_.reset();
  covered_ = began_;
  const std::int64_t round_ms = (io::read_monotonic() - began_).ms();
  const std::optional<std::int64_t> before = std::exchange(last_round_ms_, round_ms);
  return round_ms <= short_round_ms || (before && round_ms >= *before);
}

// -- By committed offsets --

SqlResult<void> CatchUp::begin_round(const PersistentQuery& query, const ServerSettings& settings, Clients& clients) {
  const ExecutionContext context{.registry = settings.registry, .topic_prefix = settings.prefix()};
  HW_ASSIGN(const Topology topology, persistent_topology(*query.plan, *query.target, context));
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

SqlResult<std::string> CatchUp::check_offsets(const PersistentQuery& query, streams::Writers writers,
                                              const ServerSettings& settings, Clients& clients) {
  if (writers != writers_) tracker_.reset();
  writers_ = std::move(writers);
  if (!tracker_) HW_TRY(begin_round(query, settings, clients));
  observe_writers(clients);
  const auto offsets =
      clients.admin().group_offsets_with_metadata(application_id(settings, query), kafka::Admin::Pending::ignore);
  if (!offsets) return cluster_error("Cannot read the query's offsets", offsets.error());
  bool is_done = true;
  std::int64_t unread = 0;
  for (const kafka::Partition& input : inputs_) {
    const std::optional<streams::Frontier> frontier = tracker_->frontier(input);
    const auto committed = offsets->find(input);
    if (committed == offsets->end()) {
      // The topic may have been deleted, with its offsets.
      if ((io::read_monotonic() - began_).ms() > longest_start_ms) tracker_.reset();
      return starting_text;
    }
    if (frontier) unread += std::max<std::int64_t>(frontier->end - committed->second.offset, 0);
    const auto target = targets_.find(input);
    const auto stated = streams::Statement::decode(committed->second.metadata);
    is_done = is_done && target != targets_.end() && stated &&
              stated->finished_offset(committed->second.offset) >= target->second;
  }
  if (is_done) return "";
  if (unread == 0 && !writers_.empty()) return awaits_writers_text;
  return fmt::format("It has {} records to read.", unread);
}

SqlResult<std::string> CatchUp::check(const PersistentQuery& query, streams::Writers writers,
                                      const ServerSettings& settings, Clients& clients) {
  HW_ASSIGN(std::string remaining, check_offsets(query, std::move(writers), settings, clients));
  if (remaining.empty() && !end_round()) return catching_up_text;
  return remaining;
}

SqlResult<std::string> CatchUp::check_marks(const PersistentQuery& query, streams::Writers writers,
                                            const ServerSettings& settings, streams::CutLog& cuts, Clients& clients) {
  if (cuts.trouble()) return cut_trouble_text;
  const streams::ResultId result = result_id(settings, query);
  if (!cut_) {
    HW_ASSIGN(std::string remaining, check_offsets(query, std::move(writers), settings, clients));
    if (!remaining.empty()) return remaining;
    cuts.stir(result.application);
    cut_ = cuts.await_cut({}, round_cut_limit);
  }
  std::optional<streams::SharedCut> reached;
  const auto is_marked = [&](const streams::CutMachine& machine) {
    reached = machine.newest_shared({&result, 1});
    return reached && reached->number >= cut_;
  };
  if (!cut_ || !cuts.wait(is_marked, mark_wait) || !reached) return catching_up_text;
  covered_cut_ = std::min(std::exchange(cut_, std::nullopt).value_or(0), reached->stops.front());
  return end_round() ? "" : catching_up_text;
}

// -- By cuts --

// Only a writer that does not follow cuts needs to be followed by its offsets.
SqlResult<void> CatchUp::begin_round(const CutInputs& inputs, Clients& clients) {
  inputs_.clear();
  for (const auto& [topic, writers] : writers_) {
    if (writers.empty() || !(inputs.sources.contains(topic) || inputs.marked.contains(topic))) continue;
    const auto facts = clients.admin().describe_topic(topic);
    if (!facts && is_unknown_topic(facts.error())) continue;
    if (!facts) return cluster_error(fmt::format("Cannot describe topic '{}'", topic), facts.error());
    inputs_.merge(all_partitions(topic, std::ssize(facts->partitions)));
  }
  targets_.clear();
  cut_.reset();
  tracker_.emplace(streams::ProgressTracker::Options{.inputs = inputs_, .writers = writers_});
  began_ = io::read_monotonic();
  return {};
}

SqlResult<std::string> CatchUp::choose_cut(const CutInputs& inputs, streams::CutLog& cuts, StableEnds& stable,
                                           Clients& clients) {
  if (cuts.trouble()) return cut_trouble_text;
  if (!inputs_.empty()) observe_writers(clients);
  if (targets_.size() < inputs_.size()) return awaits_writers_text;
  HW_ASSIGN(const streams::Ends ends, stable.of(inputs.sources));
  // A transaction's markers follow its offsets.
  for (const auto& [input, end] : targets_)
    if (ends.contains(input.topic) && ends.at(input.topic).of(input.index) < end) return awaits_writers_text;
  // A cut has only the topics whose readers have joined.
  const auto is_read = [&](const streams::CutMachine& machine) {
    return std::ranges::all_of(ends, [&](const auto& it) { return machine.is_read(it.first); });
  };
  if (!cuts.read(is_read)) return starting_text;
  for (const auto& [topic, application] : inputs.marked) cuts.stir(application);
  const std::optional<streams::CutNumber> cut = cuts.await_cut(ends, round_cut_limit);
  if (!cut) return starting_text;
  const auto has_sources = [&](const streams::CutMachine& machine) {
    return std::ranges::all_of(ends, [&](const auto& it) { return machine.ends_at(it.first, "", *cut) != nullptr; });
  };
  if (!cuts.read(has_sources)) return "It is waiting for the first whole transaction of a captured table.";
  cut_ = cut;
  return "";
}

SqlResult<std::string> CatchUp::check(const CutInputs& inputs, streams::CutLog& cuts, StableEnds& stable,
                                      Clients& clients) {
  // A reset forgets which input the cuts have.
  const std::int64_t epoch = cuts.read([](const streams::CutMachine& machine) { return machine.epoch(); });
  if (std::exchange(cut_epoch_, epoch) != epoch || inputs.writers != writers_) tracker_.reset();
  writers_ = inputs.writers;
  if (!tracker_) HW_TRY(begin_round(inputs, clients));
  if (!cut_) {
    HW_ASSIGN(std::string awaited, choose_cut(inputs, cuts, stable, clients));
    if (!awaited.empty()) return awaited;
  }
  const auto find_covering = [&](const streams::CutMachine& machine) -> std::optional<streams::CutNumber> {
    streams::CutNumber wanted = cut_.value_or(0);
    for (const streams::ResultId& idle : inputs.idle)
      if (const auto last = machine.newest_shared({&idle, 1})) wanted = std::min(wanted, last->number);
    const auto reached = machine.newest_shared({&inputs.result, 1});
    if (machine.epoch() != epoch || !reached || reached->number < wanted) return std::nullopt;
    return std::min(wanted, reached->stops.front());
  };
  const std::optional<streams::CutNumber> covering = cuts.read(find_covering);
  if (covering) covered_cut_ = *covering;
  return covering && end_round() ? "" : catching_up_text;
}

}  // namespace highwater::sql
