#include "sql/execution/combined_changes.h"

#include <algorithm>
#include <unordered_map>
#include <vector>

#include "sql/execution/keyed_state.h"
#include "sql/execution/stored_queue.h"
#include "streams/operators/topics.h"

namespace highwater::sql {
namespace {

using streams::TaskContext;

constexpr std::size_t max_combined_bytes = 2 << 20;  // of one operator in one task
constexpr std::size_t combined_entry_overhead = 128;

// The changes keep the order of their first parts, so no row is retracted before it was added.
class ChangeCombiner {
 public:
  ChangeCombiner(streams::ProcessorContext& context, const StepInput& input, Additions additions)
      : context_(TaskContext::of(context)),
        input_(input),
        additions_(additions),
        is_enabled_(combines_per_commit(context_.task())) {
    context_.on_flush([this] { flush(); });
  }

  void process(const RowChange& change) {
    if (!is_enabled_ || (additions_ == Additions::pass && change.old_row == nullptr && changes_.empty()))
      return forward(context_, change);
    const Slice before = append(change.key, change.old_row);
    const auto found = change.old_row != nullptr ? by_new_row_.find(hash_of(before)) : by_new_row_.end();
    std::size_t index = changes_.size();
    if (found != by_new_row_.end() && text_of(changes_[found->second].after) == text_of(before)) {
      index = found->second;
      by_new_row_.erase(found);
      bytes_.resize(before.start);
    } else {
      changes_.push_back({.before = before});
    }
    Change& held = changes_[index];
    held.after = append(change.key, change.new_row);
    held.timestamp = std::max(held.timestamp, change.timestamp);
    if (change.new_row != nullptr) by_new_row_[hash_of(held.after)] = index;
    if (bytes_.size() + (changes_.size() * combined_entry_overhead) > max_combined_bytes) flush();
  }

 private:
  // A key and a row in bytes_; empty for a missing row.
  struct Slice {
    std::size_t start = 0;
    std::size_t size = 0;
  };
  struct Change {
    Slice before;
    Slice after;
    std::int64_t timestamp = 0;
  };

  std::string_view text_of(Slice slice) const { return std::string_view(bytes_).substr(slice.start, slice.size); }
  std::size_t hash_of(Slice slice) const { return std::hash<std::string_view>()(text_of(slice)); }

  Slice append(const Row* key, const Row* row) {
    const std::size_t start = bytes_.size();
    if (row == nullptr) return {start, 0};
    append_row(bytes_, key);
    append_row(bytes_, row);
    return {start, bytes_.size() - start};
  }

  const Row* decode(Slice slice, Row& row, RowChange& change) {
    if (slice.size == 0) return nullptr;
    std::string_view in = text_of(slice);
    change.key = take_row(in, input_.key_width, key_, context_);
    return take_row(in, input_.width, row, context_);
  }

  void flush() {
    for (const Change& held : changes_) {
      if (text_of(held.before) == text_of(held.after)) continue;
      RowChange change{.timestamp = held.timestamp};
      change.old_row = decode(held.before, old_, change);
      change.new_row = decode(held.after, new_, change);
      forward(context_, change);
    }
    // An idle query keeps no buffers.
    changes_ = std::vector<Change>();
    by_new_row_ = Index();
    std::string().swap(bytes_);
  }

  using Index = std::unordered_map<std::size_t, std::size_t>;

  TaskContext& context_;
  StepInput input_;
  Additions additions_;
  bool is_enabled_;
  std::string bytes_;
  std::vector<Change> changes_;
  Index by_new_row_;  // by hash; a change that it lacks is just not combined
  Row key_, old_, new_;
};

class ResultBuffer {
 public:
  ResultBuffer(streams::ProcessorContext& context, const StepInput& input, const std::string& store,
               const ResultBufferOptions& options)
      : context_(TaskContext::of(context)), task_(context_.task()), input_(input), hides_parts_(options.hides_parts) {
    context_.on_flush([this] { flush(); });
    if (store.empty()) return;
    store_ = context.store(store);
    stored_names_.emplace(*store_, 'o');
    if (has_stored() && !is_holding()) defer();
  }

  void process(const RowChange& change) {
    const bool buffers = task_.holds_results() || (hides_parts_ && (task_.options().is_exactly_once || must_store()));
    if (!buffers && !has_stored() && rows_.empty()) return forward(context_, change);
    name_ = {StoredQueue::tag, 'v'};
    streams::append_int64(name_, change.window.start);
    streams::append_int64(name_, change.window.end);
    append_row(name_, change.key);
    if (!combines_per_commit(task_) && !task_.holds_results()) keep_version(change.timestamp);
    encode(change);
    // The store's cache combines the versions of a large cut.
    if (rows_.empty() && is_holding() && has_stored()) return store(name_, value_);
    const auto [entry, is_new] = rows_.try_emplace(name_);
    if (is_new) {
      order_.push_back(&*entry);
      bytes_ += name_.size() + combined_entry_overhead;
    }
    bytes_ += value_.size() - entry->second.size();
    entry->second = value_;
    if (bytes_ > max_combined_bytes) is_holding() ? flush() : context_.request_commit();
  }

