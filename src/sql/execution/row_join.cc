// Joins of relations. With WITHIN, and for lookups in a table, the streams library does the work.
#include <algorithm>
#include <array>

#include "sql/execution/keyed_state.h"
#include "sql/execution/relational_operators.h"
#include "sql/execution/row_functions.h"
#include "sql/execution/stored_queue.h"
#include "sql/execution/timer_queue.h"
#include "sql/formats/internal_format.h"
#include "streams/operators/task_context.h"

namespace highwater::sql {
namespace {

using streams::Event;
using streams::NodeId;
using streams::Output;

// Puts two rows side by side.
class RowPair {
 public:
  RowPair(const RowJoinStep& step, const StepInput& left, const StepInput& right, const ProcessingLog& log)
      : row_(left.width + right.width), left_width_(left.width), condition_(step.condition, log) {}

  // A missing row gives NULLs.
  void set(bool is_right, const Row* row) {
    const std::span<Value> all = row_;
    const std::span<Value> side = is_right ? all.subspan(left_width_) : all.first(left_width_);
    for (std::size_t i = 0; i < side.size(); ++i) side[i] = row != nullptr ? (*row)[i] : Value();
  }
  bool matches() const { return condition_(row_); }
  const Row& row() const { return row_; }

 private:
  Row row_;
  std::size_t left_width_;
  RowCondition condition_;
};

// The value of an event where the two inputs have been merged.
struct SidedChange : RowChange {
  bool is_right = false;

  static const SidedChange& in(const Event& event) { return *static_cast<const SidedChange*>(event.value); }
};

// Stores the rows of both sides as two numbered lists under their key, so that finding partners needs no scan. A change
// with many partners is deferred. Later ones queue up behind it, so the lists stay as they are until it has finished.
class JoinOperator {
 public:
  JoinOperator(streams::ProcessorContext& context, const RowJoinStep& step, const StepInput& left,
               const StepInput& right, const ProcessingLog& log)
      : context_(streams::TaskContext::of(context)),
        task_(context_.task()),
        state_(context, step.name, step.expiry),
        deferred_(*context.store(step.name), 'j'),
        key_width_(left.key_width),
        timers_(context, step.name, step.ttl, left.key_width),
        old_pair_(step, left, right, counting_copies(for_retracted_rows(log))),
        new_pair_(step, left, right, counting_copies(left.changes || right.changes ? for_added_rows(log) : log)),
        sides_{Side{'l', left.width, left.changes, step.kind == JoinKind::left || step.kind == JoinKind::outer},
               Side{'r', right.width, right.changes, step.kind == JoinKind::right || step.kind == JoinKind::outer}},
        changes_(left.changes || right.changes || step.kind != JoinKind::inner),
        keeps_right_rows_(step.keeps_right_rows),
        retracts_expired_(changes_ && !step.has_time_bounds),
        expiry_(step.expiry) {
    if (!deferred_.empty()) defer();
  }

  void process(const Event& event) {
    SidedChange change = SidedChange::in(event);
    Progress progress;
    if (deferred_.empty() && apply(change, progress)) return;
    deferred_.push(encode_deferred(change, progress));
    defer();
  }

 private:
  enum class Deferral : std::uint8_t { forbidden, allowed };
  // Of a change.
  struct Progress {
    bool has_started = false;  // its old row has left the list
    std::int64_t index = 0;    // the next entry of the other side, and the next copy of that
    std::int64_t copy = 0;
    std::int64_t old_partners = 0;  // in the entries before it
    std::int64_t new_partners = 0;
  };
  struct Side {
    char tag;
    std::size_t width;
    bool changes;
    bool is_kept;  // a row without a partner is in the result
    std::int64_t size = 0;
  };
  struct Entry {
    std::int64_t copies = 1;
    std::int64_t partners = 0;  // only on a side that is kept
    std::int64_t timestamp = 0;
    std::string row;
  };

  // The condition is evaluated once for all copies of a partner.
  ProcessingLog counting_copies(ProcessingLog log) const {
    return [this, next = std::move(log)](ProcessingError error) {
      error.copies = partner_copies_;
      next(error);
    };
  }

