// The operators and stores of one subtopology for one partition. A task does no network I/O and reads no clock: the
// runtime or the local executor feeds it and implements TaskHost. After error() is set, it must be discarded.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "streams/operators/plan.h"
#include "streams/operators/serializer.h"
#include "streams/operators/watermark.h"

namespace highwater::streams {

class TaskHost {
 public:
  // `record.topic` is unset. `partition_key` is the key without its window. An error concerns only this record.
  virtual Result<void> send(std::size_t topic, kafka::Record& record, NullableBytes partition_key) = 0;
  virtual Result<bool> read_global(std::size_t store, std::string_view key, std::string& value) = 0;
  virtual std::int64_t wall_clock() = 0;
  // Whether a topic that the task writes would refuse this timestamp.
  virtual bool is_too_far_ahead(std::int64_t) { return false; }
  // See Graph::check_partitioning(). The key is without its window.
  virtual void check_partition(std::size_t /*topic*/, std::string_view /*key*/) {}
  // Empty if it is unknown.
  virtual std::string_view topic_id(std::size_t) { return {}; }
  // The full name: an internal topic has the application id as its prefix. Empty without a cluster.
  virtual std::string_view topic_name(std::size_t) { return {}; }
  // Where send() puts a record with this key.
  virtual std::int32_t partition_of(std::size_t /*topic*/, std::string_view /*key*/) { return 0; }

 protected:
  ~TaskHost() = default;
};

// Which parent an event comes from.
enum class Side : std::uint8_t { left, right };

struct TableRow {
  const void* value = nullptr;
  std::int64_t timestamp = -1;
  bool has_expired = false;  // the table no longer knows whether it had the row
};

// The replaced versions of a table's rows.
class TableHistory {
 public:
  // The row with the event's key as it was at `time`, unless it has not changed since.
  virtual std::optional<TableRow> find(const Event& event, std::int64_t time) = 0;

 protected:
  ~TableHistory() = default;
};

class Node : public Output {
 public:
  Node(Task& task, const NodeSpec& spec) : task_(task), spec_(spec) {}
  virtual ~Node() = default;
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  virtual void process(const Event& event, Side) { forward(event); }
  // Of a table: the row with the event's key. `time` counts only as far back as the table has a history.
  TableRow lookup(const Event& event, std::int64_t time = max_time) {
    const std::optional<TableRow> old = history_ != nullptr ? history_->find(event, time) : std::nullopt;
    return old ? *old : find_row(event, time);
  }
  void set_history(TableHistory& history) { history_ = &history; }
  // Of a source: deserializes a record, or returns null to skip it.
  virtual const Event* read(const kafka::Received&) { return nullptr; }
  // Of a source: whether it has a timestamp extractor.
  virtual bool extracts_time() const { return false; }
  // Of such a source: the timestamp that read() would give, or -1. It reports nothing and keeps the last event valid.
  virtual std::int64_t peek_time(const kafka::Received&) { return -1; }
  // Of a source: deserializes records, up to the first that read() would skip or report, and returns their number.
  // The events are valid until the next call of this, peek_time() or release_batch().
  virtual std::size_t read_batch(std::span<const kafka::Received>, std::span<Event>) { return 0; }
  virtual void release_batch() {}
  // Emits the updates that the cache has held back.
  virtual void flush() {}
  // Closes the windows that the stream time `limit` would close, and advances time no further than they need.
  // Afterwards next_closing() is exact, and beyond the limit.
  virtual void close_windows(std::int64_t) {}
  // No lower limit closes anything.
  std::int64_t next_closing() const { return next_closing_; }
  // Of a node that closes windows. `until` is next_closing().
  virtual Held held() const { return {}; }
  // Called once all nodes are connected.
  virtual void start() {}

  void forward(const Event& event) final {
    for (const auto& [child, side] : children_) child->process(event, side);
  }
  void drop(DropCause cause) final;
  void connect(Node& child, Side side) { children_.emplace_back(&child, side); }
  Node* only_child() const { return children_.size() == 1 ? children_.front().first : nullptr; }
  const NodeSpec& spec() const { return spec_; }

 protected:
  virtual TableRow find_row(const Event&, std::int64_t) { return {}; }

  Task& task_;
  const NodeSpec& spec_;
  std::int64_t next_closing_ = 0;

 private:
  TableHistory* history_ = nullptr;
  std::vector<std::pair<Node*, Side>> children_;
};

struct TaskOptions {
  std::int32_t subtopology = 0;
  std::int32_t partition = 0;
  Storage* storage = nullptr;
  bool combines_updates = false;  // as far as NodeSpec::combining allows
  ErrorHandler on_error;
  bool mimics_test_driver = false;  // outer joins look for unmatched records only when Kafka's TopologyTestDriver does
  bool skips_versions = false;      // combines updates until flush() even if a join could ask for them
  bool is_exactly_once = false;
};

struct TaskCounters {
  std::uint64_t consumed = 0;
  std::uint64_t produced = 0;
  std::uint64_t dropped = 0;
  std::uint64_t late = 0;
  std::uint64_t out_of_order = 0;
  std::uint64_t missed_lookups = 0;
  std::uint64_t outliers = 0;
  std::uint64_t errors = 0;
  Drops drops;  // their total is `dropped`