 private:
  using Rows = std::unordered_map<std::string, std::string>;

  bool is_holding() const { return task_.holds_results() && task_.is_within_cut(); }
  bool has_stored() const { return stored_names_ && !stored_names_->empty(); }
  bool must_store() const { return stored_names_ && (task_.has_deferred_work() || is_holding() || has_stored()); }

  void encode(const RowChange& change) {
    value_.clear();
    append_number(value_, change.timestamp);
    append_row(value_, change.new_row);
    for (const streams::Header& header : change.headers) {
      append_text(value_, header.key);
      append_number(value_, header.value ? 1 : 0);
      append_text(value_, header.value.value_or(""));
    }
  }

  void store(std::string_view name, std::string_view value) {
    const bool is_new = store_->get(&name) == nullptr;
    store_->put(&name, &value);
    if (is_new) stored_names_->push(name);
  }

  // A lookup can ask for the last version of each timestamp.
  void keep_version(std::int64_t timestamp) {
    if (rows_.empty()) return context_.flush_before_next_time();
    const auto held = rows_.find(name_);
    if (held == rows_.end()) return;
    if (std::string_view value = held->second; take_number(value) != timestamp) flush();
  }

  void emit(std::string_view name, std::string_view value) {
    constexpr std::size_t start_at = 2, end_at = 10, key_at = 18;
    if (name.size() < key_at) return context_.fail("A stored result is corrupt");
    RowChange change{.timestamp = take_number(value),
                     .window = {streams::int64_at(name, start_at), streams::int64_at(name, end_at)}};
    name.remove_prefix(key_at);
    change.key = take_row(name, input_.key_width, key_, context_);
    change.new_row = take_row(value, input_.width, row_, context_);
    headers_.clear();
    while (!value.empty()) {
      streams::Header& header = headers_.emplace_back(streams::Header{take_text(value), std::nullopt});
      const bool has_value = take_number(value) != 0;
      if (const std::string_view text = take_text(value); has_value) header.value = text;
    }
    change.headers = headers_;
    forward(context_, change);
  }

  void flush() {
    if (!rows_.empty()) pass_rows();
    if (has_stored() && !is_holding()) defer();
  }

  void pass_rows() {
    const bool stores = must_store();
    for (const Rows::value_type* entry : order_)
      stores ? store(entry->first, entry->second) : emit(entry->first, entry->second);
    order_.clear();
    rows_ = Rows();
    bytes_ = 0;
  }

  void defer() {
    context_.defer(TaskContext::Priority::last, [this] { return emit_stored(); });
  }

  bool emit_stored() {
    if (is_holding()) return true;  // after a rebalance, they wait for the next cut
    task_.flush();                  // the stored rows may have later versions
    if (task_.deferring_nodes() > 1) return false;
    for (; !stored_names_->empty() && task_.may_continue(); stored_names_->pop()) {
      const std::string text = stored_names_->front();
      const std::string_view name = text;
      emit(name, text_at(store_->get(&name)));
      store_->put(&name, nullptr);
    }
    return stored_names_->empty();
  }

  TaskContext& context_;
  streams::Task& task_;
  StepInput input_;
  bool hides_parts_;
  streams::StateStore* store_ = nullptr;
  std::optional<StoredQueue> stored_names_;  // while it has any and no cut is under way, this node has deferred work
  Rows rows_;                                // as in the store, and newer
  std::vector<const Rows::value_type*> order_;
  std::size_t bytes_ = 0;
  std::string name_, value_;
  Row key_, row_;
  std::vector<streams::Header> headers_;
};

}  // namespace

streams::NodeId add_change_combiner(const StepInput& input, streams::Graph& graph, Additions additions) {
  return add_operator<ChangeCombiner>(graph, input.node, "", input, additions);
}

streams::NodeId add_result_buffer(const StepInput& input, const ResultBufferOptions& options, streams::Graph& graph) {
  const bool adds_store = options.join_store.empty() && options.has_own_store;
  const std::string store = adds_store ? "held" : options.join_store;
  const streams::NodeId node = add_operator<ResultBuffer>(graph, input.node, store, input, store, options);
  if (adds_store) streams::mark_auxiliary(graph, store);
  return node;
}

}  // namespace highwater::sql
