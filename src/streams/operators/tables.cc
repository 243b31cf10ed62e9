// Tables from streams, and tables that are computed from another one without a store.
#include "streams/operators/task.h"

namespace highwater::streams {
namespace {

class TableNode final : public Node {
 public:
  TableNode(Task& task, const NodeSpec& spec)
      : Node(task, spec),
        format_(spec.optional_store.format),
        store_(spec.stores.empty() ? nullptr : &task.store(spec.stores.front())),
        keys_(*format_.key, task.error()),
        values_(*format_.value, task.error()),
        skips_versions_(store_ != nullptr && !spec.sends_old_values && task.skips_versions_of(spec)),
        drops_repeats_(store_ != nullptr && spec.allows_skipping && task.holds_results()) {}

  void process(const Event& event, Side) override {
    if (event.key == nullptr) return drop(DropCause::null_key);
    if ((drops_repeats_ && is_stored(event)) || (skips_versions_ && hold_back(event))) return;
    const void* old_value = nullptr;
    if (store_ != nullptr) {
      const NullableBytes key = keys_.encode(event.key);
      if (!key) return drop(DropCause::null_key);
      const Slot slot = slot_of(format_, event.window);
      if (store_->has_expired(slot)) {
        const bool needs_old_row = spec_.sends_old_values && !spec_.optional_store.is_final;
        return needs_old_row ? drop(DropCause::expired) : forward(with_value(event, event.value));
      }
      if (const Cell* cell = spec_.sends_old_values ? store_->find(*key, slot) : nullptr)
        old_value = values_.decode(cell->bytes);
      store_->put(*key, slot, values_.encode(event.value), event.timestamp);
    }
    forward(with_value(event, event.value, old_value));
  }

  // Also the deletion of a row that was added since the last flush: a run that has crashed may have emitted that row.
  void flush() override {
    if (!skips_versions_) return;
    store_->take_pending([this](std::string_view key, Cell& cell) {
      const Event event{.key = keys_.decode(key),
                        .value = cell.exists ? values_.decode(cell.bytes) : nullptr,
                        .window = window_of(format_, cell.slot),
                        .timestamp = cell.timestamp};
      if (!task_.error()) forward(event);
    });
  }

 private:
  // Whether the changes of a cut have left the row as it was.
  bool is_stored(const Event& event) {
    const Slot slot = slot_of(format_, event.window);
    const NullableBytes key = keys_.encode(event.key);
    if (!key || store_->has_expired(slot)) return false;
    const Cell* cell = store_->find(*key, slot);
    return cell == nullptr ? event.value == nullptr : values_.encode(event.value) == NullableBytes(cell->bytes);
  }

  bool hold_back(const Event& event) {
    const Slot slot = slot_of(format_, event.window);
    // The store keeps no headers, and a flush could not name the input record of a result that is refused.
    if (!event.headers.empty() || store_->has_expired(slot) || task_.host().is_too_far_ahead(event.timestamp)) {
      flush();
      return false;
    }
    const NullableBytes key = keys_.encode(event.key);
    if (key) store_->put_pending(*key, slot, values_.encode(event.value), event.timestamp);
    return key.has_value();
  }

  TableRow find_row(const Event& event, std::int64_t) override {
    return task_.find_row(*store_, keys_.encode(event.key), slot_of(format_, event.window));
  }

  const Format& format_;
  Store* store_;
  Serializer keys_;
  Serializer values_;
  bool skips_versions_;
  bool drops_repeats_;
};

// A filter is a mapper that returns the row or null.
class DerivedTableNode final : public Node {
 public:
  DerivedTableNode(Task& task, const NodeSpec& spec, const Mapper& function)
      : Node(task, spec),
        is_filter_(spec.kind == "filter"),
        map_new_(function),
        map_old_(function),
        map_found_(function) {}

  void process(const Event& event, Side) override {
    const void* value = apply(map_new_, event, event.value);
    const void* old_value = spec_.sends_old_values ? apply(map_old_, event, event.old_value) : nullptr;
    if (is_filter_ && spec_.sends_old_values && value == nullptr && old_value == nullptr) return;
    forward(with_value(event, value, old_value));
  }

 private:
  TableRow find_row(const Event& event, std::int64_t time) override {
    const TableRow row = task_.node(spec_.parents.front()).lookup(event, time);
    const void* value =
        apply(map_found_, {.key = event.key, .window = event.window, .timestamp = row.timestamp}, row.value);
    return value == nullptr ? TableRow{.has_expired = row.has_expired} : TableRow{value, row.timestamp};
  }
  static const void* apply(const Mapper& function, const Event& event, const void* value) {
    return value == nullptr ? nullptr : function(with_value(event, value));
  }

  bool is_filter_;
  // Each copy holds its latest result.
  Mapper map_new_;
  Mapper map_old_;
  Mapper map_found_;
};

NodeId add_derived(GraphBody& graph, std::string kind, NodeId table, Mapper function) {
  return graph.add({.kind = std::move(kind),
                    .parents = {table},
                    .create = node_factory<DerivedTableNode>(std::move(function)),
                    .table = TableKind::derived});
}

}  // namespace

NodeId Graph::to_table(NodeId stream, StoreSpec store) {
  body_->check(store.format);
  const bool is_named = !store.name.empty();
  const NodeId table = body_->add({.kind = "table",
                                   .parents = {stream},
                                   .create = node_factory<TableNode>(),
                                   .table = TableKind::optional_store,
                                   .optional_store = std::move(store),
                                   .is_copartitioned = true});
  if (is_named) body_->materialize(table);
  return table;
}

NodeId Graph::global_table(std::string topic, StoreSpec store) {
  const NodeId input = source(std::move(topic), store.format);
  const NodeId table = to_table(input, std::move(store));
  body_->materialize(table);
  (*body_)[input].subtopology = (*body_)[table].subtopology = global_subtopology;
  (*body_)[table].table = TableKind::none;
  return table;
}

NodeId Graph::filter_table(NodeId table, Predicate keep) {
  const NodeId filter = add_derived(*body_, "filter", table, [test = std::move(keep)](const Event& event) {
    return test(event) ? event.value : nullptr;
  });
  body_->send_old_values(filter);  // to omit tombstones for rows that never passed
  return filter;
}

NodeId Graph::allow_skipping(NodeId table) {
  if (body_->error || std::to_underlying(table) >= body_->nodes.size()) return table;
  NodeSpec* node = &(*body_)[table];
  while (node->table == TableKind::derived) node = &(*body_)[node->parents.front()];
  // The deletions of merged sessions need their old values.
  node->allows_skipping = node->kind == "table" || (node->kind == "aggregate" && !node->stores.empty() &&
                                                    !body_->stores[node->stores.front()].has_slots);
  return table;
}

NodeId Graph::map_table(NodeId table, Mapper function) {
  return add_derived(*body_, "map", table, std::move(function));
}

}  // namespace highwater::streams