  Side& own() { return sides_[is_right_ ? 1 : 0]; }

  // Returns whether it has finished. It removes an unknown old row from `change`.
  bool apply(SidedChange& change, Progress& progress) {
    const bool starts = !std::exchange(progress.has_started, true);
    if (starts) {
      timers_.advance(change.timestamp, [&](const Row& key, std::int64_t horizon) {
        current_ = {.key = &key, .timestamp = change.timestamp};
        return sweep(horizon);
      });
    }
    current_ = change;
    is_right_ = change.is_right;
    if (std::ranges::any_of(*change.key, &Value::is_null)) {
      emit_alone(change.old_row, change.new_row);
      emit_held();
      return true;
    }
    if (!state_.open(*change.key)) {
      context_.drop(streams::DropCause::expired);
      return true;
    }
    const std::int64_t stored_time = load_sizes();
    if (starts) {
      start(change, stored_time);
    } else {
      current_.timestamp = stored_time;
    }
    const bool is_done =
        match(change.old_row, change.new_row, progress, changes_ ? Deferral::allowed : Deferral::forbidden);
    if (is_done && change.new_row != nullptr) add(change.new_row, progress.new_partners);
    save_sizes(current_.timestamp);
    emit_held();
    return is_done;
  }

  void start(SidedChange& change, std::int64_t stored_time) {
    if (changes_) take_later_time(current_, stored_time, context_, expiry_);
    if (expires(own()) && std::ranges::none_of(sides_, [this](const Side& it) { return expires(it) && it.size > 0; }))
      timers_.start(*current_.key, current_.timestamp);
    if (change.old_row != nullptr && !retract(change.old_row)) change.old_row = nullptr;
  }

  void defer() {
    context_.defer(streams::TaskContext::Priority::before_parents, [this] { return resume(); });
  }

  static std::string encode_deferred(const SidedChange& change, const Progress& progress) {
    std::string out;
    for (const std::int64_t number :
         {change.timestamp, std::int64_t{change.is_right}, std::int64_t{progress.has_started}, progress.index,
          progress.copy, progress.old_partners, progress.new_partners})
      append_number(out, number);
    for (const Row* row : {change.key, change.old_row, change.new_row}) append_row(out, row);
    return out;
  }

  bool resume() {
    for (Row key, old_row, new_row; !deferred_.empty() && task_.may_continue(); deferred_.pop()) {
      const std::string stored = deferred_.front();
      std::string_view in = stored;
      SidedChange change{{.key = &key, .timestamp = take_number(in)}, take_number(in) != 0};
      Progress progress{take_number(in) != 0, take_number(in), take_number(in), take_number(in), take_number(in)};
      const std::size_t width = sides_[change.is_right ? 1 : 0].width;
      if (take_row(in, key_width_, key, context_) == nullptr)
        context_.fail("A row update that a join has stored for later processing is corrupt");
      change.old_row = take_row(in, width, old_row, context_);
      change.new_row = take_row(in, width, new_row, context_);
      if (task_.error()) return false;
      if (apply(change, progress)) continue;
      deferred_.replace_front(encode_deferred(change, progress));
      return false;
    }
    return deferred_.empty();
  }

  // Returns the timestamp of the key's last result, if those change.
  std::int64_t load_sizes() {
    std::string_view in = state_.get({});
    for (Side& side : sides_) side.size = take_number(in);
    return take_number(in);
  }
  void save_sizes(std::int64_t timestamp) {
    value_.clear();
    for (const Side& side : sides_) append_number(value_, side.size);
    if (changes_) append_number(value_, timestamp);
    state_.put({}, sides_[0].size + sides_[1].size > 0 ? value_ : std::string_view());
  }

  bool expires(const Side& side) const { return !side.changes && !(keeps_right_rows_ && &side == &sides_[1]); }

