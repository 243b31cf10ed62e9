// OVER in any order, over any rows. A partition's rows are stored in order with their results, and indexed in reverse.
// A change reads the rows whose frames it touches, and replaces the results that differ. With a rank or a running
// total, those are all later rows, so the changes of a commit share one pass if the task may combine them.
#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "sql/execution/combined_changes.h"
#include "sql/execution/keyed_state.h"
#include "sql/execution/relational_operators.h"
#include "sql/execution/row_functions.h"
#include "sql/formats/internal_format.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_touched_rows = 1'000'000;
// In the partitions that wait for a commit, which must not take long.
constexpr std::int64_t max_outdated_rows = 50'000;
// A row's name is its sort key, followed by its digest and the number of its copy.
constexpr std::size_t identity_size = 16 + 9;

// How far frames extend in one direction.
struct Reach {
  std::int64_t rows = 0;
  std::optional<std::int64_t> range;  // includes the rows with equal sort keys
  bool is_unbounded = false;

  void extend(const Frame& frame, std::int64_t distance) {
    if (frame.is_range) {
      range = std::max(range.value_or(0), distance);
    } else {
      rows = std::max(rows, distance);
    }
  }
};

// A row is evaluated again whenever a neighbour changes, so only its addition and its retraction report errors.
void ignore_error(const ProcessingError&) {}

BoundExprs computed_terms(const OverStep& step) {
  BoundExprs terms;
  for (const SortColumn& column : step.order) terms.push_back(column.expr);
  for (const OverFunction& function : step.functions)
    terms.insert(terms.end(), function.arguments.begin(), function.arguments.end());
  std::erase_if(terms, [](const BoundExpr& term) { return !term || term.column().has_value(); });
  return terms;
}

class OverOperator {
 public:
  OverOperator(streams::ProcessorContext& context, const OverStep& step, const StepInput& input,
               const ProcessingLog& log, bool may_combine)
      : context_(context),
        state_(context, step.store, step.expiry),
        step_(step),
        changes_(input.changes),
        sort_values_(sort_projector(step.order, ignore_error)),
        check_added_(computed_terms(step), input.changes ? for_added_rows(log) : log),
        check_retracted_(computed_terms(step), for_retracted_rows(log)) {
    for (const OverFunction& function : step.functions) {
      arguments_.emplace_back(function.arguments, ignore_error);
      const Frame& frame = function.frame;
      earlier_.extend(frame, -frame.start.value_or(frame.end.value_or(0)));
      later_.extend(frame, frame.end.value_or(0));
      later_.is_unbounded = later_.is_unbounded || !frame.end;
      has_running_state_ = has_running_state_ || !frame.start;
    }
    streams::TaskContext& own = streams::TaskContext::of(context);
    combines_ = may_combine && has_running_state_ && !step.limit && combines_per_commit(own.task());
    own.on_flush([this] { flush(); });
  }

  void process(RowChange change) {
    batch_ = combines_ ? &batch_of(*change.key) : &single_;
    if (!state_.open(*change.key)) return context_.drop(streams::DropCause::expired);
    std::string_view stored = state_.get({});
    std::int64_t size = take_number(stored);
    take_later_time(change, take_number(stored), context_, step_.expiry);
    const std::string removed = changes_ ? apply(change.old_row, -1) : "";
    const std::string added = apply(change.new_row, 1);
    size += (added.empty() ? 0 : 1) - (removed.empty() ? 0 : 1);
    value_.clear();
    if (size > 0) {
      append_number(value_, size);
      append_number(value_, change.timestamp);
    }
    state_.put({}, value_);
    // An updated row is replaced, so that a table by its own key never lacks it.
    std::map<std::string, Change>& changes = batch_->changes;
    if (!removed.empty() && !added.empty() && removed != added && !changes[added].before)
      changes[added].before = std::exchange(changes[removed].before, std::nullopt);
    if (combines_) {
      outdated_rows_ += size + 1 - std::exchange(batch_->size, size + 1);
      batch_->timestamp = std::max(batch_->timestamp, change.timestamp);
      return;
    }
    for (const auto& [name, result] : changes) emit(change, result);
    changes.clear();
  }

 private:
  struct Entry {
    std::string name;
    Row row;
    Row running;
    Row results;  // none while the row is beyond the limit
    RangePosition position = 0;

