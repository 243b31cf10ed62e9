// Windowed aggregates. For final results, a second store lists the open windows by time.
#include <algorithm>

#include "streams/operators/aggregate.h"
#include "streams/operators/open_windows.h"

namespace highwater::streams {
namespace {

constexpr std::int64_t max_windows_per_record = 100'000;

// From a window's slot time to the stream time that closes it.
Milliseconds lifetime_of(const Windows& windows) {
  const bool includes_end = windows.kind == Windows::Kind::sliding || windows.kind == Windows::Kind::session;
  return windows.size + windows.grace + Milliseconds(includes_end ? 1 : 0);
}

class WindowNode : public AggregateNode {
 public:
  WindowNode(Task& task, const NodeSpec& spec, Aggregator aggregator, const Windows& windows)
      : AggregateNode(task, spec, std::move(aggregator)),
        windows_(windows),
        size_(windows.size.count()),
        lifetime_(lifetime_of(windows).count()) {
    if (windows.is_final) open_windows_.emplace(task.store(spec.stores.back()), store_);
  }

  void process(const Event& event, Side) final {
    const NullableBytes key = keys_.encode(event.key);
    if (event.value == nullptr) return drop(DropCause::null_value);
    if (!key) return drop(DropCause::null_key);
    if (event.timestamp < 0 || event.timestamp > max_timestamp) return drop(DropCause::invalid_time);
    begin_update(event.timestamp);
    advance(event.timestamp);
    update(*key, event);
    if (std::exchange(is_late_, false)) drop(DropCause::late);
    if (!open_windows_) return;
    if (next_closing_ <= store_.stream_time()) emit_closed(event);
    open_windows_->limit_memory();
  }

  void flush() final {
    AggregateNode::flush();
    if (open_windows_) open_windows_->flush();
  }

  Held held() const final {
    return {Held::Cause::final_window, open_windows_ ? open_windows_->count() : 0, next_closing_};
  }

  void close_windows(std::int64_t limit) final {
    for (next_closing_ = first_closing(); next_closing_ <= limit && !task_.error();) {
      advance(next_closing_);
      emit_closed({});
    }
  }

 protected:
  virtual void update(std::string_view key, const Event& event) = 0;

  void drop_late() { is_late_ = true; }
  Cell& open(std::string_view key, Slot slot) {
    Cell& cell = store_.modify(key, slot);
    if (!open_windows_ || cell.exists) return cell;
    open_windows_->add(key, slot);
    next_closing_ = std::min(next_closing_, slot.time + lifetime_);
    return cell;
  }
  // For windows whose bounds do not depend on their records.
  void add_to_fixed_window(std::string_view key, Slot slot, const Event& event) {
    if (slot.time < first_open_ || !is_unchanged(key, slot, event)) add_to_window(key, slot, event);
  }
  void add_to_window(std::string_view key, Slot slot, Event event) {
    if (slot.time < first_open_) return drop_late();
    event.window = window_of(format_, slot);
    Cell& cell = open(key, slot);
    add(cell, event);
    publish(cell, event);
  }
  void remove(std::string_view key, Slot slot, const Event& cause) {
    if (open_windows_) open_windows_->remove(key, slot);
    Cell& cell = store_.modify(key, slot);
    cell.exists = false;
    if (emission_ == Emission::at_flush && cell.has_bytes) return;  // flush() emits the tombstone
    publish(cell, cause);
    store_.put(key, slot, std::nullopt, 0);
  }

  const Windows& windows_;
  std::int64_t size_;
  std::int64_t first_open_ = 0;  // a slot time

 private:
  // A table of final results has no row for an open window.
  TableRow find_row(const Event& event, std::int64_t time) final {
    const NullableBytes key = open_windows_ ? found_keys_.encode(event.key) : std::nullopt;
    const Slot slot = slot_of(format_, event.window);
    if (key && (slot.time > store_.stream_time() - lifetime_ || open_windows_->is_next(*key, slot))) return {};
    return AggregateNode::find_row(event, time);
  }
  std::int64_t first_closing() {
    const std::int64_t first = open_windows_->first_time();
    return first == max_time ? first : first + lifetime_;
  }
  void advance(std::int64_t time) { first_open_ = store_.advance_stream_time(time) - lifetime_ + 1; }
  void emit_closed(Event event) {
    open_windows_->take_before(first_open_, [&](std::string_view key, Cell& cell) {
      event.key = keys_.decode(key);
      event.window = window_of(format_, cell.slot);
      event.timestamp = cell.timestamp;
      forward(with_value(event, aggregate_of(cell)));
    });
    next_closing_ = first_closing();
  }

  std::optional<OpenWindows> open_windows_;  // for final results
  std::int64_t lifetime_;
  Serializer found_keys_{*format_.key, task_.error()};
  bool is_late_ = false;  // the current record has missed a window
};

class HoppingNode final : public WindowNode {
 public:
  using WindowNode::WindowNode;

