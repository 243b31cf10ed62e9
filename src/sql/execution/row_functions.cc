#include "sql/execution/row_functions.h"

#include <algorithm>
#include <array>

#include "sql/formats/internal_format.h"

namespace highwater::sql {
namespace {

using streams::Event;

class RowEvaluator {
 public:
  RowEvaluator(BoundExprs expressions, ProcessingLog log)
      : expressions_(std::move(expressions)), log_(std::move(log)), result_(expressions_.size()) {
    for (const BoundExpr& expression : expressions_) {
      columns_.push_back(expression ? expression.column() : std::nullopt);
      is_prefix_ = is_prefix_ && columns_.back() == columns_.size() - 1;
    }
  }

  // Whether evaluate() would return a copy of the row.
  bool keeps(const void* input) const {
    return is_prefix_ && input != nullptr && row_at(input).size() == result_.size();
  }

  // As evaluate(), but a single column is not copied.
  std::span<const Value> view(const void* input) {
    if (input == nullptr || columns_.size() != 1 || !columns_[0]) return evaluate(input);
    return {&row_at(input)[*columns_[0]], 1};
  }

  // Without an input, or for an unbound expression, the result is NULL.
  const Row& evaluate(const void* input) {
    has_failed_ = false;
    for (std::size_t i = 0; i < result_.size(); ++i) {
      if (input != nullptr && columns_[i]) {
        result_[i] = row_at(input)[*columns_[i]];
        continue;
      }
      result_[i] = input != nullptr && expressions_[i] ? expressions_[i].evaluate(row_at(input), error_) : Value();
      if (error_.empty()) continue;
      has_failed_ = true;
      log_({.text = std::exchange(error_, {}), .is_of_value = true, .row = row_at(input)});
    }
    return result_;
  }

  // In the last call of evaluate().
  bool has_failed() const { return has_failed_; }

 private:
  BoundExprs expressions_;
  ProcessingLog log_;
  Row result_;
  std::vector<std::optional<std::size_t>> columns_;  // of the expressions that are only a column
  bool is_prefix_ = true;                            // they are the first columns of the input, in order
  std::string error_;
  bool has_failed_ = false;
};

// Aggregators cannot return errors, so a failure is reported when the state is checked or serialized.
struct GroupState {
  Row states;
  std::unique_ptr<Failure> failure;

  void check(const Result<void>& result) {
    if (!result) failure = std::make_unique<Failure>(result.error());
  }
};

class GroupStateCodec final : public streams::Codec {
 public:
  explicit GroupStateCodec(std::size_t width) : width_(width) {}

  std::unique_ptr<Codec> clone() const override { return std::make_unique<GroupStateCodec>(width_); }
  void* create() const override { return new GroupState; }
  void destroy(void* object) const override { delete static_cast<GroupState*>(object); }

  streams::Result<bool> encode(const void* object, std::string& out) override {
    const auto& group = *static_cast<const GroupState*>(object);
    if (group.failure) return bad_record(group.failure->text);
    encode_internal(group.states, out);
    return true;
  }

  streams::Result<bool> decode(std::string_view bytes, void* object) override {
    return decode_internal(bytes, width_, static_cast<GroupState*>(object)->states);
  }