    std::string_view sort_key() const { return std::string_view(name).substr(0, name.size() - identity_size); }
    std::optional<Row> output() const {
      if (results.empty()) return std::nullopt;
      Row all = row;
      all.insert(all.end(), results.begin(), results.end());
      return all;
    }
  };
  struct Change {
    std::optional<Row> before;
    std::optional<Row> after;
  };
  // The changes of one partition that are not emitted yet.
  struct Batch {
    std::map<std::string, Change> changes;  // by name
    // The others only if it combines.
    Row key;
    std::optional<Entry> first;  // of the rows that were added or removed: the results from there on are outdated
    std::int64_t size = 0;
    std::int64_t timestamp = 0;
  };

  Batch& batch_of(const Row& key) {
    std::string name;
    encode_internal(key, name);
    const auto found = batches_.find(name);
    if (found != batches_.end() && std::ssize(found->second.changes) < max_outdated_rows) return found->second;
    if (found != batches_.end() || outdated_rows_ > max_outdated_rows) flush();
    return batches_[name] = {.key = key};
  }

  // Deletions go first, since a new row may take the place of a deleted one in a table.
  void flush() {
    for (auto& [name, batch] : batches_) {
      if (!batch.first) continue;
      batch_ = &batch;
      state_.open(batch.key);
      update_around(*batch.first, !state_.get("a" + batch.first->name).empty());
    }
    for (const bool adds : {false, true})
      for (const auto& [name, batch] : batches_)
        for (const auto& [row, result] : batch.changes)
          if (result.after.has_value() == adds) emit({.key = &batch.key, .timestamp = batch.timestamp}, result);
    batches_.clear();
    outdated_rows_ = 0;
  }

  void emit(const RowChange& change, const Change& result) {
    const auto pointer = [](const std::optional<Row>& row) { return row ? &*row : nullptr; };
    if (!same_rows(pointer(result.before), pointer(result.after)))
      forward(context_, change.replacing(pointer(result.before), pointer(result.after)));
  }

  static std::string reversed(std::string_view name) {
    std::string inverse(name);
    for (char& byte : inverse) byte = static_cast<char>(~byte);
    return inverse;
  }

  RangePosition position_of(const Row& row) {
    if (step_.order.size() != 1) return 0;
    return range_position(sort_values_(row)[0], step_.order[0].order);
  }

  Entry decode(std::string_view name, std::string_view bytes) {
    const Row& parts = state_.decode(bytes, 3, parts_);
    const auto part = [&](std::size_t i) { return Row(parts[i].items().begin(), parts[i].items().end()); };
    Entry entry{std::string(name), part(0), part(1), part(2)};
    entry.position = position_of(entry.row);
    return entry;
  }

  void save(const Entry& entry) {
    value_.clear();
    encode_internal({Value::structure(entry.row), Value::structure(entry.running), Value::structure(entry.results)},
                    value_);
    state_.put("a" + entry.name, value_);
  }

  // Adds or removes a copy of the row, and returns its name; nothing if there is none.
  std::string apply(const Row* row, int sign) {
    if (row == nullptr) return {};
    Entry own{.row = *row, .position = position_of(*row)};
    Row values = sort_values_(own.row);
    unsign_zeros(values);
    for (std::size_t i = 0; i < step_.order.size(); ++i) append_ordered(own.name, values[i], step_.order[i].order);
    value_.clear();
    encode_internal(own.row, value_);
    append_digest(own.name, value_);
    const std::string counter = "c" + own.name;
    std::string_view stored = state_.get(counter);
    const std::int64_t copies = take_number(stored) + sign;
    if (copies < 0) return {};  // a repeat after a crash without transactions
    (sign > 0 ? check_added_ : check_retracted_)(own.row);
    value_.clear();
    if (copies > 0) append_number(value_, copies);
    state_.put(counter, value_);
    append_ordered(own.name, Value::int64(sign > 0 ? copies : copies + 1), {});
    if (!step_.limit) state_.put("d" + reversed(own.name), sign > 0 ? "\1" : "");
    if (sign > 0) {
      save(own);
    } else {
      batch_->changes.try_emplace(own.name, Change{decode(own.name, state_.get("a" + own.name)).output()});
      state_.put("a" + own.name, {});
    }
    if (combines_) {
      if (!batch_->first || own.name < batch_->first->name) batch_->first = own;
    } else if (step_.limit) {
      update_first_rows();
    } else {
      update_around(own, sign > 0);
    }
    return own.name;
  }

  static bool is_within(const Reach& reach, const Entry& from, const Entry& other, std::size_t between) {
    if (reach.is_unbounded || static_cast<std::int64_t>(between) < reach.rows) return true;
    if (!reach.range) return false;
    const RangePosition distance = std::max(other.position - from.position, from.position - other.position);
    return from.sort_key() == other.sort_key() || (*reach.range > 0 && distance <= *reach.range);
  }

