// What a Graph records, and its division into subtopologies: the parts that are connected other than through topics.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "streams/operators/task_notes.h"
#include "streams/state/store.h"

namespace highwater::streams {

class CutLog;
class Node;
class Task;

inline constexpr std::int32_t global_subtopology = -1;

// Where the rows of a table come from when a join looks them up.
enum class TableKind : std::uint8_t { none, optional_store, stored, derived, joined };

// Which updates of an aggregate the cache may replace by a later one.
enum class Combining : std::uint8_t { until_flush, same_timestamp, never };

// A result's order time is that of the input record that causes it, or the last one before its window closes.
struct Lateness {
  Milliseconds disorder = {};         // of a timestamp behind the order time
  Milliseconds window_lifetime = {};  // from the slot time of a result's window to its last order time, exclusive
};

struct NodeSpec {
  std::string kind;
  std::vector<NodeId> parents;
  std::function<std::unique_ptr<Node>(Task&, const NodeSpec&)> create;
  std::vector<std::size_t> stores;
  std::vector<NodeId> lookups;  // tables that it reads without receiving their updates
  TableKind table = TableKind::none;
  StoreSpec optional_store;
  std::optional<std::size_t> topic;  // of a source (no parents) or a sink
  bool is_copartitioned = false;     // its parents and lookups need equal partition counts
  bool sends_old_values = false;
  bool needs_time_order = false;  // its results depend on the order of records with different keys or sources
  bool closes_windows = false;    // it holds results back until a window closes
  bool counts_updates = false;    // it takes each update of a table for a record of its own
  bool expires = false;           // its stores do, even those without a retention
  Combining combining = Combining::until_flush;
  bool allows_skipping = false;                        // see Graph::allow_skipping()
  Lateness lateness;                                   // GraphBody::add() raises it to that of the parents
  std::vector<NodeId> partitioned_as;                  // for is_copartitioned: nodes of other subtopologies
  Selector selector;                                   // see Graph::select_in_batches()
  std::map<kafka::Partition, kafka::Position> starts;  // see Graph::start_at()
  GraphScope scope;
  std::string name;
  std::int32_t subtopology = 0;
};

struct TopicSpec {
  std::string name;
  bool is_internal = false;
  std::optional<std::int32_t> partitions;
  bool may_be_ordered = false;
  // Of an ordered topic, whose readers restore the order of event time: the subtopology that writes it.
  std::optional<std::int32_t> ordered_writer;
  std::int64_t disorder = 0;         // of an external topic, as Lateness::disorder
  bool lowers_timestamps = false;    // see Graph::lower_refused_timestamps()
  bool checks_partitioning = false;  // see Graph::check_partitioning(), also for the next
  bool accepts_other_partitioners = false;
  bool keeps_partitions = false;     // see repartition_strays()
  bool requires_order = false;       // see Graph::require_order()
  std::size_t key_suffix_bytes = 0;  // of a source: the window, which partitioners leave out
  std::int64_t uncompacted_ms = 0;   // see declare_compaction()
};

// Called on the processing threads. The record is null if an operator has held the event back.
using DropObserver = std::function<void(DropCause, const kafka::Received* record)>;

// See follow_cuts().
struct CutOptions {
  CutLog* log = nullptr;       // null if the graph does not follow cuts. It outlives the application
  std::int64_t revision = 0;   // see StageShape
  bool holds_results = false;  // an operator keeps all changes from the result store until their cut ends
  // Event time orders the input, and the cuts only mark committed states of the result. Excludes holds_results.
  bool only_marks = false;

  bool gates_input() const { return log != nullptr && !only_marks; }
};

struct GraphBody {
  std::vector<NodeSpec> nodes;  // parents first
  std::vector<StoreDefinition> stores;
  std::vector<TopicSpec> topics;
  std::optional<Error> error;
  GraphScope scope;  // the current one
  bool ignores_outliers = false;
  bool allows_missing_sources = false;
  DropObserver on_drop;              // may be empty
  std::shared_ptr<TaskNotes> notes;  // may be null
  CutOptions cuts;

  NodeSpec& operator[](NodeId id) { return nodes[std::to_underlying(id)]; }
  const NodeSpec& operator[](NodeId id) const { return nodes[std::to_underlying(id)]; }
  NodeId add(NodeSpec node);
  // Generated names count the stores or topics, so that adding a stateless operator does not change them.
  std::size_t add_store(StoreDefinition store, std::string_view kind);
  // For a table that `input` updates.
  StoreDefinition table_store(StoreSpec store, NodeId input);
  std::size_t add_topic(TopicSpec topic);
  // With the scope's prefix, which a name that is derived from another has already.
  std::string scoped(const std::string& name) const {
    return name.starts_with(scope.prefix) ? name : scope.prefix + name;
  }
  // Nothing for a node of another graph, which add() refuses.
  Lateness lateness(NodeId node) const;
  void check(const Format& format);
  // Limits a duration so that sums do not overflow; a negative one is refused.
  Milliseconds checked(Milliseconds duration);
  void refuse(std::string text);

  // Creates the stores that lookups in this table need.
  void materialize(NodeId table);
  // Returns false if that would need a new store.
  bool send_old_values(NodeId table);
  void prepare_table_join(NodeId table);
  // The tables with stores that a lookup in this one reads.
  std::vector<NodeId> stored_tables(NodeId table) const;
  // Makes those with a retention keep each window at least this long.
  void keep_windows(NodeId table, Milliseconds lifetime);
};

// The `create` of a node of type T, which is constructed with copies of the arguments.
template <class T, class... Arguments>
auto node_factory(Arguments... arguments) {
  return [... held = std::move(arguments)](Task& task, const NodeSpec& spec) -> std::unique_ptr<Node> {
    return std::make_unique<T>(task, spec, held...);
  };
}

struct Subtopology {
  std::vector<std::size_t> inputs;  // topics
  std::vector<std::size_t> stores;
  std::vector<std::size_t> stateful_inputs;  // those whose records can change a store
  std::vector<std::size_t> table_inputs;     // those that update a table in which a stream looks rows up
  std::vector<std::size_t> ordered_outputs;
  bool has_stream_sink = false;  // a sink, other than a repartition topic, that no table precedes
  bool needs_time_order = false;
  bool closes_windows = false;
  bool only_sorts = true;  // no other node closes windows
  int closing_depth = 0;   // how many subtopologies that close windows the records pass before they reach its own
};

struct Plan {
  GraphBody graph;
  std::map<std::int32_t, Subtopology> subtopologies;
  // Whether an operator with state or a repartition reads results with a disorder. All windows then close by the time
  // of their task, so that none falls behind the others because it gets no records.
  bool follows_task_time = false;

  static Result<Plan> create(const GraphBody& graph);
  // See Graph::allow_missing_sources().
  bool may_lack_input(const Subtopology& part) const {
    return graph.allows_missing_sources && part.stores.empty() && part.inputs.size() > 1;
  }
  Result<std::size_t> queryable_store(std::string_view name) const;
  // Given the partition counts of the external topics (0 for the others), returns those of all topics.
  Result<std::vector<std::int32_t>> partition_counts(std::vector<std::int32_t> counts) const;
};

// Sets TopicSpec::ordered_writer and Subtopology::ordered_outputs.
void choose_ordered_topics(Plan& plan);

// As Kafka requires of topics.
bool is_valid_name(std::string_view name);

}  // namespace highwater::streams