  // A partner that expires itself still counts as matched, so it does not appear as a row without one.
  void retract_expired(const Row& row, std::int64_t partners) {
    const Side& other = sides_[is_right_ ? 0 : 1];
    if (!expires(other)) {
      Progress progress;
      match(&row, nullptr, progress, Deferral::forbidden);
      return;
    }
    old_pair_.set(is_right_, &row);
    for (std::int64_t index = 0; index < other.size; ++index) {
      load(other, index, partner_);
      partner_copies_ = 0;  // between two streams, an error lasts
      old_pair_.set(!is_right_, &state_.decode(partner_.row, other.width, partner_row_));
      if (old_pair_.matches()) emit(&old_pair_.row(), nullptr);
    }
    if (partners == 0) emit_alone(&row, nullptr);
  }

  std::optional<std::int64_t> sweep(std::int64_t horizon) {
    state_.open(*current_.key);
    const std::int64_t stored_time = load_sizes();
    current_.timestamp = std::max(current_.timestamp, stored_time);
    std::optional<std::int64_t> oldest;
    for (const bool is_right : {false, true}) {
      is_right_ = is_right;
      for (std::int64_t index = expires(own()) ? own().size : 0; index-- > 0;) {
        load(own(), index, entry_);
        if (entry_.timestamp > horizon) {
          oldest = std::min(oldest.value_or(entry_.timestamp), entry_.timestamp);
          continue;
        }
        if (retracts_expired_) retract_expired(state_.decode(entry_.row, own().width, expired_row_), entry_.partners);
        erase(index);
      }
    }
    save_sizes(retracts_expired_ ? current_.timestamp : stored_time);
    emit_held();
    return oldest;
  }

  std::string_view entry_name(const Side& side, std::int64_t index) {
    append_number(name_.assign(1, side.tag), index);
    return name_;
  }
  // A side that changes also finds the number of an entry by its row.
  std::string_view index_name(std::string_view row) {
    append_digest(name_.assign(1, is_right_ ? 'R' : 'L'), row);
    return name_;
  }
  void load(const Side& side, std::int64_t index, Entry& entry) {
    std::string_view in = state_.get(entry_name(side, index));
    for (std::int64_t* number : {&entry.copies, &entry.partners, &entry.timestamp}) *number = take_number(in);
    entry.row = in;
  }
  void save(const Side& side, std::int64_t index, const Entry& entry) {
    value_.clear();
    for (const std::int64_t number : {entry.copies, entry.partners, entry.timestamp}) append_number(value_, number);
    state_.put(entry_name(side, index), value_.append(entry.row));
  }
  void save_index(std::int64_t index) {
    value_.clear();
    append_number(value_, index);
    state_.put(index_name(entry_.row), value_);
  }

  // Sets entry_ to that of the row, or to a new one.
  std::optional<std::int64_t> find(const Row* row) {
    entry_.row.clear();
    encode_internal(*row, entry_.row);
    entry_.copies = 0;
    entry_.timestamp = current_.timestamp;
    std::string_view found = own().changes ? state_.get(index_name(entry_.row)) : std::string_view();
    if (found.empty()) return std::nullopt;
    const std::int64_t index = take_number(found);
    load(own(), index, entry_);
    return index;
  }

  void add(const Row* row, std::int64_t partners) {
    const std::optional<std::int64_t> known = find(row);
    const std::int64_t index = known ? *known : own().size++;
    if (!known && own().changes) save_index(index);
    ++entry_.copies;
    entry_.partners = partners;
    save(own(), index, entry_);
  }

  // A row may be unknown if it is repeated after a crash without transactions.
  bool retract(const Row* row) {
    const std::optional<std::int64_t> index = find(row);
    if (!index) return false;
    if (--entry_.copies > 0) {
      save(own(), *index, entry_);
      return true;
    }
    state_.put(index_name(entry_.row), {});
    erase(*index);
    return true;
  }

  // The last entry takes its place.
  void erase(std::int64_t index) {
    if (const std::int64_t last = --own().size; last != index) {
      load(own(), last, entry_);
      save(own(), index, entry_);
      if (own().changes) save_index(index);
    }
    state_.put(entry_name(own(), own().size), {});
  }