  void operator+=(const TaskCounters& other) {
    consumed += other.consumed;
    produced += other.produced;
    dropped += other.dropped;
    late += other.late;
    out_of_order += other.out_of_order;
    missed_lookups += other.missed_lookups;
    outliers += other.outliers;
    errors += other.errors;
    drops += other.drops;
  }
};

// Keeps one entry for each cause.
void add_held(std::vector<Held>& all, const Held& added);

// A punctuation by Task::clock() that has no interval: an operator says when it is due.
struct Alarm {
  std::function<std::int64_t()> due;  // max_time for never. It may be too early, and reads no store
  std::function<void(std::int64_t now)> ring;
};

class Task {
 public:
  // Opens the stores, which may then be restored.
  Task(const Plan& plan, TaskOptions options, TaskHost& host);
  ~Task();

  // Creates the operators, unless they exist.
  void start();
  // Destroys them: what they remember is outdated once another owner has changed the stores.
  void stop();
  // Deserializes the next record of an input and returns its timestamp (-1 if it is skipped). The record must stay
  // valid until process().
  std::int64_t prepare(std::size_t input, const kafka::Received& record);
  // `order_time` is the one that the record's writer has told, if any (see Lateness).
  void process(std::size_t input, std::int64_t order_time = -1);
  // Prepares and processes records until an error or `is_over`, and returns the number of those that succeeded.
  // Where the graph has a Selector, it works in batches. It stops before a record that jumps(), and at deferred work.
  std::size_t process_all(std::size_t input, std::span<const kafka::Received> records,
                          const std::function<bool()>& is_over);
  // See Node::extracts_time() and Node::peek_time().
  bool extracts_time(std::size_t input) const;
  std::int64_t peek_time(std::size_t input, const kafka::Received& record);
  // Returns whether anything was due.
  bool punctuate(Clock clock, std::int64_t now);
  std::optional<std::int64_t> next_punctuation(Clock clock) const;
  void flush();
  // See TaskContext::defer(). The highest priority goes first, and identifies the node.
  void defer(std::int64_t priority, std::function<bool()> resume) {
    deferred_.try_emplace(priority, std::move(resume));
  }
  std::size_t deferring_nodes() const { return deferred_.size(); }
  // If so, its host calls resume_work() instead of giving it records.
  bool has_deferred_work() const { return !deferred_.empty(); }
  void resume_work();
  // Counts a step of work, such as one partner in a join. False asks the operator to defer the rest. Only a transaction
  // can expire, and only it stores progress atomically. Windows would close before the deferred rows reach them.
  bool may_continue() { return ++steps_ <= max_steps || !options_.is_exactly_once || subtopology_.closes_windows; }
  // Closes the windows that the stream time `limit` would close, in time order. After this and flush(), no result with
  // a lower order time is held back. Returns a later limit at which to call it again, if results are still held back.
  std::optional<std::int64_t> close_windows(std::int64_t limit);
  // No lower limit closes anything.
  std::int64_t next_closing() const;
  // Adds what its operators hold back.
  void list_held(std::vector<Held>& all) const;
  // Lets event time advance without a record.
  void advance_to(std::int64_t time);
  // The highest time of such a call.
  std::int64_t advanced_time() const { return advanced_time_; }
  const Watermark& watermark() const { return watermark_; }
  // The watermark's time, or max_time if the graph does not ignore outliers.
  std::int64_t time_limit() const { return plan_.graph.ignores_outliers ? watermark_.time() : max_time; }
  // Whether a record of this input could be an outlier, which only the records after it show. That matters also without
  // windows, because the readers of the results follow this task's time.
  bool jumps(std::size_t input, std::int64_t time) const {
    return plan_.graph.ignores_outliers && time > watermark_.time() + min_jump_ms && is_external(input);
  }
  // For one that is. Returns its order time.
  std::int64_t pass_outlier();
  bool has_passed_outlier() const { return has_passed_outlier_; }
  // Whether close_windows() may have emitted something since the last call.
  bool take_closed() { return std::exchange(has_closed_, false); }
  // Has the node flushed before the order time changes, or in flush_versions(), which returns whether there was one.
  bool flush_versions();
  void flush_before_next_time(Node& node) { unflushed_.push_back(&node); }
  // See Graph::allow_skipping().
  bool skips_versions_of(const NodeSpec& node) const {
    return node.allows_skipping && options_.combines_updates && options_.skips_versions;
  }
  // See follow_cuts(). Until end_cut(), what the task has processed may be a part of a cut.
  bool follows_cuts() const { return plan_.graph.cuts.gates_input(); }
  void begin_cut(std::int64_t time) {
    is_within_cut_ = true;
    cut_time_ = std::max(cut_time_, time);
  }
  void end_cut() { is_within_cut_ = false; }
  bool is_within_cut() const { return is_within_cut_; }
  bool holds_results() const { return plan_.graph.cuts.holds_results; }
  // The time that results depend on.
  std::int64_t clock() { return follows_cuts() ? cut_time_ : host_.wall_clock(); }
  // The cached object of a table's store.
  TableRow find_row(Store& store, NullableBytes key, Slot slot);
  // Copies a value of a key-value store.
  Result<bool> read(std::size_t store, std::string_view key, std::string& value);

