#include "streams/operators/aggregate.h"

#include <algorithm>

#include "streams/operators/regroup.h"

namespace highwater::streams {
namespace {

// Serializing a larger aggregate for each update would take time in proportion to its size.
constexpr std::size_t max_checked_bytes = 512;

}  // namespace

AggregateNode::AggregateNode(Task& task, const NodeSpec& spec, Aggregator aggregator)
    : Node(task, spec),
      aggregator_(std::move(aggregator)),
      store_(task.store(spec.stores.front())),
      format_(store_.definition().format),
      keys_(*format_.key, task.error()),
      emission_(spec.closes_windows                                                     ? Emission::at_close
                : task.skips_versions_of(spec)                                          ? Emission::at_flush
                : task.options().combines_updates && spec.combining != Combining::never ? Emission::at_flush
                                                                                        : Emission::at_once),
      keeps_versions_(emission_ == Emission::at_flush && spec.combining == Combining::same_timestamp &&
                      !task.options().skips_versions),
      lookup_keys_(*format_.key, task.error()),
      old_values_(store_.definition().objects(), task.error()) {
  if (emission_ == Emission::at_flush) store_.track_pending();
}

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

bool AggregateNode::is_unchanged(std::string_view key, Slot slot, const Event& event) {
  Cell* cell = aggregator_.changes ? store_.find(key, slot) : nullptr;
  return cell != nullptr && !aggregator_.changes(event, aggregate_of(*cell));
}

void AggregateNode::process(const Event& event, Side) {
  const NullableBytes key = keys_.encode(event.key);
  if (event.value == nullptr) return drop(DropCause::null_value);
  if (!key) return drop(DropCause::null_key);
  const Slot slot = slot_of(format_, event.window);
  if (store_.has_expired(slot)) return drop(DropCause::expired);
  if (is_unchanged(*key, slot, event)) return;
  begin_update(event.timestamp);
  Cell& cell = store_.modify(*key, slot);
  if (cell.exists) task_.check_order(event, cell.timestamp);
  add(cell, event);
  publish(cell, event);
}

void AggregateNode::show_updates(Node& join) {
  emission_ == Emission::at_flush ? joins_.push_back(&join) : connect(join, Side::right);
}

void AggregateNode::publish(Cell& cell, const Event& cause) {
  for (Node* join : joins_)
    join->process({.key = cause.key, .window = window_of(format_, cell.slot), .timestamp = cell.timestamp},
                  Side::right);
  // A flush could not name the input record of a result that is refused.
  if (emission_ == Emission::at_once ||
      (emission_ == Emission::at_flush && cell.exists && task_.host().is_too_far_ahead(cell.timestamp)))
    emit(cell, cause);
}

void AggregateNode::emit(Cell& cell, Event event) {
  event.value = cell.exists ? store_.object(cell) : nullptr;
  // After a crash, the last row that was written may be neither the old nor the new one, so none must seem unchanged.
  const bool sends_old_value = spec_.sends_old_values && !task_.skips_versions_of(spec_);
  event.old_value = sends_old_value && cell.has_bytes ? old_values_.decode(cell.bytes) : nullptr;
  event.window = window_of(format_, cell.slot);
  event.timestamp = cell.timestamp;
  cell.is_pending = false;
  // An aggregate that cannot be stored must not be emitted.
  if (spec_.sends_old_values || !cell.has_bytes || !cell.exists ||
      (!aggregator_.check && cell.bytes.size() <= max_checked_bytes)) {
    store_.seal(cell);
  } else if (aggregator_.check && !aggregator_.check(event.value)) {
    store_.seal(cell);  // reports the error
  }
  if (!task_.error()) forward(event);
}

void AggregateNode::flush_version(std::int64_t next_time) {
  if (pending_time_ < 0) task_.flush_before_next_time(*this);
  flush();
  pending_time_ = next_time;
}

void AggregateNode::flush() {
  if (emission_ != Emission::at_flush) return;
  pending_time_ = -1;
  store_.take_pending([this](std::string_view key, Cell& cell) { emit(cell, {.key = keys_.decode(key)}); });
}

TableRow AggregateNode::find_row(const Event& event, std::int64_t) {
  return task_.find_row(store_, lookup_keys_.encode(event.key), slot_of(format_, event.window));
}

namespace {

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
    if (!key) return drop(DropCause::null_key);
    const Slot slot = slot_of(format_, event.window);
    if (store_.has_expired(slot)) return drop(DropCause::expired);
    begin_update(event.timestamp);
    Cell& cell = store_.modify(*key, slot);
    if (cell.exists) task_.check_order(event, cell.timestamp);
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
  if (!aggregator.initialize || !aggregator.add) body_->refuse("An aggregate needs the functions initialize and add");
  return body_->add({.kind = "aggregate",
                     .parents = {stream},
                     .create = node_factory<AggregateNode>(std::move(aggregator)),
                     .stores = {body_->add_store(body_->table_store(std::move(store), stream), "aggregate")},
                     .table = TableKind::stored,
                     .is_copartitioned = true,
                     .counts_updates = true});
}

NodeId Graph::aggregate_table(NodeId table, Mapper group, Format grouped, Aggregator aggregator, StoreSpec store) {
  if (!aggregator.initialize || !aggregator.add || !aggregator.subtract)
    body_->refuse("An aggregate of a table needs the functions initialize, add and subtract");
  grouped.window = store.format.window;
  grouped.window_size = store.format.window_size;
  const NodeId input = add_regrouping(*body_, table, std::move(group), store.name, grouped);
  return body_->add({.kind = "aggregate",
                     .parents = {input},
                     .create = node_factory<TableAggregateNode>(std::move(aggregator), std::move(grouped)),
                     .stores = {body_->add_store(body_->table_store(std::move(store), input), "aggregate")},
                     .table = TableKind::stored});
}

}  // namespace highwater::streams
