#include "streams/runtime/progress_tracker.h"

#include <fmt/format.h>

#include <algorithm>

namespace highwater::streams {
namespace {

std::int64_t earlier_by(std::int64_t time, std::int64_t disorder) {
  return time == max_time ? time : std::max(time, disorder - 1) - disorder;
}

// A group keeps the offsets of topics that its application no longer reads.
Routes current_routes(const std::vector<std::pair<std::string, Statement>>& statements) {
  if (statements.empty()) return {};
  const Statement& newest =
      std::ranges::max_element(statements, {}, [](const auto& entry) { return entry.second.generation; })->second;
  std::map<std::string, const Statement*> by_topic;
  for (const auto& [topic, statement] : statements) {
    if (statement.topology != newest.topology) continue;
    const Statement*& known = by_topic[topic];
    if (known == nullptr || known->generation < statement.generation) known = &statement;
  }
  Routes routes;
  if (std::ssize(by_topic) < newest.inputs) return routes;
  for (const auto& [topic, statement] : by_topic) routes[topic] = statement->route;
  return routes;
}

}  // namespace

ProgressTracker::ProgressTracker(Options options) : options_(std::move(options)) {
  for (const kafka::Partition& input : options_.inputs) input_topics_.insert(input.topic);
}

std::optional<std::set<std::string>> ProgressTracker::writers_of(const std::string& topic, const Route& route) const {
  const auto declared = options_.writers.find(topic);
  return declared == options_.writers.end() || route.is_internal ? route.writers : declared->second;
}

Route ProgressTracker::own_route(const std::string& topic) const {
  const auto found = options_.routes.find(topic);
  return found == options_.routes.end() ? Route() : found->second;
}

const Routes& ProgressTracker::routes_of(const std::string& application) const {
  static const Routes none;
  if (application == options_.application) return options_.routes;
  const auto found = upstreams_.find(application);
  return found == upstreams_.end() ? none : found->second.routes;
}

void ProgressTracker::walk_input(const std::string& topic, const Route& route, std::set<Stage>& stages,
                                 std::set<std::string>& applications) const {
  for (const std::string& writer : writers_of(topic, route).value_or(std::set<std::string>())) {
    applications.insert(writer);
    for (const auto& [input, feeding] : routes_of(writer))
      if (feeding.feeds(topic)) walk_stage({writer, feeding.subtopology}, stages, applications);
  }
}

void ProgressTracker::walk_stage(const Stage& stage, std::set<Stage>& stages,
                                 std::set<std::string>& applications) const {
  if (!stages.insert(stage).second) return;
  for (const auto& [topic, route] : routes_of(stage.first))
    if (route.subtopology == stage.second) walk_input(topic, route, stages, applications);
}

bool ProgressTracker::waits_for_reader(const Stage& stage) const {
  std::set<Stage> stages;
  std::set<std::string> applications;
  walk_stage(stage, stages, applications);
  return stages.contains({options_.application, options_.subtopology});
}

std::set<std::string> ProgressTracker::applications() const {
  std::set<Stage> stages;
  std::set<std::string> found;
  for (const std::string& topic : input_topics_) walk_input(topic, own_route(topic), stages, found);
  return found;
}

void ProgressTracker::set_offsets(const std::string& application, const Result<kafka::CommittedOffsets>& offsets) {
  Upstream& upstream = upstreams_[application];
  upstream.reports.clear();
  std::vector<std::pair<std::string, Statement>> statements;
  for (const auto& [partition, committed] : offsets.value_or(kafka::CommittedOffsets())) {
    std::optional<Statement> statement = Statement::decode(committed.metadata);
    Report& report = upstream.reports[partition] = {committed.offset};
    if (statement) report = {committed.offset, statement->task, statement->waiting, !statement->cursors.empty()};
    if (statement && report.task.is_unfinished) report = {statement->finished, report.task, {}, report.has_cursors};
    if (statement) statements.emplace_back(partition.topic, std::move(*statement));
  }
  upstream.routes = current_routes(statements);
  upstream.problem = offsets ? "" : "cannot be observed: " + offsets.error().text;
  if (offsets && upstream.routes.empty() && application != options_.application)
    upstream.problem =
        "has not reported its progress: it has not started, has lost its offsets or an input, or "
        "reads topics that this client may not describe";
}

void ProgressTracker::add_feeds(TopicNode& node, const std::string& application, NodeIndex& index) {
  std::string problem = upstreams_[application].problem;
  bool is_writer = false;
  for (const auto& [topic, route] : routes_of(application)) {
    if (!route.feeds(node.topic)) continue;
    is_writer = true;
    if (!waits_for_reader({application, route.subtopology}))
      node.feeds.push_back({application, topic, add_node(topic, route, index)});
  }
  if (problem.empty() && !is_writer)
    problem = fmt::format("is declared as a writer of '{}', but does not write to it", node.topic);
  if (problem.empty()) return;
  node.is_known = false;
  node.obstacle = Obstacle{application, fmt::format("application '{}' {}", application, problem)};
}

std::optional<std::size_t> ProgressTracker::add_node(const std::string& topic, const Route& route, NodeIndex& index) {
  const std::optional<std::set<std::string>> writers = writers_of(topic, route);
  const auto [entry, is_new] = index.try_emplace({topic, writers});
  if (!is_new) return entry->second;
  TopicNode node{.topic = topic, .is_internal = route.is_internal, .is_known = writers.has_value()};
  if (!writers)
    node.obstacle = Obstacle{"", fmt::format("the writers of '{0}' are unknown: set highwater.writers.{0} to the ids "
                                             "of the applications that write to this topic",
                                             topic)};
  for (const std::string& writer : writers.value_or(std::set<std::string>())) add_feeds(node, writer, index);
  nodes_.push_back(std::move(node));
  return entry->second = nodes_.size() - 1;
}

kafka::Partitions ProgressTracker::partitions() {
  nodes_.clear();
  NodeIndex index;
  for (const std::string& topic : input_topics_)
    input_nodes_[topic] = add_node(topic, own_route(topic), index).value_or(0);
  kafka::Partitions all = options_.inputs;
  for (const TopicNode& node : nodes_)
    for (const Feed& feed : node.feeds)
      for (std::int32_t i = routes_of(feed.application).at(feed.topic).partitions; i-- > 0;)
        all.insert({feed.topic, i});
  return all;
}

void ProgressTracker::Targets::add(const Target& target) {
  // An end decreases after a truncation.
  while (!ahead.empty() && ahead.back().end >= target.end) ahead.pop_back();
  if (ahead.empty() || ahead.back().epoch < target.epoch || ahead.back().time < target.time) ahead.push_back(target);
  thin_out(ahead);
}

void ProgressTracker::Targets::advance(std::int64_t offset) {
  for (; !ahead.empty() && ahead.front().end <= offset; ahead.pop_front())
    if (ahead.front().epoch >= reached.epoch) reached = ahead.front();
}

std::int64_t ProgressTracker::HeldTimes::update(const Frontier& input, std::int64_t offset) {
  constexpr std::size_t max_entries = 64;
  while (input.end >= 0 && !listed.empty() && listed.back().end >= input.end) listed.pop_back();
  if (listed.size() == max_entries) {
    const std::int64_t last = listed.back().time;
    listed.pop_back();
    listed.back().time = std::min(listed.back().time, last);
  }
  if (input.end >= 0) listed.push_back({.end = input.end, .time = input.held});
  while (listed.size() > 1 && listed[1].end <= offset) listed.pop_front();
  std::int64_t lowest = input.held;
  for (const Target& entry : listed) lowest = std::min(lowest, entry.time);
  return lowest;
}

// A task that waits for its own writers may hold later records for a commit interval. Its readers need not wait for
// that, or each task of a chain would add the interval of the first.
void ProgressTracker::follow_offsets(Follower& follower, const Report& report, const Frontier& input, TopicNode& node) {
  if (input.end >= 0) {
    follower.processed.add({input.end, input.complete});
    follower.read.add({input.end, input.read, input.waiting});
  }
  follower.processed.advance(report.offset);
  const std::int64_t read_end = std::max(report.offset, report.waiting.end);
  follower.read.advance(read_end);
  const std::int64_t done = follower.processed.reached.epoch;
  Frontier& own = node.frontier;
  own.complete = std::min(own.complete, done);
  Target read = follower.read.reached;
  if (read.epoch <= done || read.end > read_end || report.task.retimes) read = {0, done};
  if (read.end > report.offset) read.time = std::min(read.time, report.waiting.time);
  own.read = std::min(own.read, read.epoch);
  own.waiting = std::min(own.waiting, earlier_by(read.time, node.is_internal ? 0 : report.task.disorder));
}

void ProgressTracker::follow_task_time(TopicNode& node, std::size_t index, const TaskTime& task,
                                       const TopicNode* input) {
  const std::int64_t disorder = node.is_internal ? 0 : task.disorder;
  Frontier& own = node.frontier;
  own.newest = std::max(own.newest, earlier_by(task.newest, disorder));
  own.highest = std::max(own.highest, task.newest);
  own.passed = std::max(own.passed, own.newest);
  std::int64_t passed = task.retimes ? task.newest : std::max({task.newest, task.time, task.dropped});
  if (input != nullptr && !task.retimes) {
    own.passed = std::max(own.passed, earlier_by(input->frontier.passed, disorder));
    if (index < input->passed_by_task.size()) passed = std::max(passed, input->passed_by_task[index]);
  }
  if (index == node.passed_by_task.size()) node.passed_by_task.push_back(-1);
  node.passed_by_task[index] = std::max(node.passed_by_task[index], earlier_by(passed, disorder));
  node.is_repartitioned = node.is_repartitioned || task.mixes;
}

void ProgressTracker::follow_tasks(TopicNode& node, const Feed& feed, const TopicNode& input) {
  Upstream& upstream = upstreams_[feed.application];
  const Route& route = routes_of(feed.application).at(feed.topic);
  Frontier& own = node.frontier;
  for (std::int32_t index = 0; index < route.partitions; ++index) {
    const kafka::Partition partition{feed.topic, index};
    Report report = upstream.reports[partition];
    const std::int64_t offset = report.offset;
    const TaskTime& task = report.task;
    const Result<std::int64_t>& end = ends_.at(partition);
    // In a queue, the first record is not the earliest.
    if (input.frontier.is_mixed && !(route.is_internal ? route.keeps_order : report.has_cursors)) report.waiting = {};
    Frontier listed = input.frontier;
    listed.end = end.value_or(-1);
    follow_offsets(upstream.followers[partition], report, listed, node);

    const bool has_read_all = end && offset >= *end;
    std::int64_t time = task.time;
    // A task that takes records as they come is no further than the slowest writer that might send it one.
    if (input.frontier.may_mix && !route.keeps_order)
      time = input.frontier.is_mixed ? -1 : std::min(time, input.frontier.time);
    if (end && report.waiting.end >= *end) time = std::max(time, std::min(report.waiting.time, input.frontier.time));
    if (has_read_all) time = input.frontier.time;
    if (task.retimes && time != max_time) time = -1;
    own.time = std::min(own.time, earlier_by(time, node.is_internal ? 0 : task.disorder));
    follow_task_time(node, static_cast<std::size_t>(index), task, has_read_all ? &input : nullptr);
    own.is_mixed = own.is_mixed || (task.mixes && !node.is_internal);
    own.has_stream_writer = own.has_stream_writer || task.writes_stream;
    own.has_regressed = own.has_regressed || task.regresses;
    own.has_outliers = own.has_outliers || task.has_outliers || input.frontier.has_outliers;
    const bool may_be_in_transaction = feed.application == options_.application && input.feeds.empty();
    if (!has_read_all && !node.obstacle)
      node.obstacle = {
          feed.application,
          end ? fmt::format("application '{}' has committed {}-{} up to offset {} of {}{}", feed.application,
                            feed.topic, index, std::max<std::int64_t>(offset, 0), *end,
                            may_be_in_transaction ? "; a transaction may be open there" : "")
              : fmt::format("the progress of application '{}' cannot be read: {}", feed.application, end.error().text),
          offset};
    const std::int64_t released = std::max(upstream.followers[partition].held.update(listed, offset), time);
    if (released < std::min(own.held, input.frontier.held)) {
      own.held = released;
      node.holder = node.obstacle;
    }
    if (input.frontier.held < own.held) node.holder = input.holder;
    own.held = std::min(own.held, input.frontier.held);
    if (task.held >= own.held) continue;
    own.held = task.held;
    node.holder = {feed.application,
                   fmt::format("task {}_{} of application '{}' has a window open until event time {}. It closes on "
                               "later input, or after highwater.window.idle.close.ms",
                               route.subtopology, index, feed.application, task.held + 1),
                   task.held};
  }
}

void ProgressTracker::evaluate(TopicNode& node, std::int64_t epoch) {
  const TopicNode foreign{.frontier = {.epoch = epoch, .complete = epoch, .read = epoch}};
  Frontier& own = node.frontier = foreign.frontier;
  std::map<Stage, std::int32_t> tasks;
  for (const Feed& feed : node.feeds) {
    const TopicNode& input = feed.input ? nodes_[*feed.input] : foreign;
    const Route& route = routes_of(feed.application).at(feed.topic);
    if (input.obstacle && (!node.obstacle || (node.is_known && !input.is_known))) node.obstacle = input.obstacle;
    node.is_known = node.is_known && input.is_known;
    follow_tasks(node, feed, input);
    // A single task may write any partition.
    node.is_repartitioned = node.is_repartitioned || (node.is_internal && !route.keeps_partitions) ||
                            input.is_repartitioned || route.partitions == 1;
    std::int32_t& count = tasks[{feed.application, route.subtopology}];
    count = std::max(count, route.partitions);
    own.may_mix = own.may_mix || (input.frontier.may_mix && !route.keeps_order);
    own.is_mixed = own.is_mixed || (input.frontier.is_mixed && !route.keeps_order);
  }
  for (const auto& [stage, count] : tasks) own.writers += count;
  own.is_mixed = own.is_mixed || tasks.size() > 1 || (node.is_internal && own.writers > 1);
  own.may_mix = own.may_mix || own.is_mixed || own.writers > 1;
  if (node.is_known) return;
  own.complete = own.read = 0;
  own.time = -1;
}

void ProgressTracker::set_ends(std::int64_t epoch, const kafka::Results<kafka::Partition, std::int64_t>& ends) {
  ends_ = ends;
  for (TopicNode& node : nodes_) evaluate(node, epoch);
  for (const kafka::Partition& input : options_.inputs)
    if (const Result<std::int64_t>& end = ends_.at(input); !end)
      nodes_[input_nodes_.at(input.topic)].obstacle = Obstacle{"", end.error().text};
}

const ProgressTracker::TopicNode* ProgressTracker::node_of(const std::string& input) const {
  const auto found = input_nodes_.find(input);
  return found == input_nodes_.end() ? nullptr : &nodes_[found->second];
}

std::optional<Frontier> ProgressTracker::frontier(const kafka::Partition& input) const {
  const TopicNode* node = node_of(input.topic);
  const auto end = ends_.find(input);
  if (node == nullptr || !node->is_known || end == ends_.end() || !end->second) return std::nullopt;
  Frontier found = node->frontier;
  found.end = *end->second;
  // A mere copy of a foreign topic closes no window, like that topic: a table's updates would close a stream's.
  const auto is_copy = [this](const auto& self, const TopicNode& topic) -> bool {
    return std::ranges::all_of(topic.feeds, [&](const Feed& feed) {
      return topic.is_internal && feed.input && self(self, nodes_[*feed.input]);
    });
  };
  if (!node->is_repartitioned && is_copy(is_copy, *node)) found.newest = -1;
  // Producers fill partitions unevenly, so the time of another one would make this one's records late.
  if (!node->is_repartitioned && input.index < std::ssize(node->passed_by_task))
    found.newest = std::min(found.newest, node->passed_by_task[static_cast<std::size_t>(input.index)]);
  return found;
}

std::optional<Obstacle> ProgressTracker::obstacle(const std::string& topic) const {
  const TopicNode* node = node_of(topic);
  return node == nullptr ? std::nullopt : node->obstacle;
}

std::optional<Obstacle> ProgressTracker::holder(const std::string& topic) const {
  const TopicNode* node = node_of(topic);
  return node == nullptr ? std::nullopt : node->holder;
}

}  // namespace highwater::streams
