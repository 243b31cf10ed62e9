// Finds out how complete the inputs of a subtopology are, from the committed offsets and statements of all tasks before
// it and from the high watermarks of their inputs (docs/dev/decisions/0014-stated-progress.md). Pure.
//
// The reader numbers the moments at which it looks: the epochs. A topic without declared writers is complete for an
// epoch up to the end that is listed in it. A task is done with the epoch once it has committed such an end, and a
// topic with writers is complete up to the end that is listed after all of them are done.
#pragma once

#include <highwater/streams/application.h>

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "streams/operators/watermark.h"
#include "streams/runtime/statement.h"

namespace highwater::streams {

// What one observation shows about the records of a partition from `end` on.
struct Frontier {
  std::int64_t end = 0;
  std::int64_t epoch = 0;           // of the observation
  std::int64_t complete = 0;        // none stems from what the sources held in this epoch; at most `epoch`
  std::int64_t time = max_time;     // none that stems from what they hold now is earlier
  std::int64_t held = max_time;     // nor is any that waits for a window to close
  std::int64_t read = 0;            // the writers have read what stems from this epoch, which is at least `complete`,
  std::int64_t waiting = max_time;  // and what they have not processed of it is no earlier
  std::int64_t newest = -1;         // the writers' results have reached this time, and so has this partition's source
  std::int64_t passed = -1;         // the writers have reached this time in any partition, also with dropped records
  std::int64_t highest = -1;        // their results have reached it, without the allowance for their disorder
  std::int32_t writers = 0;         // tasks
  bool may_mix = false;             // the records before `end` may be from several tasks
  bool is_mixed = false;            // and they are; implies may_mix
  bool has_stream_writer = false;   // its records are not the updates of a table
  bool has_regressed = false;       // a writer's timestamps have gone back
  bool has_outliers = false;        // a task on the way has passed one

  // Whether the writers have written a record, which was seen in that epoch, without advancing to its time. Their
  // verdict counts, because sorting or a filter may have removed the records that they compared it with.
  bool shows_outlier(std::int64_t seen_in, std::int64_t timestamp) const {
    return has_outliers && seen_in <= complete && timestamp - min_jump_ms > highest;
  }
};

// The first cause on the way from the sources.
struct Obstacle {
  std::string application = {};  // empty if it is none
  std::string text = {};
  std::int64_t offset = -1;  // changes when the cause makes progress
};

// Limits a history. The first and the last entry stay, so that whoever follows it still advances.
template <class T>
void thin_out(std::deque<T>& history) {
  constexpr std::size_t max_entries = 64;
  if (history.size() <= max_entries) return;
  std::deque<T> kept;
  for (std::size_t i = 0; i < history.size(); i += 2) kept.push_back(history[i]);
  history = std::move(kept);
}

class ProgressTracker {
 public:
  struct Options {
    kafka::Partitions inputs = {};
    Writers writers = {};  // for other topics, the statements of their readers name them
    // Of a reader that is part of an application. Writers that wait for it count as foreign.
    std::string application = {};
    std::int32_t subtopology = 0;
    Routes routes = {};
  };

  explicit ProgressTracker(Options options);

  // An observation calls these four in this order. New offsets may reveal further applications.
  std::set<std::string> applications() const;
  void set_offsets(const std::string& application, const Result<kafka::CommittedOffsets>& offsets);
  kafka::Partitions partitions();
  // Epochs start at 1 and do not decrease.
  void set_ends(std::int64_t epoch, const kafka::Results<kafka::Partition, std::int64_t>& ends);

  // As of the last observation. Nothing while a writer has stated nothing.
  std::optional<Frontier> frontier(const kafka::Partition& input) const;
  // Why an input is not complete.
  std::optional<Obstacle> obstacle(const std::string& topic) const;
  // Who holds its Frontier::held.
  std::optional<Obstacle> holder(const std::string& topic) const;

 private:
  struct Report {
    std::int64_t offset = -1;
    TaskTime task = {};
    Waiting waiting = {};
    bool has_cursors = false;
  };
  // Beyond `end`, no record of the epoch is earlier than `time`.
  struct Target {
    std::int64_t end = 0;
    std::int64_t epoch = 0;
    std::int64_t time = max_time;
  };
  struct Targets {
    std::deque<Target> ahead;  // ends and epochs increase
    Target reached;

    void add(const Target& target);
    void advance(std::int64_t offset);
  };
  // What a window has released is on its way until the task has processed it, so an earlier Frontier::held still
  // counts.
  struct HeldTimes {
    std::deque<Target> listed;  // since the last one whose end is committed

    // Returns the lowest order time of what was held back and may be unprocessed.
    std::int64_t update(const Frontier& input, std::int64_t offset);
  };
  // One input partition of an upstream task.
  struct Follower {
    Targets processed;
    Targets read;
    HeldTimes held;
  };
  struct Upstream {
    Routes routes;  // all of them, or none
    std::map<kafka::Partition, Report> reports;
    std::map<kafka::Partition, Follower> followers;
    std::string problem;  // why it has no routes
  };
  // A route that feeds a topic.
  struct Feed {
    std::string application;
    std::string topic;
    std::optional<std::size_t> input;  // in nodes_; nothing if it closes a cycle
  };
  struct TopicNode {
    std::string topic = {};
    bool is_internal = false;
    std::vector<Feed> feeds = {};
    bool is_known = true;
    Frontier frontier = {};  // without an end
    // Unless it is set, each partition has the records of the source partitions with its index, and no others.
    bool is_repartitioned = false;
    std::vector<std::int64_t> passed_by_task = {};  // as Frontier::passed
    std::optional<Obstacle> obstacle = {};
    std::optional<Obstacle> holder = {};
  };
  using Stage = std::pair<std::string, std::int32_t>;  // an application's subtopology
  using NodeIndex = std::map<std::pair<std::string, std::optional<std::set<std::string>>>, std::optional<std::size_t>>;

  std::optional<std::set<std::string>> writers_of(const std::string& topic, const Route& route) const;
  Route own_route(const std::string& topic) const;
  const Routes& routes_of(const std::string& application) const;
  void walk_input(const std::string& topic, const Route& route, std::set<Stage>& stages,
                  std::set<std::string>& applications) const;
  void walk_stage(const Stage& stage, std::set<Stage>& stages, std::set<std::string>& applications) const;
  bool waits_for_reader(const Stage& stage) const;
  std::optional<std::size_t> add_node(const std::string& topic, const Route& route, NodeIndex& index);
  void add_feeds(TopicNode& node, const std::string& application, NodeIndex& index);
  void evaluate(TopicNode& node, std::int64_t epoch);
  static void follow_offsets(Follower& follower, const Report& report, const Frontier& input, TopicNode& node);
  // `input` is null unless the task has read all of it.
  static void follow_task_time(TopicNode& node, std::size_t index, const TaskTime& task, const TopicNode* input);
  void follow_tasks(TopicNode& node, const Feed& feed, const TopicNode& input);
  const TopicNode* node_of(const std::string& input) const;

  Options options_;
  std::set<std::string> input_topics_;
  std::map<std::string, Upstream> upstreams_;
  std::vector<TopicNode> nodes_;  // each after those that feed it
  std::map<std::string, std::size_t> input_nodes_;
  kafka::Results<kafka::Partition, std::int64_t> ends_;
};

}  // namespace highwater::streams