  // Replaces the pairs of the old row by those of the new one, and returns whether it has finished.
  bool match(const Row* old_row, const Row* new_row, Progress& progress, Deferral deferral) {
    const Side& other = sides_[is_right_ ? 0 : 1];
    const auto must_stop = [&] { return deferral == Deferral::allowed && !task_.may_continue(); };
    const auto pairs = [&](RowPair& pair, const Row* row) {
      if (row == nullptr) return false;
      pair.set(is_right_, row);
      pair.set(!is_right_, &partner_row_);
      return pair.matches();
    };
    for (; progress.index < other.size; ++progress.index, progress.copy = 0) {
      if (must_stop()) return false;
      load(other, progress.index, partner_);
      state_.decode(partner_.row, other.width, partner_row_);
      partner_copies_ = progress.copy == 0 ? partner_.copies : 0;  // otherwise they were counted before the deferral
      const bool matched = pairs(old_pair_, old_row);
      const bool matches = pairs(new_pair_, new_row);
      const Row* before = matched ? &old_pair_.row() : nullptr;
      const Row* after = matches ? &new_pair_.row() : nullptr;
      if (other.is_kept && matched != matches) {
        if (partner_.partners == 0) before = alone(old_pair_, !is_right_, &partner_row_);
        partner_.partners += matches ? 1 : -1;
        if (partner_.partners == 0) after = alone(new_pair_, !is_right_, &partner_row_);
      }
      while ((matched || matches) && progress.copy < partner_.copies) {
        emit(before, after);
        if (++progress.copy < partner_.copies && must_stop()) return false;
      }
      if (other.is_kept && matched != matches) save(other, progress.index, partner_);
      if (matched) progress.old_partners += partner_.copies;
      if (matches) progress.new_partners += partner_.copies;
    }
    emit_alone(progress.old_partners > 0 ? nullptr : old_row, progress.new_partners > 0 ? nullptr : new_row);
    return true;
  }

  static const Row* alone(RowPair& pair, bool is_right, const Row* row) {
    if (row == nullptr) return nullptr;
    pair.set(is_right, row);
    pair.set(!is_right, nullptr);
    return &pair.row();
  }

  void emit_alone(const Row* old_row, const Row* new_row) {
    if (own().is_kept) emit(alone(old_pair_, is_right_, old_row), alone(new_pair_, is_right_, new_row));
  }

  // A retraction waits for an addition, so that a row whose partner changes is updated and not deleted first.
  void emit(const Row* before, const Row* after) {
    if (after == nullptr) {
      if (before == nullptr) return;
      emit_held();
      held_ = *before;
      is_holding_ = true;
      return;
    }
    if (before == nullptr && std::exchange(is_holding_, false)) before = &held_;
    RowChange change = current_.replacing(before, after);
    if (!changes_) change.timestamp = std::max(change.timestamp, partner_.timestamp);
    forward(context_, change);
  }

  void emit_held() {
    if (std::exchange(is_holding_, false)) forward(context_, current_.removing(&held_));
  }

  streams::TaskContext& context_;
  streams::Task& task_;
  KeyedState state_;
  StoredQueue deferred_;
  std::size_t key_width_;
  KeyTimers timers_;
  RowPair old_pair_, new_pair_;
  std::array<Side, 2> sides_;
  bool changes_;
  bool keeps_right_rows_;
  bool retracts_expired_;
  std::optional<Expiry> expiry_;
  RowChange current_;
  bool is_right_ = false;
  Entry entry_, partner_;
  std::int64_t partner_copies_ = 1;
  Row partner_row_, expired_row_;
  Row held_;
  bool is_holding_ = false;
  std::string name_, value_;
};

// Stores the latest row of each key of the table. That is read with timestamp 0, so a task takes all that it has of the
// table before any row of the stream.
class CurrentLookupOperator {
 public:
  CurrentLookupOperator(streams::ProcessorContext& context, const RowJoinStep& step, const StepInput& left,
                        const StepInput& right, const ProcessingLog& log)
      : context_(context),
        state_(context, step.name, std::nullopt),
        pair_(step, left, right, log),
        width_(right.width),
        keeps_left_(step.kind == JoinKind::left) {}

