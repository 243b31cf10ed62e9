// ROW_NUMBER() with a limit. Each key has one entry that lists its first rows in order. If rows can be retracted, or
// the list is long, it has only their sort keys, and each row is an entry of its own.
#include <algorithm>

#include "sql/execution/keyed_state.h"
#include "sql/execution/relational_operators.h"
#include "sql/execution/row_functions.h"
#include "sql/execution/timer_queue.h"
#include "sql/formats/internal_format.h"

namespace highwater::sql {
namespace {

// An entry must fit into a record of the changelog.
constexpr std::size_t max_listed_rows = 16;

bool is_time(const Value& value, std::int64_t time) {
  return (value.type() == serde::Type::int64 || value.type() == serde::Type::timestamp) && value.as_int() == time;
}

class RankOperator {
 public:
  RankOperator(streams::ProcessorContext& context, const RankStep& step, const StepInput& input,
               const ProcessingLog& log)
      : context_(context),
        state_(context, step.store, step.expiry),
        timers_(context, step.store, step.ttl, input.key_width),
        order_(step.order),
        sort_values_(sort_projector(step.order, input.changes ? for_added_rows(log) : log)),
        retracted_sort_values_(sort_projector(step.order, for_retracted_rows(log))),
        limit_(static_cast<std::size_t>(step.limit)),
        input_(input),
        lists_rows_(!input.changes && limit_ <= max_listed_rows),
        expiry_(step.expiry) {}

  void process(RowChange change) {
    timers_.advance(change.timestamp, [&](const Row& key, std::int64_t horizon) {
      return sweep({.key = &key, .timestamp = change.timestamp}, horizon);
    });
    if (!state_.open(*change.key)) return context_.drop(streams::DropCause::expired);
    describe(change, change.new_row, added_);
    const std::string_view stored = state_.get({});
    if (!input_.changes && ranks_beyond(stored)) return;
    const std::int64_t listed_time = load(stored);
    if (before_.empty()) timers_.start(*change.key, change.timestamp);
    describe(change, input_.changes ? change.old_row : nullptr, removed_);
    identify(added_);
    identify(removed_);
    if (added_.row != nullptr) add();
    if (removed_.row != nullptr) remove();
    if (std::ranges::equal(before_, std::span(after_).first(std::min(after_.size(), limit_)), {}, &Listed::name,
                           &Listed::name))
      return;
    take_later_time(change, listed_time, context_, expiry_);
    const std::string_view displaced = after_.size() > limit_ ? after_.back().name : std::string_view();
    after_.resize(std::min(after_.size(), limit_));
    save(change.timestamp);
    emit_changes(change);
    if (!displaced.empty() && !input_.changes && !lists_rows_) count(displaced, {}, -1);
  }

 private:
  struct Listed {
    std::string_view name;  // sorts like the row
    std::string_view bytes;
  };
  struct Candidate {
    const Row* row = nullptr;
    std::string name;
    std::string bytes;
    std::size_t sorted_size = 0;  // of the name without its digest
    bool is_by_time = false;      // a stream is deduplicated by its timestamps
  };

  std::optional<std::int64_t> sweep(const RowChange& change, std::int64_t horizon) {
    state_.open(*change.key);
    if (const std::int64_t changed = load(state_.get({})); changed > horizon) return changed;
    after_.clear();
    added_.name.clear();
    emit_changes(change);
    state_.clear();
    return std::nullopt;
  }

  void describe(const RowChange& change, const Row* row, Candidate& candidate) {
    candidate.row = row;
    candidate.name.clear();
    if (row == nullptr) return;
    const Row& values = (&candidate == &removed_ ? retracted_sort_values_ : sort_values_)(*row);
    candidate.name = "r";
    for (std::size_t i = 0; i < order_.size(); ++i) append_ordered(candidate.name, values[i], order_[i].order);
    if (!input_.changes) append_ordered(candidate.name, Value::int64(change.timestamp), {});
    candidate.sorted_size = candidate.name.size();
    candidate.is_by_time = lists_rows_ && limit_ == 1 && order_.size() == 1 && is_time(values[0], change.timestamp);
  }

  // Ties are broken by the row itself, so that the result does not depend on the order of arrival; but see add().
  static void identify(Candidate& candidate) {
    if (candidate.row == nullptr) return;
    candidate.bytes.clear();
    encode_internal(*candidate.row, candidate.bytes);
    append_digest(candidate.name, candidate.bytes);
  }

  // Whether the list is full and added_ sorts after it, whatever its digest. That holds for most rows of a stream.
  bool ranks_beyond(std::string_view list) const {
    take_number(list);
    std::string_view last;
    std::size_t size = 0;
    for (; !list.empty(); ++size) {
      last = take_text(list);
      take_text(list);
    }
    return size >= limit_ && added_.name > last;
  }

  std::int64_t load(std::string_view stored) {
    list_ = stored;
    std::string_view in = list_;
    const std::int64_t timestamp = take_number(in);
    before_.clear();
    while (!in.empty()) before_.push_back({take_text(in), take_text(in)});
    after_ = before_;
    return timestamp;
  }

  void save(std::int64_t timestamp) {
    value_.clear();
    if (!after_.empty()) append_number(value_, timestamp);
    for (const Listed& listed : after_) {
      append_text(value_, listed.name);
      append_text(value_, listed.bytes);
    }
    state_.put({}, value_);
  }

