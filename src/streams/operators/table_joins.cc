// Joins that look up a row of a table.
#include <algorithm>

#include "streams/operators/lookup_check.h"
#include "streams/operators/table_history.h"
#include "streams/operators/task.h"

namespace highwater::streams {
namespace {

class StreamTableJoinNode final : public Node {
 public:
  StreamTableJoinNode(Task& task, const NodeSpec& spec, JoinKind kind, Joiner joiner)
      : Node(task, spec),
        kind_(kind),
        joiner_(std::move(joiner)),
        table_(task.node(spec.lookups.front())),
        check_(task, spec, *this) {}

  void process(const Event& event, Side side) override {
    if (side == Side::right) {
      if (check_.is_late_update(event)) ++task_.counters().late;
      return;
    }
    if (event.value == nullptr) return drop(DropCause::null_value);
    if (event.key == nullptr && kind_ == JoinKind::inner) return drop(DropCause::null_key);
    const TableRow row = table_.lookup(event, event.timestamp);
    if (row.has_expired) return drop(DropCause::expired);
    if (check_.is_late_lookup(event, row)) ++task_.counters().late;
    if (row.value == nullptr) ++task_.counters().missed_lookups;
    if (row.value != nullptr || kind_ == JoinKind::left)
      forward(with_value(event, joiner_(event, event.value, row.value)));
  }

 private:
  JoinKind kind_;
  Joiner joiner_;
  Node& table_;
  LookupCheck check_;
};

class GlobalJoinNode final : public Node {
 public:
  GlobalJoinNode(Task& task, const NodeSpec& spec, std::size_t store, JoinKind kind, Mapper key, Joiner joiner)
      : Node(task, spec),
        store_(store),
        kind_(kind),
        key_(std::move(key)),
        joiner_(std::move(joiner)),
        keys_(*task.plan().graph.stores[store].format.key, task.error()),
        values_(*task.plan().graph.stores[store].format.value, task.error()) {}

  void process(const Event& event, Side) override {
    if (event.value == nullptr) return drop(DropCause::null_value);
    const NullableBytes key = keys_.encode(key_(event));
    if (!key && kind_ == JoinKind::inner) return drop(DropCause::null_key);
    const Result<bool> found = key ? task_.host().read_global(store_, *key, buffer_) : false;
    if (!found) return task_.fail(found.error().text);
    const void* row = *found ? values_.decode(buffer_) : nullptr;
    if (row == nullptr) ++task_.counters().missed_lookups;
    if (row != nullptr || kind_ == JoinKind::left) forward(with_value(event, joiner_(event, event.value, row)));
  }

 private:
  std::size_t store_;
  JoinKind kind_;
  Mapper key_;
  Joiner joiner_;
  Serializer keys_;
  Serializer values_;
  std::string buffer_;
};

class TableJoinNode final : public Node {
 public:
  TableJoinNode(Task& task, const NodeSpec& spec, JoinKind kind, const Joiner& joiner)
      : Node(task, spec),
        kind_(kind),
        left_(task.node(spec.parents.front())),
        right_(task.node(spec.parents.back())),
        join_new_(joiner),
        join_old_(joiner),
        join_found_(joiner) {}

  void process(const Event& event, Side side) override {
    const bool is_left = side == Side::left;
    const TableRow other = (is_left ? right_ : left_).lookup(event);
    if (other.has_expired) return drop(DropCause::expired);
    const bool needs_other = kind_ == JoinKind::inner || (kind_ == JoinKind::left && !is_left);
    if (other.value == nullptr && (needs_other || (event.value == nullptr && event.old_value == nullptr))) return;
    task_.check_order(event, other.timestamp);
    Event result = event;
    result.timestamp = std::max(event.timestamp, other.timestamp);
    const auto join_with = [&](const Joiner& joiner, const void* own) {
      return is_left ? join(joiner, result, own, other.value) : join(joiner, result, other.value, own);
    };
    forward(with_value(result, join_with(join_new_, event.value),
                       spec_.sends_old_values ? join_with(join_old_, event.old_value) : nullptr));
  }

 private:
  TableRow find_row(const Event& event, std::int64_t time) override {
    const TableRow left = left_.lookup(event, time);
    const TableRow right = right_.lookup(event, time);
    if (left.has_expired || right.has_expired) return {.has_expired = true};
    const Event row{.key = event.key, .window = event.window, .timestamp = std::max(left.timestamp, right.timestamp)};
    const void* value = join(join_found_, row, left.value, right.value);
    return value == nullptr ? TableRow{} : TableRow{value, row.timestamp};
  }
  const void* join(const Joiner& joiner, const Event& event, const void* left, const void* right) const {
    const bool has_result =
        left == nullptr ? kind_ == JoinKind::outer && right != nullptr : kind_ != JoinKind::inner || right != nullptr;
    return has_result ? joiner(event, left, right) : nullptr;
  }

  JoinKind kind_;
  Node& left_;
  Node& right_;
  // Each copy holds its latest result.
  Joiner join_new_;
  Joiner join_old_;
  Joiner join_found_;
};

}  // namespace

NodeId Graph::join_stream_table(NodeId stream, NodeId table, JoinKind kind, Joiner joiner) {
  if (kind == JoinKind::outer) body_->refuse("A stream-table join cannot be an outer join");
  body_->materialize(table);
  body_->keep_windows(table, body_->lateness(stream).window_lifetime);
  keep_history(*body_, table, disorder(stream));
  return body_->add({.kind = "join",
                     .parents = {stream},
                     .create = node_factory<StreamTableJoinNode>(kind, std::move(joiner)),
                     .lookups = {table},
                     .is_copartitioned = true,
                     .needs_time_order = true,
                     .counts_updates = true});
}

NodeId Graph::join_global(NodeId stream, NodeId global, JoinKind kind, Mapper key, Joiner joiner) {
  if (kind == JoinKind::outer) body_->refuse("A stream-table join cannot be an outer join");
  if (std::to_underlying(global) >= body_->nodes.size() || (*body_)[global].subtopology != global_subtopology) {
    body_->refuse("join_global() needs a global table of this topology");
    return stream;
  }
  const std::size_t store = (*body_)[global].stores.front();
  return body_->add({"join", {stream}, node_factory<GlobalJoinNode>(store, kind, std::move(key), std::move(joiner))});
}

NodeId Graph::join_tables(NodeId left, NodeId right, JoinKind kind, Joiner joiner) {
  body_->prepare_table_join(left);
  body_->prepare_table_join(right);
  body_->keep_windows(left, body_->lateness(right).window_lifetime);
  body_->keep_windows(right, body_->lateness(left).window_lifetime);
  return body_->add({.kind = "join",
                     .parents = {left, right},
                     .create = node_factory<TableJoinNode>(kind, std::move(joiner)),
                     .table = TableKind::joined,
                     .is_copartitioned = true});
}

}  // namespace highwater::streams