  bool has_room(const std::vector<Entry>& entries) {
    if (entries.size() < max_touched_rows) return true;
    context_.fail(fmt::format(
        "A row changes the OVER result of more than {} other rows. Use a PARTITION BY that yields smaller partitions.",
        max_touched_rows));
    return false;
  }

  // The rows on one side, the nearest first: those whose results may change, the rest of their frames, and one more.
  // Returns the number of the first kind.
  std::size_t read_side(const Entry& own, bool is_earlier, std::vector<Entry>& entries) {
    Reach touched = is_earlier ? later_ : earlier_;
    touched.is_unbounded = is_earlier ? later_.is_unbounded : has_running_state_;
    const Reach& framed = is_earlier ? earlier_ : later_;
    std::size_t count = 0;
    state_.scan(
        is_earlier ? "d" + reversed(own.name) : "a" + own.name, [&](std::string_view key, std::string_view value) {
          const std::string name = is_earlier ? reversed(key.substr(1)) : std::string(key.substr(1));
          if (name == own.name) return true;
          const std::size_t between = entries.size();
          entries.push_back(decode(name, is_earlier ? state_.get("a" + name) : value));
          if (count == between && is_within(touched, own, entries.back(), between)) {
            ++count;
          } else if (!is_within(framed, count > 0 ? entries[count - 1] : own, entries.back(), between - count)) {
            return false;
          }
          return has_room(entries);
        });
    return count;
  }

  void update_around(const Entry& own, bool is_added) {
    std::vector<Entry> entries, later;
    const std::size_t touched = read_side(own, true, entries);
    const std::size_t first = entries.size() - touched;
    std::ranges::reverse(entries);
    if (is_added) entries.push_back(own);
    const std::size_t end = entries.size() + read_side(own, false, later);
    std::ranges::move(later, std::back_inserter(entries));
    update(entries, first, end);
  }

  void update_first_rows() {
    std::vector<Entry> entries;
    Value ranks;
    state_.scan("a", [&](std::string_view key, std::string_view value) {
      Entry entry = decode(key.substr(1), value);
      ranks = next_rank_state(ranks, entry.sort_key() <=> (entries.empty() ? entry : entries.back()).sort_key());
      const bool is_beyond = rank_result(step_.functions[0].kind, ranks).as_int() > *step_.limit;
      if (is_beyond && entry.results.empty()) return false;
      entries.push_back(std::move(entry));
      return has_room(entries);
    });
    update(entries, 0, entries.size());
  }

  void update(std::vector<Entry>& entries, std::size_t first, std::size_t end) {
    std::vector<OverRow> rows(entries.size());
    for (std::size_t i = 0; i < rows.size(); ++i) {
      for (const RowProjector& of : arguments_) rows[i].arguments.push_back(of(entries[i].row));
      if (i > 0) rows[i].peer_group = rows[i - 1].peer_group + (entries[i - 1].sort_key() != entries[i].sort_key());
      rows[i].position = entries[i].position;
      rows[i].running = entries[i].running;
    }
    if (const Result<void> done = evaluate_over(step_.functions, rows, first, end); !done)
      return context_.fail(done.error().text);
    for (std::size_t i = first; i < end; ++i) {
      Entry& entry = entries[i];
      if (step_.limit && rows[i].results[0].as_int() > *step_.limit) rows[i].results.clear();
      if (same_rows(&entry.running, &rows[i].running) && same_rows(&entry.results, &rows[i].results)) continue;
      Change& change = batch_->changes.try_emplace(entry.name, Change{entry.output()}).first->second;
      entry.running = std::move(rows[i].running);
      entry.results = std::move(rows[i].results);
      change.after = entry.output();
      save(entry);
    }
  }

  streams::ProcessorContext& context_;
  KeyedState state_;
  OverStep step_;
  bool changes_;
  RowProjector sort_values_, check_added_, check_retracted_;
  std::vector<RowProjector> arguments_;
  Reach earlier_, later_;
  bool has_running_state_ = false;
  bool combines_ = false;
  Batch single_;                          // if it does not
  std::map<std::string, Batch> batches_;  // by key
  Batch* batch_ = nullptr;                // that of the open key
  std::int64_t outdated_rows_ = 0;        // the sum of their sizes
  Row parts_;
  std::string value_;
};

}  // namespace

streams::NodeId add_changing_over(const OverStep& step, const StepInput& input, const OperatorContext& context) {
  return add_operator<OverOperator>(context.graph, input.node, step.store, with_delay(step, context.graph, input.node),
                                    input, context.log, context.may_combine);
}

}  // namespace highwater::sql
