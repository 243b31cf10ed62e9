// Bounds the history in a capture source's topics: it creates them with compaction, knows which are compacted, and
// removes the records before an old truncate event. No reader depends on that removal, so its failures are only logged.
// See docs/dev/decisions/0047, and docs/dev/formats/connect.md for what it stores. The calls may block.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "connect/runtime/config/copy_topics.h"
#include "connect/runtime/tasks/task_runner.h"

namespace highwater::connect {

class TopicHistories {
 public:
  // Both outlive it.
  TopicHistories(TaskRunner& runner, const TaskEnvironment& environment) : runner_(runner), environment_(environment) {}

  // With each task. A connector of an earlier release has offsets and no entry, and goes on keeping all events.
  enum class IsNew : bool { no, yes };
  TaskResult<> start(IsNew is_new);

  // False if the topic is not known to be missing, or cannot have a bounded history.
  bool create(kafka::NewTopic topic, RowKey key, const kafka::Config& client);

  enum class Age : bool { recent, current };
  // Without the right to see the topic's settings, it tells how the connector has created the topic.
  TaskResult<bool> is_compacted(const std::string& topic, Age age);
  // See CaptureTask::follow_compaction().
  std::optional<Milliseconds> compaction_lag(const std::string& topic);

  // After the event was given to the producer, and when Kafka has committed all that was.
  void on_truncate(const Record& event, std::int64_t now_ms);
  void on_committed();
  // Does nothing if the last call was recent.
  void remove_truncated();

 private:
  struct Policy {
    bool is_compacted = false;
    bool removes_truncated = false;
    std::int64_t history_ms = 0;
    std::int64_t read_ms = 0;  // monotonic
  };
  struct Truncate {
    std::int64_t time_ms = 0;
    std::string ends;  // as in partition_ends_header
  };
  using Truncates = std::vector<Truncate>;  // the oldest first

  static Policy policy_from(kafka::Settings settings);
  static void add(Truncates& truncates, Truncate truncate);
  TaskResult<kafka::Admin*> admin();
  TaskResult<Policy> policy_of(const std::string& topic, Age age);
  TaskResult<> remove_truncated(const std::string& topic, Truncates& truncates);
  void store_changes();
  std::string owner() const { return "highwater.history:" + runner_.connector_name(); }

  TaskRunner& runner_;
  const TaskEnvironment& environment_;
  std::optional<kafka::Admin> admin_;  // with the producer's settings
  bool bounds_new_topics_ = false;
  // These are by topic.
  std::map<std::string, Policy> policies_;
  std::map<std::string, Truncates> uncommitted_;
  std::map<std::string, Truncates> truncates_;
  std::set<std::string> unstored_;
  std::set<std::string> created_compacted_;  // whose settings the producer's user could not see
  std::set<std::string> warned_;
  std::int64_t removal_due_ms_ = 0;
};

}  // namespace highwater::connect