  void process(const Event& event) {
    const SidedChange& change = SidedChange::in(event);
    state_.open(*change.key);
    if (change.is_right) {
      bytes_.clear();
      if (change.new_row != nullptr) encode_internal(*change.new_row, bytes_);
      return state_.put({}, bytes_);
    }
    const std::string_view found = state_.get({});
    if (found.empty()) context_.count_missed_lookup();
    pair_.set(false, change.new_row);
    pair_.set(true, found.empty() ? nullptr : &state_.decode(found, width_, row_));
    if (found.empty() || !pair_.matches()) {
      if (!keeps_left_) return;
      pair_.set(true, nullptr);
    }
    forward(context_, change.adding(&pair_.row()));
  }

 private:
  streams::ProcessorContext& context_;
  KeyedState state_;
  RowPair pair_;
  std::size_t width_;
  bool keeps_left_;
  Row row_;
  std::string bytes_;
};

NodeId add_side(streams::Graph& graph, const StepInput& input, bool is_right) {
  return graph.transform(input.node, [is_right, changes = input.changes](Event event, Output& out) {
    SidedChange change{RowChange::of(event), is_right};
    if (!changes) change.old_row = nullptr;
    event.old_value = nullptr;
    event.value = &change;
    if (event.key != nullptr) out.forward(event);
  });
}

streams::StoreSpec side_store(std::string name, const StepInput& input) {
  return {std::move(name), {internal_codec(input.key_width), internal_codec(input.width)}};
}

}  // namespace

streams::JoinWindows join_windows(JoinKind kind, JoinWindow within) {
  using streams::Milliseconds;
  if (kind == JoinKind::right) std::swap(within.before, within.after);
  return {Milliseconds(within.before), Milliseconds(within.after),
          Milliseconds(within.grace.value_or(default_grace(within.before + within.after))), !within.grace};
}

streams::JoinKind library_join_kind(JoinKind kind) {
  if (kind == JoinKind::inner) return streams::JoinKind::inner;
  return kind == JoinKind::outer ? streams::JoinKind::outer : streams::JoinKind::left;
}

NodeId await_table(streams::Graph& graph, NodeId stream, NodeId table, streams::StoreSpec store) {
  const streams::Milliseconds delay = graph.disorder(table);
  return delay.count() > 0 ? graph.sort_by_time(stream, std::move(store), delay) : stream;
}

NodeId add_row_join(const RowJoinStep& step, const StepInput& left, const StepInput& right,
                    const OperatorContext& context) {
  streams::Graph& graph = context.graph;
  if (!step.within && !step.is_lookup) {
    const NodeId first = add_side(graph, left, false);
    const NodeId both = graph.merge(first, add_side(graph, right, true));
    if (step.is_current)
      return add_operator<CurrentLookupOperator>(graph, both, step.name, step, left, right, context.log);
    return add_operator<JoinOperator>(graph, both, step.name, with_delay(step, graph, both), left, right, context.log);
  }
  const bool exchanged = step.kind == JoinKind::right;
  const auto joiner = [pair = RowPair(step, left, right, context.log), exchanged, kind = step.kind](
                          const Event&, const void* first, const void* second) mutable -> const void* {
    pair.set(exchanged, static_cast<const Row*>(first));
    pair.set(!exchanged, static_cast<const Row*>(second));
    if (second == nullptr || pair.matches()) return &pair.row();
    pair.set(true, nullptr);
    return kind == JoinKind::inner ? nullptr : &pair.row();
  };
  const StepInput& first = exchanged ? right : left;
  const StepInput& second = exchanged ? left : right;
  const streams::JoinKind kind = library_join_kind(step.kind);
  NodeId joined{};
  if (step.is_lookup) {
    const NodeId stream = await_table(graph, left.node, right.node, side_store(step.name + "-sorted", left));
    joined = graph.join_stream_table(stream, graph.to_table(right.node, side_store(step.name, right)), kind, joiner);
  } else {
    joined = graph.join_streams(first.node, second.node, kind, join_windows(step.kind, *step.within), joiner,
                                side_store(step.name + "-left", first), side_store(step.name + "-right", second));
  }
  return graph.transform(joined, [](const Event& event, Output& out) {
    if (event.value != nullptr) out.forward(event);
  });
}

}  // namespace highwater::sql