 private:
  void update(std::string_view key, const Event& event) override {
    const std::int64_t advance = windows_.advance.count();
    const std::int64_t first = std::max<std::int64_t>(0, event.timestamp - size_ + advance) / advance * advance;
    for (std::int64_t start = first; start <= event.timestamp; start += advance)
      add_to_fixed_window(key, {start, 0}, event);
  }
};

class InheritedWindowNode final : public WindowNode {
 public:
  using WindowNode::WindowNode;

 private:
  void update(std::string_view key, const Event& event) override {
    if (event.window.start < 0 || event.window.start > max_timestamp) return drop(DropCause::invalid_time);
    add_to_fixed_window(key, {event.window.start, 0}, event);
  }
};

class SessionNode final : public WindowNode {
 public:
  using WindowNode::WindowNode;

 private:
  void update(std::string_view key, const Event& event) override {
    const Slot own{event.timestamp, event.timestamp};
    Slot merged = own;
    neighbours_.clear();
    store_.scan_slots(key, event.timestamp - size_, max_time, [&](Slot session, std::int64_t, std::string_view) {
      if (session.detail > event.timestamp + size_) return;
      neighbours_.push_back(session);
      merged = {std::max(merged.time, session.time), std::min(merged.detail, session.detail)};
    });
    if (merged.time < first_open_) return drop_late();
    if (neighbours_.empty()) return add_to_window(key, own, event);
    const auto destroy = [this](void* object) { store_.definition().objects().destroy(object); };
    std::unique_ptr<void, decltype(destroy)> total(store_.definition().objects().create(), destroy);
    aggregator_.initialize(total.get());
    for (const Slot session : neighbours_) {
      const auto& merge = aggregator_.assign && session == neighbours_.front() ? aggregator_.assign : aggregator_.merge;
      if (Cell* cell = store_.find(key, session)) merge(total.get(), aggregate_of(*cell));
      if (merged != own) remove(key, session, event);
    }
    Cell& cell = open(key, merged);
    total.reset(std::exchange(cell.object, total.release()));
    cell.exists = true;
    cell.timestamp = merged.time;
    add_to_window(key, merged, event);
  }

  std::vector<Slot> neighbours_;
};

// Each record defines a window that ends at it and one that starts just after it; only those with records exist
// (KIP-450). Windows that would start before time 0 are combined into the one that starts there.
class SlidingNode final : public WindowNode {
 public:
  using WindowNode::WindowNode;

 private:
  struct Known {
    std::int64_t start;
    std::int64_t newest_record;
  };

  void update(std::string_view key, const Event& event) override {
    const std::int64_t time = event.timestamp;
    if (time < first_open_) return drop_late();
    known_.clear();
    store_.scan_slots(key, time - 2 * size_, time + 1, [this](Slot slot, std::int64_t newest, std::string_view) {
      known_.push_back({slot.time, newest});
    });
    // The window after the record has the records that the latest window around it had until now.
    std::optional<Snapshot> after;
    const auto later = std::ranges::upper_bound(known_, time, {}, &Known::start);
    if (later == known_.end() && !known_.empty() && known_.back().newest_record > time)
      after = snapshot(key, known_.back().start);
    if (time < size_) return update_early(key, event, after);
    update_regular(key, event, after);
  }

  struct Snapshot {
    std::string bytes;
    std::int64_t timestamp = 0;
  };

  void update_early(std::string_view key, const Event& event, const std::optional<Snapshot>& after) {
    for (const Known& window : known_)
      if (window.start > 0 && window.start <= event.timestamp) add_to_window(key, {window.start, 0}, event);
    if (after) publish(create(key, event.timestamp + 1, *after), event);
    if (has(0) && known_.front().newest_record < event.timestamp) open_after(key, known_.front().newest_record, event);
    add_to_window(key, {0, 0}, event);
  }

  void update_regular(std::string_view key, const Event& event, const std::optional<Snapshot>& after) {
    const std::int64_t own_start = event.timestamp - size_;
    std::optional<std::int64_t> previous_record;
    auto window = known_.rbegin();
    for (; window != known_.rend() && window->start >= own_start; ++window) {
      if (window->start <= event.timestamp) add_to_window(key, {window->start, 0}, event);
      if (window->start != own_start) continue;
      if (window->newest_record >= event.timestamp) return;  // a record with the same time has created the windows
      previous_record = window->newest_record;
    }
    if (window != known_.rend()) previous_record = window->newest_record;
    if (previous_record && *previous_record + 1 >= own_start) open_after(key, *previous_record, event);
    if (!has(own_start)) {
      if (own_start >= first_open_ && previous_record) {
        if (*previous_record >= own_start) create(key, own_start, snapshot(key, window->start));
        if (*previous_record + 1 == own_start) store_.modify(key, {own_start, 0}).exists = false;  // just opened
      }
      add_to_window(key, {own_start, 0}, event);
    }
    if (after) publish(create(key, event.timestamp + 1, *after), event);
  }

