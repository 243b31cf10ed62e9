// Removes from a table the rows that an origin had before a truncate event. It keeps each row that the topic has again
// after that event, so it may run at any later time, and repeatedly. All I/O goes through the reader and the target.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "connect/api/table_sink.h"
#include "connect/connectors/origins/removal_target.h"

namespace highwater::connect::origins {

struct Truncation {
  std::string table;
  Record event;
  std::vector<std::int64_t> boundary;  // by partition: the origin's earlier rows are below it
  bool is_next = false;                // no record that follows the event was written yet
};

class Sweep {
 public:
  struct Result {
    enum class Kind : std::uint8_t {
      done,
      superseded,  // by a later truncate event in the topic
      refused,     // these two as in RemovalTarget::Outcome
      impossible,
    };
    Kind kind = Kind::done;
    std::string reason;          // also of `done`, if rows were kept that may be the origin's
    bool lacks_origins = false;  // those rows are in a shared table
    std::int64_t presumed = 0;   // removed rows, if the unlisted ones counted as the origin's
  };
  using OpenReader = std::function<TaskResult<TopicReader*>()>;

  // The first two outlive it.
  Sweep(const Truncation& truncation, RemovalTargets& targets, OpenReader reader, int task_count);

  // Does a bounded part of the reading, or the removal. Nothing while it must be called again. After an error, the
  // object must not be used.
  TaskResult<std::optional<Result>> step();

 private:
  enum class Phase : std::uint8_t {
    inspect,
    survey,   // finds the origins of a table that does not know them
    later,    // marks the rows after the truncate event
    history,  // marks all others
  };
  struct Range {
    kafka::Partition partition;
    std::int64_t next = 0, end = 0;
  };
  // What the topics tell about a table's origins.
  struct Survey {
    std::set<std::string> topics;  // that have its rows
    bool has_rows = false;
    bool has_others = false;
    bool has_snapshot = false;
    bool is_complete = true;       // none of them has lost records
    bool has_empty_topic = false;  // which has lost all, so it is unknown where they went
  };
  using Step = TaskResult<std::optional<Result>>;

  std::string topic() const { return std::string(truncation_.event.origin->topic); }
  Step inspect();
  Step begin_survey();
  TaskResult<> sample_topic(const std::string& name);
  void note_origin(const Record& record);
  Step end_survey();
  Step begin_marks();
  // Adds the ranges from read_to_ to the topic's end. Returns false if it has lost some of them.
  TaskResult<bool> add_later_ranges();
  TaskResult<> add_history_ranges();
  TaskResult<> add_whole_topic(const std::string& name);
  TaskResult<> read_slice();
  void note_later_truncate(const Record& record);
  unsigned mark_of(const Record& record) const;
  Step remove();

  const Truncation& truncation_;
  RemovalTargets& targets_;
  std::unique_ptr<RemovalTarget> target_;
  OpenReader reader_;
  Origin origin_;
  RemovalTarget::Facts facts_;
  RemovalTarget::Scope scope_;
  Phase phase_ = Phase::inspect;
  std::optional<Survey> survey_;
  std::deque<std::string> unsampled_;    // topics, during the survey
  std::deque<Range> ranges_;             // that the phase has yet to read
  std::vector<std::int64_t> read_to_;    // by partition: where the later ranges end
  std::set<std::string> later_rereads_;  // the ids of the origin's
  bool is_superseded_ = false;
  int attempts_ = 0;
};

}  // namespace highwater::connect::origins