  // Changes the number of copies of a row. Returns false if there is none to remove.
  bool count(std::string_view name, std::string_view bytes, int sign) {
    std::string_view stored = state_.get(name);
    const std::int64_t copies = take_number(stored) + sign;
    if (copies < 0) return false;
    value_.clear();
    if (copies > 0) {
      append_number(value_, copies);
      value_ += stored.empty() ? bytes : stored;
    }
    state_.put(name, value_);
    return true;
  }

  void add() {
    // Within a millisecond, only the order of arrival tells which row is the first or the latest.
    const std::string_view sorted = std::string_view(added_.name).substr(0, added_.sorted_size);
    if (added_.is_by_time && !after_.empty() && after_[0].name.starts_with(sorted)) {
      if (order_[0].order.descends) after_[0] = {added_.name, added_.bytes};
      return;
    }
    const auto place = std::ranges::upper_bound(after_, std::string_view(added_.name), {}, &Listed::name);
    const bool is_listed = place != after_.end() || after_.size() < limit_;
    if (is_listed) after_.insert(place, {added_.name, lists_rows_ ? added_.bytes : std::string_view()});
    if (input_.changes || (is_listed && !lists_rows_)) count(added_.name, added_.bytes, 1);
  }

  void remove() {
    if (!count(removed_.name, {}, -1)) return;  // a repeat after a crash without transactions
    const auto place = std::ranges::find(after_, std::string_view(removed_.name), &Listed::name);
    if (place == after_.end()) return;
    after_.erase(place);
    if (after_.size() < limit_ && before_.size() == limit_) list_next();
  }

  void list_next() {
    const std::string_view last = after_.empty() ? "r" : after_.back().name;
    const std::int64_t listed = std::ranges::count(after_, last, &Listed::name);
    state_.scan(last, [&](std::string_view name, std::string_view value) {
      if (name == last && take_number(value) <= listed) return true;
      after_.push_back({next_name_.assign(name)});
      return false;
    });
  }

  const Row* numbered(const std::vector<Listed>& list, std::size_t index, Row& row) {
    if (index >= list.size()) return nullptr;
    auto [name, bytes] = list[index];
    if (name == added_.name || name == removed_.name) {
      row = name == added_.name ? *added_.row : *removed_.row;
    } else {
      if (!lists_rows_) take_number(bytes = state_.get(name));
      state_.decode(bytes, input_.width, row);
    }
    row.push_back(Value::int64(static_cast<std::int64_t>(index) + 1));
    return &row;
  }

  // A row that moves gets its new number before it loses the old one, so a table by the row's own key never lacks it.
  void emit_changes(const RowChange& change) {
    const auto first = std::ranges::mismatch(before_, after_, {}, &Listed::name, &Listed::name).in2;
    const bool moves_down = first != after_.end() && first->name == added_.name;
    const std::size_t size = std::max(before_.size(), after_.size());
    for (std::size_t step = 0; step < size; ++step) {
      const std::size_t i = moves_down ? size - 1 - step : step;
      if (i < before_.size() && i < after_.size() && before_[i].name == after_[i].name) continue;
      forward(context_, change.replacing(numbered(before_, i, old_), numbered(after_, i, new_)));
    }
  }

  streams::ProcessorContext& context_;
  KeyedState state_;
  KeyTimers timers_;
  std::vector<SortColumn> order_;
  RowProjector sort_values_, retracted_sort_values_;
  std::size_t limit_;
  StepInput input_;
  bool lists_rows_;
  std::optional<Expiry> expiry_;
  Candidate added_, removed_;
  std::vector<Listed> before_, after_;
  std::string list_, next_name_, value_;
  Row old_, new_;
};

// Stores only the timestamp of each key's first row.
class FirstRowOperator {
 public:
  FirstRowOperator(streams::ProcessorContext& context, const RankStep& step, const StepInput& input)
      : context_(context),
        state_(context, step.store, step.expiry),
        timers_(context, step.store, step.ttl, input.key_width),
        is_ordered_(!step.order.empty()) {}

  void process(const RowChange& change) {
    timers_.advance(change.timestamp, [this](const Row& key, std::int64_t) {
      state_.open(key);
      state_.put({}, {});
      return std::optional<std::int64_t>();
    });
    if (!state_.open(*change.key)) return context_.drop(streams::DropCause::expired);
    if (std::string_view stored = state_.get({}); !stored.empty()) {
      if (is_ordered_ && change.timestamp < take_number(stored)) context_.drop(streams::DropCause::late);
      return;
    }
    std::string time;
    append_number(time, change.timestamp);
    state_.put({}, time);
    timers_.start(*change.key, change.timestamp);
    row_ = *change.new_row;
    row_.push_back(Value::int64(1));
    forward(context_, change.adding(&row_));
  }

 private:
  streams::ProcessorContext& context_;
  KeyedState state_;
  KeyTimers timers_;
  bool is_ordered_;  // DISTINCT is not: any of its rows is as good as the first
  Row row_;
};

}  // namespace

RowProjector sort_projector(std::span<const SortColumn> order, const ProcessingLog& log) {
  BoundExprs expressions;
  for (const SortColumn& column : order) expressions.push_back(column.expr);
  return {expressions, log};
}

streams::NodeId add_rank(const RankStep& step, const StepInput& input, const OperatorContext& context) {
  const RankStep delayed = with_delay(step, context.graph, input.node);
  if (step.keeps_first) return add_operator<FirstRowOperator>(context.graph, input.node, step.store, delayed, input);
  return add_operator<RankOperator>(context.graph, input.node, step.store, delayed, input, context.log);
}

}  // namespace highwater::sql
