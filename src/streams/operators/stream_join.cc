// The windowed join of two streams. Each side keeps its records in a store. Left and outer joins also list the
// unmatched records by time, and emit them after their window has closed (KIP-633).
#include <algorithm>
#include <array>

#include "streams/operators/task.h"

namespace highwater::streams {
namespace {

class StreamJoinNode final : public Node {
 public:
  StreamJoinNode(Task& task, const NodeSpec& spec, JoinKind kind, const JoinWindows& windows, Joiner joiner)
      : Node(task, spec),
        joiner_(std::move(joiner)),
        grace_(windows.grace.count()),
        left_(task, spec.stores[0], windows.after),
        right_(task, spec.stores[1], windows.before),
        unmatched_(spec.stores.size() > 2 ? &task.store(spec.stores[2]) : nullptr) {
    left_.is_outer = kind != JoinKind::inner;
    right_.is_outer = kind == JoinKind::outer;
    if (left_.store.stream_time() < 0 && (unmatched_ == nullptr || unmatched_->offset() == 0))
      next_check_ = max_timestamp;
    if (unmatched_ != nullptr) unmatched_count_ = unmatched_->count_entries();
  }

  Held held() const override { return {Held::Cause::no_partner, unmatched_count_, next_closing_}; }

  void process(const Event& event, Side side) override {
    Input& own = side == Side::left ? left_ : right_;
    Input& other = side == Side::left ? right_ : left_;
    const std::int64_t time = event.timestamp;
    if (time < 0 || time > max_timestamp) return drop(DropCause::invalid_time);
    const std::int64_t now = left_.store.advance_stream_time(time);
    const bool is_lazy = task_.options().mimics_test_driver;
    while (unmatched_ != nullptr && !is_lazy && next_closing_ <= now) close_windows(next_closing_);
    const NullableBytes key = own.keys.encode_key(own.format, event);
    if (event.value == nullptr) return drop(DropCause::null_value);
    if (!key && !own.is_outer) return drop(DropCause::null_key);
    if (!key) return emit(event, own, nullptr);
    if (!is_open(time, own)) ++task_.counters().late;
    if (unmatched_ != nullptr && is_lazy && time == now && !is_open(next_check_, own)) emit_unmatched(event);

    bool is_matched = false;
    const auto join = [&](Slot slot, std::int64_t, std::string_view bytes) {
      is_matched = true;
      if (unmatched_ != nullptr && other.is_outer && slot.time >= first_unmatched_)
        forget_unmatched(unmatched_key(slot.time, other, *key), {0, slot.detail});
      Event result = event;
      result.timestamp = std::max(time, slot.time);
      emit(result, own, other.values.decode(bytes));
    };
    other.store.scan_slots(*key, time - other.reach, time + own.reach, std::cref(join));

    const Slot slot{time, own.store.next_sequence()};
    const NullableBytes value = own.values.encode(event.value);
    own.store.put(*key, slot, value, time);
    if (is_matched || !own.is_outer) return;
    if (unmatched_ == nullptr || !is_open(time, own)) return emit(event, own, nullptr);
    unmatched_->put(unmatched_key(time, own, *key), {0, slot.detail}, value, time);
    ++unmatched_count_;
    next_check_ = std::min(next_check_, time);
    next_closing_ = std::min(next_closing_, closing_of(time, own));
    first_unmatched_ = std::min(first_unmatched_, time);
    own.first_unmatched = std::min(own.first_unmatched, time);
  }

  void close_windows(std::int64_t limit) override {
    next_closing_ = max_time;
    for (Input* input : {&right_, &left_}) {
      if (!input->is_outer || input->first_unmatched > max_timestamp) continue;
      close_side(*input, limit);
      if (input->first_unmatched <= max_timestamp)
        next_closing_ = std::min(next_closing_, closing_of(input->first_unmatched, *input));
    }
    first_unmatched_ = std::min(left_.first_unmatched, right_.is_outer ? right_.first_unmatched : max_timestamp);
  }

 private:
  struct Input {
    Input(Task& task, std::size_t index, Milliseconds later)
        : store(task.store(index)),
          format(store.definition().format),
          keys(*format.key, task.error()),
          values(*format.value, task.error()),
          reach(later.count()) {}

    Store& store;
    const Format& format;
    Serializer keys;
    Serializer values;
    std::int64_t reach;  // how much later a partner may be
    bool is_outer = false;
    std::int64_t first_unmatched = 0;  // as first_unmatched_, for close_windows()
  };
  static constexpr std::size_t side_offset = 8;
  static constexpr int max_lookahead = 128;

  std::int64_t closing_of(std::int64_t time, const Input& input) const { return time + input.reach + grace_ + 1; }
  bool is_open(std::int64_t time, const Input& input) const {
    return closing_of(time, input) > left_.store.stream_time();
  }
  void emit(const Event& event, const Input& own, const void* partner) {
    if (task_.error()) return;
    forward(with_value(event,
                       &own == &left_ ? joiner_(event, event.value, partner) : joiner_(event, partner, event.value)));
  }
  const std::string& unmatched_key(std::int64_t time, const Input& input, std::string_view key) {
    buffer_.clear();
    append_int64(buffer_, time);
    return buffer_.append(1, &input == &left_ ? '\1' : '\0').append(key);
  }