 private:
  std::size_t width_;
};

std::function<void(const Event&, void*)> group_updater(const AggregateStep& step, const ProcessingLog& log,
                                                       decltype(&Aggregate::add) update) {
  std::vector<RowEvaluator> arguments;
  arguments.reserve(step.aggregates.size());
  for (const BoundAggregate& call : step.aggregates) arguments.emplace_back(call.arguments, log);
  return [calls = step.aggregates, arguments, update](const Event& event, void* object) mutable {
    auto& group = *static_cast<GroupState*>(object);
    for (std::size_t i = 0; i < calls.size(); ++i)
      group.check((*calls[i].function.*update)(group.states[i], arguments[i].view(event.value)));
  };
}

void copy_or_clear(const void* from, std::span<Value> to) {
  for (std::size_t i = 0; i < to.size(); ++i) to[i] = from != nullptr ? row_at(from)[i] : Value();
}

}  // namespace

streams::Mapper row_projector(const BoundExprs& columns, const ProcessingLog& log, FailedRows failed) {
  return [evaluator = RowEvaluator(columns, log), failed](const Event& event) mutable -> const void* {
    if (evaluator.keeps(event.value)) return event.value;
    const Row& row = evaluator.evaluate(event.value);
    return evaluator.has_failed() && failed == FailedRows::left_out ? nullptr : &row;
  };
}

streams::Predicate row_predicate(const BoundExpr& predicate, const ProcessingLog& log) {
  return [predicate, log, error = std::string()](const Event& event) mutable {
    const bool passes = predicate.test(row_at(event.value), error);
    if (!error.empty()) log({.text = std::exchange(error, {}), .is_of_value = true, .row = row_at(event.value)});
    return passes;
  };
}

streams::Selector row_selector(const BoundExpr& predicate, const streams::Mapper& reader) {
  return [predicate, reader, copies = std::vector<Row>()](std::span<const Event> events,
                                                          std::span<const void*> values) mutable {
    std::array<std::span<const Value>, streams::Selection::max_events> rows;
    RowSet present = 0;
    if (reader) copies.resize(events.size());
    for (std::size_t i = 0; i < events.size(); ++i) {
      if (events[i].value == nullptr) continue;
      values[i] = reader ? &(copies[i] = row_at(reader(events[i]))) : events[i].value;
      rows[i] = row_at(values[i]);
      present |= RowSet{1} << i;
    }
    const Truths truths = predicate.test_rows(rows, present);
    return streams::Selection{.accepted = truths.is_true, .rejected = truths.is_false};
  };
}

streams::Mapper key_selector(const RekeyStep& step, const ProcessingLog& log) {
  return [of_row = RowEvaluator(step.key, log), of_key = RowEvaluator(step.from_old_key, log), log,
          drops_nulls = step.drops_nulls](const Event& event) mutable -> const void* {
    const Row& key = event.value != nullptr ? of_row.evaluate(event.value) : of_key.evaluate(event.key);
    if (drops_nulls && std::ranges::any_of(key, &Value::is_null)) {
      log({.text = "A GROUP BY expression is NULL, so the row is not aggregated."});
      return nullptr;
    }
    return key.empty() || (key.size() == 1 && key[0].is_null()) ? nullptr : &key;
  };
}

streams::Transform row_exploder(const ExplodeStep& step, const ProcessingLog& log) {
  return [functions = RowEvaluator(step.functions, log), row = Row()](Event event, streams::Output& out) mutable {
    if (event.value == nullptr) return;
    const Row& lists = functions.evaluate(event.value);
    std::size_t longest = 0;
    for (const Value& list : lists) longest = std::max(longest, list.size());
    row = row_at(event.value);
    event.value = &row;
    const std::size_t width = row.size();
    for (std::size_t i = 0; i < longest; ++i) {
      row.resize(width);
      for (const Value& list : lists) row.push_back(i < list.size() ? list[i] : Value());
      out.forward(event);
    }
  };
}

SourceSet missing_sources(const Row& row, std::size_t width) {
  return row.size() > width && !row[width].is_null() ? static_cast<SourceSet>(row[width].as_int()) : 0;
}

streams::Joiner row_joiner(const JoinStep& step, std::size_t left_width, std::size_t right_width,
                           const MissingSources& missing) {
  // A RIGHT join runs as a LEFT join with its inputs exchanged.
  return [row = Row(), width = left_width + right_width + (step.appends_key ? 1 : 0), left_width, right_width, missing,
          exchanged = step.join.kind == JoinKind::right](const Event& event, const void* left,
                                                         const void* right) mutable -> const void* {
    if (exchanged) std::swap(left, right);
    SourceSet absent = left != nullptr ? missing_sources(row_at(left), left_width) : missing.joined - 1;
    if (left != nullptr && (absent & missing.tested) != 0) right = nullptr;
    if (right == nullptr) absent |= missing.joined;
    absent &= missing.tested_later;
    row.resize(width);
    const std::span<Value> all = row;
    copy_or_clear(left, all.first(left_width));
    copy_or_clear(right, all.subspan(left_width, right_width));
    copy_or_clear(event.key, all.subspan(left_width + right_width));
    if (absent != 0) row.push_back(Value::int64(static_cast<std::int64_t>(absent)));
    return &row;
  };
}

streams::Aggregator row_aggregator(const AggregateStep& step, const ProcessingLog& log) {
  const auto initialize = [calls = step.aggregates](void* object) {
    Row& states = static_cast<GroupState*>(object)->states;
    states.resize(calls.size());
    for (std::size_t i = 0; i < calls.size(); ++i) states[i] = calls[i].function->initial();
  };
  const auto merge = [calls = step.aggregates](void* object, const void* other) {
    auto& group = *static_cast<GroupState*>(object);
    const auto& later = *static_cast<const GroupState*>(other);
    if (later.failure) group.check(std::unexpected(*later.failure));
    for (std::size_t i = 0; i < calls.size(); ++i)
      group.check(calls[i].function->merge(group.states[i], later.states[i]));
  };
  const auto check = [](const void* object) -> streams::Result<void> {
    if (const auto& failure = static_cast<const GroupState*>(object)->failure) return bad_record(failure->text);
    return {};
  };
  return {.initialize = initialize,
          .add = group_updater(step, log, &Aggregate::add),
          .subtract = group_updater(step, log, &Aggregate::undo),
          .merge = merge,
          .check = check};
}

CodecPtr aggregate_codec(const AggregateStep& step) {
  return std::make_shared<GroupStateCodec>(step.aggregates.size());
}

streams::Mapper aggregate_reader(const AggregateStep& step) {
  return [calls = step.aggregates, windowed = step.window.has_value(),
          row = Row()](const Event& event) mutable -> const void* {
    const Row& states = static_cast<const GroupState*>(event.value)->states;
    row = row_at(event.key);
    for (std::size_t i = 0; i < calls.size(); ++i) row.push_back(calls[i].function->result(states[i]));
    if (windowed) row.insert(row.end(), {Value::int64(event.window.start), Value::int64(event.window.end)});
    return &row;
  };
}

}  // namespace highwater::sql