  bool has(std::int64_t start) const { return std::ranges::binary_search(known_, start, {}, &Known::start); }
  void open_after(std::string_view key, std::int64_t previous_record, const Event& event) {
    if (!has(previous_record + 1)) add_to_window(key, {previous_record + 1, 0}, event);
  }
  Snapshot snapshot(std::string_view key, std::int64_t start) {
    Snapshot copy;
    Cell* cell = store_.find(key, {start, 0});
    if (cell == nullptr) return copy;
    copy.timestamp = cell->timestamp;
    if (const auto encoded = codec_->encode(aggregate_of(*cell), copy.bytes); !encoded)
      task_.fail(encoded.error().text);
    return copy;
  }
  Cell& create(std::string_view key, std::int64_t start, const Snapshot& content) {
    Cell& cell = open(key, {start, 0});
    if (const auto decoded = codec_->decode(content.bytes, aggregate_of(cell)); !decoded)
      task_.fail(decoded.error().text);
    cell.timestamp = content.timestamp;
    return cell;
  }

  std::unique_ptr<Codec> codec_ = store_.definition().objects().clone();
  std::vector<Known> known_;
};

void check_windows(GraphBody& graph, Windows& windows) {
  for (Milliseconds* time : {&windows.size, &windows.advance, &windows.grace, &windows.retention})
    *time = graph.checked(*time);
  if (windows.kind == Windows::Kind::inherited && windows.size.count() < 1)
    graph.refuse("A window must have a size of at least 1 ms");
  if (windows.kind != Windows::Kind::hopping) return;
  if (windows.advance.count() < 1 || windows.advance > windows.size)
    return graph.refuse("A window must advance by at least 1 ms and by at most its size");
  if (windows.size / windows.advance > max_windows_per_record)
    graph.refuse("A record may be in at most " + std::to_string(max_windows_per_record) +
                 " windows: increase the advance");
}

}  // namespace

NodeId Graph::aggregate_windows(NodeId stream, Windows windows, Aggregator aggregator, StoreSpec store) {
  const bool is_session = windows.kind == Windows::Kind::session;
  const bool is_sliding = windows.kind == Windows::Kind::sliding;
  const bool is_inherited = windows.kind == Windows::Kind::inherited;
  windows.retention = std::max(body_->checked(windows.retention), body_->checked(store.retention));
  check_windows(*body_, windows);
  const Lateness input = body_->lateness(stream);
  windows.grace = body_->checked(is_inherited ? std::max(windows.grace, input.window_lifetime - windows.size)
                                              : windows.grace + input.disorder);
  // The tombstone of a merged session has that session's timestamp.
  const Milliseconds merging = is_session && !windows.is_final ? windows.size : Milliseconds();
  const Lateness lateness{windows.is_final ? windows.size + windows.grace : input.disorder + merging,
                          lifetime_of(windows) + merging};
  if (!aggregator.initialize || !aggregator.add) body_->refuse("An aggregate needs the functions initialize and add");
  if (is_session && !aggregator.merge) body_->refuse("A session aggregate needs a merge function");
  store.format.window = is_session ? KeyWindow::session : KeyWindow::time;
  store.format.window_size = windows.size;
  // A record extends a session that ended exactly one gap before it.
  const Milliseconds needed = windows.size * (is_sliding ? 2 : 1) + windows.grace + Milliseconds(is_session ? 1 : 0);
  const std::size_t results =
      body_->add_store({.name = std::move(store.name),
                        .format = std::move(store.format),
                        .retention = std::max({windows.retention, needed, Milliseconds(1)}).count()},
                       "window");
  NodeSpec node{.kind = "aggregate",
                .parents = {stream},
                .stores = {results},
                .table = TableKind::stored,
                .is_copartitioned = true,
                .needs_time_order = true,
                .closes_windows = windows.is_final,
                .counts_updates = true,
                .expires = true,
                .lateness = lateness};
  if (windows.is_final)
    node.stores.push_back(body_->add_store(
        {.name = body_->stores[results].name + "-open", .format = raw_format(), .is_queryable = false}, ""));
  if (is_session) {
    node.create = node_factory<SessionNode>(std::move(aggregator), windows);
  } else if (is_inherited) {
    node.create = node_factory<InheritedWindowNode>(std::move(aggregator), windows);
  } else if (is_sliding) {
    node.create = node_factory<SlidingNode>(std::move(aggregator), windows);
  } else {
    node.create = node_factory<HoppingNode>(std::move(aggregator), windows);
  }
  return body_->add(std::move(node));
}

}  // namespace highwater::streams