  void forget_unmatched(std::string_view key, Slot slot) {
    if (unmatched_->find(key, slot) == nullptr) return;
    unmatched_->put(key, slot, std::nullopt, 0);
    --unmatched_count_;
  }

  // To emit at the same points as Kafka Streams, the next check waits for the last record that this one has seen.
  void emit_unmatched(Event event) {
    Cursor cursor{.from = unmatched_key(first_unmatched_, right_, "")};
    next_check_ = first_unmatched_ = max_timestamp;
    std::array<bool, 2> has_open{};
    for (int lookahead = 0; !cursor.is_done;) {
      for (const StoredEntry& entry : unmatched_->next_page(cursor)) {
        if (entry.key.size() <= side_offset) continue;
        next_check_ = entry.timestamp;
        if ((has_open[0] && has_open[1]) || lookahead == max_lookahead) return;
        const bool is_left = entry.key[side_offset] != '\0';
        Input& input = is_left ? left_ : right_;
        if (is_open(entry.timestamp, input)) {
          has_open[is_left ? 0 : 1] = true;
          first_unmatched_ = std::min(first_unmatched_, entry.timestamp);
          if (!right_.is_outer || is_open(entry.timestamp, is_left ? right_ : left_)) ++lookahead;
          continue;
        }
        emit_alone(entry, input, event);
      }
    }
  }
  void emit_alone(const StoredEntry& entry, Input& input, Event event) {
    forget_unmatched(entry.key, entry.slot);
    input.keys.decode_key(input.format, std::string_view(entry.key).substr(side_offset + 1), event);
    event.timestamp = entry.timestamp;
    emit(with_value(event, input.values.decode(entry.value)), input, nullptr);
  }
  // Emits the side's records that `limit` closes, and finds the first that it does not.
  void close_side(Input& input, std::int64_t limit) {
    Cursor cursor{.from = unmatched_key(input.first_unmatched, right_, ""), .page_entries = 4};
    for (; !cursor.is_done; cursor.grow_pages()) {
      for (const StoredEntry& entry : unmatched_->next_page(cursor)) {
        if (entry.key.size() <= side_offset || (entry.key[side_offset] != '\0') != (&input == &left_)) continue;
        input.first_unmatched = entry.timestamp;
        if (closing_of(entry.timestamp, input) > limit) return;
        left_.store.advance_stream_time(closing_of(entry.timestamp, input));
        emit_alone(entry, input, {});
      }
    }
    input.first_unmatched = max_timestamp + 1;
  }

  Joiner joiner_;
  std::int64_t grace_;
  Input left_;
  Input right_;
  Store* unmatched_;
  std::uint64_t unmatched_count_ = 0;
  std::int64_t first_unmatched_ = 0;  // no unmatched record is older
  std::int64_t next_check_ = 0;       // when a record of this time closes
  std::string buffer_;
};

}  // namespace

NodeId Graph::join_streams(NodeId left, NodeId right, JoinKind kind, JoinWindows windows, Joiner joiner,
                           StoreSpec left_store, StoreSpec right_store) {
  for (Milliseconds* time : {&windows.before, &windows.after, &windows.grace}) *time = body_->checked(*time);
  if (left_store.retention.count() != 0 || right_store.retention.count() != 0)
    body_->refuse("The retention of a stream-stream join's stores is set by its window and must not be specified");
  windows.grace = body_->checked(windows.grace + std::max(disorder(left), disorder(right)));
  NodeSpec node{.kind = "join",
                .parents = {left, right},
                .create = node_factory<StreamJoinNode>(kind, windows, std::move(joiner)),
                .is_copartitioned = true,
                .needs_time_order = true,
                .closes_windows = kind != JoinKind::inner && !windows.is_eager,
                .counts_updates = true,
                .expires = true};
  if (node.closes_windows) {
    const Milliseconds reach = kind == JoinKind::left ? windows.after : std::max(windows.before, windows.after);
    node.lateness = {reach + windows.grace, reach + windows.grace + left_store.format.window_size};
  }
  // The window includes both ends, and a store hides what is as old as its retention.
  const std::int64_t retention = (windows.before + windows.after + windows.grace).count() + 1;
  for (StoreSpec* store : {&left_store, &right_store})
    node.stores.push_back(body_->add_store({.name = std::move(store->name),
                                            .format = std::move(store->format),
                                            .has_slots = true,
                                            .retention = retention,
                                            .is_queryable = false},
                                           "join"));
  if (node.closes_windows)
    node.stores.push_back(body_->add_store({.name = body_->stores[node.stores.front()].name + "-unmatched",
                                            .format = raw_format(),
                                            .has_slots = true,
                                            .is_queryable = false},
                                           ""));
  return body_->add(std::move(node));
}

}  // namespace highwater::streams