  const Plan& plan() const { return plan_; }
  const Subtopology& subtopology() const { return subtopology_; }
  const TaskOptions& options() const { return options_; }
  TaskHost& host() { return host_; }
  Store& store(std::size_t index) { return *stores_[index]; }
  Node& node(NodeId id) { return *nodes_[std::to_underlying(id)]; }
  std::optional<Error>& error() { return error_; }
  // Whether an input record caused the error before it could change a store, so that those before it can be committed.
  bool has_failed_cleanly() const { return has_failed_cleanly_; }
  // The order time of the last input record that has a place in the order of event time, or of a window closed since.
  std::int64_t record_time() const { return record_time_; }
  // Records after this time have none: prepare() returns -1 for them, so they do not hold back those that follow.
  void set_latest_ordered_time(std::int64_t time) { latest_ordered_time_ = time; }
  TaskCounters& counters() { return counters_; }
  void drop(DropCause cause);
  // For a record that changes a row which already has the timestamp `stored`.
  void check_order(const Event& event, std::int64_t stored) {
    if (event.timestamp < stored) ++counters_.out_of_order;
  }
  void fail(std::string text);
  // Asks the error handler whether to continue.
  void report(RecordError::Stage stage, std::size_t topic, const kafka::Received* record, Error error);
  void schedule(Milliseconds interval, Clock clock, std::function<void(std::int64_t)> function);
  void add_alarm(Alarm alarm) { alarms_.push_back(std::move(alarm)); }
  void request_commit() { wants_commit_ = true; }
  bool take_commit_request() { return std::exchange(wants_commit_, false); }

 private:
  static constexpr std::uint64_t max_steps = 2'048;

  struct PreparedSource {
    Node* node;
    const Event* event = nullptr;
    Node* filter = nullptr;  // the one that `selector` stands for
    Selector selector = {};
  };
  struct Punctuation {
    Clock clock;
    std::int64_t interval;
    std::int64_t due;
    std::function<void(std::int64_t)> function;
  };

  bool is_external(std::size_t input) const { return !plan_.graph.topics[subtopology_.inputs[input]].is_internal; }
  std::int64_t due_time(const Alarm& alarm) const;
  bool ring_alarms(std::int64_t now);
  std::int64_t advance_watermark(std::int64_t time);
  void set_record_time(std::int64_t time);
  bool advance_time(const Event& event, std::int64_t order_time);
  void finish_record();
  std::size_t process_batch(PreparedSource& source, std::span<const kafka::Received> records,
                            const std::function<bool()>& is_over);

  const Plan& plan_;
  const Subtopology& subtopology_;
  TaskOptions options_;
  TaskHost& host_;
  std::optional<Error> error_;
  std::vector<std::unique_ptr<Store>> stores_;  // both indexed as in the graph, and null for other subtopologies
  std::vector<std::unique_ptr<Node>> nodes_;
  std::vector<Node*> closing_nodes_;  // parents first
  std::vector<Node*> unflushed_;
  std::vector<std::vector<PreparedSource>> sources_;  // by input
  std::list<Punctuation> punctuations_;               // a punctuator may schedule another
  std::vector<Alarm> alarms_;                         // children first
  std::int64_t alarms_rest_until_ = 0;
  std::map<std::int64_t, std::function<bool()>> deferred_;
  std::uint64_t steps_ = 0;  // since the last record or resume_work()
  std::int64_t stream_time_ = -1;
  std::int64_t record_time_ = -1;
  std::int64_t latest_ordered_time_ = max_time;
  std::int64_t advanced_time_ = -1;
  std::int64_t cut_time_ = 0;
  Watermark watermark_;
  TaskCounters counters_;
  std::size_t current_input_ = 0;
  const kafka::Received* current_record_ = nullptr;  // while its event is forwarded
  bool wants_commit_ = false;
  bool is_within_cut_ = false;
  bool has_closed_ = false;
  bool has_passed_outlier_ = false;
  bool has_failed_cleanly_ = false;
};

inline Event with_value(Event event, const void* value, const void* old_value = nullptr) {
  event.value = value;
  event.old_value = old_value;
  return event;
}

}  // namespace highwater::streams
