#include "streams/operators/aggregate.h"

#include <algorithm>

#include "streams/operators/topics.h"

namespace highwater::streams {

AggregateNode::AggregateNode(Task& task, const NodeSpec& spec, Aggregator aggregator)
    : Node(task, spec),
      aggregator_(std::move(aggregator)),
      store_(task.store(spec.stores.front())),
      format_(store_.definition().format),
      keys_(*format_.key, task.error()),
      emission_(task.options().combines_updates && !spec.emits_at_once ? Emission::at_flush : Emission::at_once),
      lookup_keys_(*format_.key, task.error()),
      old_values_(*format_.value, task.error()) {}

void* AggregateNode::aggregate_of(Cell& cell) {
  void* aggregate = store_.object(cell);
  // After an error the object may be incomplete, and the application's functions must not see that.
  if (!cell.exists || task_.error()) {
    aggregator_.initialize(aggregate);
    cell.exists = true;
    cell.timestamp = 0;
  }
  return aggregate;
}

void AggregateNode::add(Cell& cell, const Event& event) {
  if (!cell.exists && aggregator_.assign) {
    aggregator_.assign(aggregate_of(cell), event.value);
  } else {
    aggregator_.add(event, aggregate_of(cell));
  }
  cell.timestamp = std::max(cell.timestamp, event.timestamp);
}

void AggregateNode::process(const Event& event, Side) {
  const NullableBytes key = keys_.encode(event.key);
  if (!key || event.value == nullptr) return task_.drop();
  Cell& cell = store_.modify(*key, slot_of(format_, event.window));
  add(cell, event);
  publish(cell, event);
}

void AggregateNode::publish(Cell& cell, const Event& cause) {
  // A flush could not name the input record of a result that is refused.
  if (emission_ == Emission::at_once ||
      (emission_ == Emission::at_flush && cell.exists && task_.host().is_too_far_ahead(cell.timestamp)))
    emit(cell, cause);
}

void AggregateNode::emit(Cell& cell, Event event) {
  event.value = cell.exists ? store_.object(cell) : nullptr;
  event.old_value = spec_.sends_old_values && cell.has_bytes ? old_values_.decode(cell.bytes) : nullptr;
  event.window = window_of(format_, cell.slot);
  event.timestamp = cell.timestamp;
  store_.seal(cell);  // an aggregate that cannot be stored must not be emitted
  if (!task_.error()) forward(event);
}

void AggregateNode::flush() {
  if (emission_ != Emission::at_flush) return;
  store_.for_each_modified([this](std::string_view key, Cell& cell) { emit(cell, {.key = keys_.decode(key)}); });
}

TableRow AggregateNode::lookup(const Event& event) {
  const NullableBytes key = lookup_keys_.encode(event.key);
  Cell* cell = key ? store_.find(*key, slot_of(format_, event.window)) : nullptr;
  if (cell == nullptr) return {};
  const TableRow row{store_.object(*cell), cell->timestamp};
  return task_.error() ? TableRow{} : row;
}

namespace {

// Sends the old row to its old group and the new row to its new one, in one record if they are the same (KIP-904).
class RegroupNode final : public Node {
 public:
  RegroupNode(Task& task, const NodeSpec& spec, Mapper group, const Format& format)
      : Node(task, spec),
        group_(std::move(group)),
        old_keys_(*format.key, task.error()),
        new_keys_(*format.key, task.error()),
        values_(*format.value, task.error()) {}

  void process(const Event& event, Side) override {
    const NullableBytes new_key = group_of(event, event.value, new_keys_);
    const NullableBytes old_key = group_of(event, event.old_value, old_keys_);
    if (old_key && old_key != new_key) send(with_value(event, nullptr, event.old_value), *old_key);
    if (new_key) send(old_key == new_key ? event : with_value(event, event.value), *new_key);
  }

 private:
  NullableBytes group_of(const Event& event, const void* row, Serializer& keys) {
    return row == nullptr ? std::nullopt : keys.encode(group_(with_value(event, row)));
  }
  void send(Event event, std::string_view key) {
    buffer_.clear();
    append_field(buffer_, values_.encode(event.old_value));
    append_field(buffer_, values_.encode(event.value));
    const std::string_view change = buffer_;
    event.key = &key;
    forward(with_value(event, &change));
  }

  Mapper group_;
  Serializer old_keys_;
  Serializer new_keys_;
  Serializer values_;
  std::string buffer_;
};

class TableAggregateNode final : public AggregateNode {
 public:
  TableAggregateNode(Task& task, const NodeSpec& spec, Aggregator aggregator, const Format& grouped)
      : AggregateNode(task, spec, std::move(aggregator)),
        groups_(*grouped.key, task.error()),
        rows_(*grouped.value, task.error()) {}

  void process(const Event& change, Side) override {
    FieldReader reader(raw_bytes(change.value).value_or(""));
    const NullableBytes old_row = reader.field();
    const NullableBytes new_row = reader.field();
    if (!reader.is_complete()) return task_.fail("The repartition topic of " + spec_.name + " has an invalid record");
    Event event = change;
    event.key = groups_.decode(raw_bytes(change.key));
    const NullableBytes key = keys_.encode(event.key);
    if (!key) return task_.drop();
    Cell& cell = store_.modify(*key, {});
    if (const void* row = rows_.decode(old_row); row != nullptr && cell.exists)
      aggregator_.subtract(with_value(event, row), aggregate_of(cell));
    if (const void* row = rows_.decode(new_row)) add(cell, with_value(event, row));
    cell.timestamp = std::max(cell.timestamp, event.timestamp);
    publish(cell, event);
  }

 private:
  Serializer groups_;
  Serializer rows_;
};

}  // namespace

NodeId Graph::aggregate(NodeId stream, Aggregator aggregator, StoreSpec store) {
  if (!aggregator.initialize || !aggregator.add) body_->refuse("An aggregate needs initialize and add");
  return body_->add({.kind = "aggregate",
                     .parents = {stream},
                     .create = node_factory<AggregateNode>(std::move(aggregator)),
                     .stores = {body_->add_store({std::move(store.name), std::move(store.format)}, "aggregate")},
                     .table = TableKind::stored,
                     .is_copartitioned = true});
}

NodeId Graph::aggregate_table(NodeId table, Mapper group, Format grouped, Aggregator aggregator, StoreSpec store) {
  if (!aggregator.initialize || !aggregator.add || !aggregator.subtract)
    body_->refuse("An aggregate of a table needs initialize, add and subtract");
  body_->check(grouped);
  body_->materialize(table);
  body_->send_old_values(table);
  const NodeId changes = body_->add({"group", {table}, node_factory<RegroupNode>(std::move(group), grouped)});
  const NodeId input = add_round_trip(*body_, changes, {store.name}, raw_format());
  return body_->add({.kind = "aggregate",
                     .parents = {input},
                     .create = node_factory<TableAggregateNode>(std::move(aggregator), std::move(grouped)),
                     .stores = {body_->add_store({std::move(store.name), std::move(store.format)}, "aggregate")},
                     .table = TableKind::stored});
}

}  // namespace highwater::streams
