// GROUP BY with FILTER and DISTINCT. The streams library aggregates streams; GroupOperator is for rows that change,
// and for groups that expire with a window of the input. Distinct values are entries of their own, so a group may have
// any number of them.
#include <algorithm>
#include <map>

#include "common/foundation/base/check.h"
#include "sql/execution/keyed_state.h"
#include "sql/execution/relational_operators.h"
#include "sql/execution/row_functions.h"
#include "sql/execution/timer_queue.h"
#include "sql/expression/gated_aggregate.h"
#include "sql/formats/internal_format.h"
#include "sql/types/scales.h"
#include "streams/operators/task_context.h"

namespace highwater::sql {
namespace {

using streams::Event;
using streams::NodeId;

// The expressions of a call.
struct CallInputs {
  CallInputs(const GroupCall& call, const ProcessingLog& log)
      : arguments(call.aggregate.arguments, log),
        filter(call.filter, log),
        is_distinct(call.distinct_set.has_value()) {}

  bool accepts(const Row* row) const { return row != nullptr && filter(*row); }
  const Row& arguments_of(const Row* row) {
    const Row& values = arguments(*row);
    if (!is_distinct) return values;
    distinct_values = values;
    unsign_zeros(distinct_values);
    return distinct_values;
  }

  RowProjector arguments;
  RowCondition filter;
  bool is_distinct;
  Row distinct_values;
};

// Gives equal arguments the same bytes.
Row as_distinct_key(Row arguments, const GroupCall& call) {
  if (!call.distinct_keys.empty()) {
    Row keys;
    std::string error;
    for (const BoundExpr& key : call.distinct_keys) keys.push_back(key.evaluate(arguments, error));
    return error.empty() ? keys : arguments;
  }
  for (std::size_t i = 0; i < arguments.size(); ++i)
    arguments[i] = with_full_scales(std::move(arguments[i]), call.aggregate.arguments[i].type());
  return arguments;
}

std::vector<CallInputs> inputs_of(const GroupStep& step, const ProcessingLog& log) {
  std::vector<CallInputs> inputs;
  inputs.reserve(step.calls.size());
  for (const GroupCall& call : step.calls) inputs.emplace_back(call, log);
  return inputs;
}

// Stores the number of rows, a timestamp and the states of each group.
class GroupOperator {
 public:
  GroupOperator(streams::ProcessorContext& context, const GroupStep& step, const StepInput& input,
                const ProcessingLog& log)
      : context_(context),
        state_(context, step.store, step.expiry),
        timers_(context, step.store, step.ttl, input.key_width),
        calls_(step.calls),
        inputs_(inputs_of(step, input.changes ? for_added_rows(log) : log)),
        retracted_inputs_(inputs_of(step, for_retracted_rows(log))),
        changes_(input.changes),
        keeps_empty_(step.keeps_empty),
        expiry_(step.expiry) {}

  void process(RowChange change) {
    timers_.advance(change.timestamp, [&](const Row& key, std::int64_t horizon) {
      return sweep({.key = &key, .timestamp = change.timestamp}, horizon);
    });
    if (!state_.open(*change.key)) return context_.drop(streams::DropCause::expired);
    std::string_view stored = state_.get({});
    const bool has_existed = !stored.empty();
    std::int64_t rows = take_number(stored);
    take_later_time(change, take_number(stored), context_, expiry_);
    const Row* removed = changes_ && rows > 0 ? change.old_row : nullptr;
    if (has_existed) {
      state_.decode(stored, calls_.size(), states_);
    } else {
      states_.clear();
      for (const GroupCall& call : calls_) states_.push_back(call.aggregate.function->initial());
    }
    if (rows == 0 && change.new_row != nullptr) timers_.start(*change.key, change.timestamp);
    const Row* before = has_existed ? results(change, old_) : nullptr;
    for (std::size_t i = 0; i < calls_.size(); ++i) update(i, removed, change.new_row);
    rows += (change.new_row != nullptr ? 1 : 0) - (removed != nullptr ? 1 : 0);
    value_.clear();
    const bool exists = rows > 0 || keeps_empty_;
    if (exists) {
      append_number(value_, rows);
      append_number(value_, change.timestamp);
      encode_internal(states_, value_);
    }
    state_.put({}, value_);
    const Row* after = exists ? results(change, new_) : nullptr;
    if (!same_rows(before, after)) forward(context_, change.replacing(before, after));
  }

 private:
  std::optional<std::int64_t> sweep(const RowChange& change, std::int64_t horizon) {
    state_.open(*change.key);
    std::string_view stored = state_.get({});
    if (take_number(stored) == 0) return std::nullopt;
    if (const std::int64_t changed = take_number(stored); changed > horizon) return changed;
    state_.decode(stored, calls_.size(), states_);
    state_.clear();
    forward(context_, change.removing(results(change, old_)));
    return std::nullopt;
  }

  const Row* results(const RowChange& change, Row& row) const {
    row = *change.key;
    for (std::size_t i = 0; i < calls_.size(); ++i) row.push_back(calls_[i].aggregate.function->result(states_[i]));
    return &row;
  }

  void update(std::size_t call, const Row* removed, const Row* added) {
    const bool removes = retracted_inputs_[call].accepts(removed);
    const bool adds = inputs_[call].accepts(added);
    if (changes_ && calls_[call].extreme != GroupCall::Extreme::none) {
      // In this order, a value that improves needs no search.
      if (adds) update_extreme(call, inputs_[call].arguments_of(added), 1);
      if (removes) update_extreme(call, retracted_inputs_[call].arguments_of(removed), -1);
    } else {
      if (removes) update_state(call, retracted_inputs_[call].arguments_of(removed), -1);
      if (adds) update_state(call, inputs_[call].arguments_of(added), 1);
    }
  }

  std::size_t start_name(std::size_t call) {
    append_number(name_.assign(1, 'v'), static_cast<std::int64_t>(call));
    return name_.size();
  }

  // Counts the rows with the value of name_. Returns whether this was the first or the last one.
  bool count(int sign, const Row* kept) {
    std::string_view stored = state_.get(name_);
    const std::int64_t copies = take_number(stored) + sign;
    value_.clear();
    if (copies > 0) append_number(value_, copies);
    if (copies > 0 && kept != nullptr) encode_internal(*kept, value_);
    state_.put(name_, value_);
    return copies == (sign > 0 ? 1 : 0);
  }

  void update_state(std::size_t call, const Row& arguments, int sign) {
    if (!calls_[call].distinct_set) return apply(call, arguments, sign);
    start_name(call);
    if (calls_[call].distinct_keys.empty() &&
        std::ranges::none_of(calls_[call].aggregate.arguments, contains_varying_scale, &BoundExpr::type)) {
      encode_internal(arguments, name_);
    } else if (changes_) {
      return update_spellings(call, arguments, sign);
    } else {
      encode_internal(as_distinct_key(arguments, calls_[call]), name_);
    }
    if (count(sign, nullptr)) apply(call, arguments, sign);
  }

  // Equal values, such as 1.0 and 1.00, are counted apart. The function gets the first of those entries.
  void update_spellings(std::size_t call, const Row& arguments, int sign) {
    const Row key = as_distinct_key(arguments, calls_[call]);
    encode_internal(key, name_);
    const std::string prefix = name_;
    const auto first_entry = [&](Row& row) {
      const Row* found = nullptr;
      state_.scan(prefix, [&](std::string_view name, std::string_view) {
        if (name.starts_with(prefix))
          found = name == prefix ? &key : &state_.decode(name.substr(prefix.size()), key.size(), row);
        return false;
      });
      return found;
    };
    Row earlier, later;
    const Row* before = first_entry(earlier);
    if (!calls_[call].distinct_keys.empty() || compare_scales(arguments, key) != 0) encode_internal(arguments, name_);
    if (!count(sign, nullptr)) return;
    const Row* after = first_entry(later);
    if (same_rows(before, after)) return;
    if (before != nullptr) apply(call, *before, -1);
    if (after != nullptr) apply(call, *after, 1);
  }

  void apply(std::size_t call, const Row& arguments, int sign) {
    const Aggregate& function = *calls_[call].aggregate.function;
    const Result<void> done =
        sign > 0 ? function.add(states_[call], arguments) : function.undo(states_[call], arguments);
    if (!done) context_.fail(done.error().text);
  }

  void update_extreme(std::size_t call, const Row& arguments, int sign) {
    if (arguments[0].is_null()) return;
    const std::size_t prefix_size = start_name(call);
    append_ordered(name_, arguments[0], {.descends = calls_[call].extreme == GroupCall::Extreme::maximum});
    // A result must have the scale of a present row.
    if (const Type& type = calls_[call].aggregate.arguments[0].type();
        has_varying_scale(type) && arguments[0].as_decimal().scale() < type.scale())
      append_number(name_, arguments[0].as_decimal().scale());
    if (!count(sign, &arguments)) return;
    if (sign > 0) return update_state(call, arguments, sign);
    if (arguments[0] != states_[call]) return;
    states_[call] = {};
    state_.scan(name_, [&](std::string_view name, std::string_view value) {
      take_number(value);
      if (name.starts_with(std::string_view(name_).substr(0, prefix_size)))
        states_[call] = state_.decode(value, 1, found_)[0];
      return false;
    });
  }

  streams::ProcessorContext& context_;
  KeyedState state_;
  KeyTimers timers_;
  std::vector<GroupCall> calls_;
  std::vector<CallInputs> inputs_, retracted_inputs_;
  bool changes_;
  bool keeps_empty_;
  std::optional<Expiry> expiry_;
  Row states_, old_, new_, found_;
  std::string name_, value_;
};

// Precedes the library's aggregate. It appends a value to the row for each call with DISTINCT: whether the row is the
// first with its arguments, or, with windows, an array of the starts of those in which it is.
class DistinctOperator {
 public:
  DistinctOperator(streams::ProcessorContext& context, const GroupStep& step, const ProcessingLog& log)
      : context_(context),
        state_(context, step.store + "-distinct", step.expiry),
        window_(step.window),
        calls_(step.calls),
        inputs_(inputs_of(step, log)) {
    std::map<std::size_t, std::vector<std::size_t>> sets;
    for (std::size_t i = 0; i < step.calls.size(); ++i)
      if (step.calls[i].distinct_set) sets[*step.calls[i].distinct_set].push_back(i);
    for (auto& [first, calls] : sets) sets_.push_back(std::move(calls));
  }

  void process(const RowChange& change) {
    row_ = *change.new_row;
    const std::size_t width = row_.size();
    row_.resize(width + inputs_.size());
    if (!window_) {
      state_.open(*change.key);
      find_new(change.new_row, [&](std::size_t call) { row_[width + call] = Value::boolean(true); });
    } else {
      std::vector<Row> starts(inputs_.size());
      const std::int64_t advance = window_->advance;
      const std::int64_t first =
          std::max<std::int64_t>(0, change.timestamp - window_->size + advance) / advance * advance;
      for (std::int64_t start = first; start <= change.timestamp; start += advance) {
        // The aggregate counts the row as late if its window has expired.
        if (state_.open(*change.key, start))
          find_new(change.new_row, [&](std::size_t call) { starts[call].push_back(Value::int64(start)); });
      }
      for (std::size_t i = 0; i < starts.size(); ++i)
        if (!starts[i].empty()) row_[width + i] = Value::array(std::move(starts[i]));
    }
    forward(context_, change.adding(&row_));
  }

 private:
  // Calls with the same arguments share an entry, which has a byte for each.
  template <class Report>
  void find_new(const Row* row, const Report& report) {
    for (const std::vector<std::size_t>& calls : sets_) {
      name_.clear();
      append_number(name_, static_cast<std::int64_t>(calls[0]));
      encode_internal(as_distinct_key(inputs_[calls[0]].arguments_of(row), calls_[calls[0]]), name_);
      seen_ = state_.get(name_);
      seen_.resize(calls.size());
      bool has_changed = false;
      for (std::size_t i = 0; i < calls.size(); ++i) {
        if (seen_[i] != '\0' || !inputs_[calls[i]].accepts(row)) continue;
        seen_[i] = '\1';
        has_changed = true;
        report(calls[i]);
      }
      if (has_changed) state_.put(name_, seen_);
    }
  }

  streams::ProcessorContext& context_;
  KeyedState state_;
  std::optional<WindowClause> window_;
  std::vector<GroupCall> calls_;
  std::vector<CallInputs> inputs_;
  std::vector<std::vector<std::size_t>> sets_;
  Row row_;
  std::string name_, seen_;
};

BoundAggregate gated(const GroupCall& call, std::size_t mark_slot) {
  BoundExpr gate = call.filter;
  if (call.distinct_set) {
    const Scope marks{[&](const Expr&) { return Slot{mark_slot, TypeKind::boolean}; }};
    gate = bind_expression(*make_column("", "MARK"), marks).value_or(BoundExpr());
  }
  return gate_aggregate(call.aggregate, gate);
}

// Turns DistinctOperator's arrays into the marks for the window that is being updated.
void select_window_marks(streams::Aggregator& aggregator, std::size_t width) {
  aggregator.add = [add = aggregator.add, width, row = Row()](const Event& event, void* state) mutable {
    row = row_at(event.value);
    for (Value& mark : std::span(row).subspan(width))
      mark = Value::boolean(std::ranges::binary_search(mark.items(), event.window.start, {}, &Value::as_int));
    add(RowChange::of(event).adding(&row).event(), state);
  };
}

// The library's aggregate drops an event without a value.
constexpr char no_row = 0;

// Sends the aggregate of the empty key an event that adds nothing, unless it has its row.
NodeId add_initial_event(const GroupStep& step, NodeId input, const void* value, streams::Graph& graph) {
  const auto create = [name = graph.body().scoped(step.store), value](streams::ProcessorContext& processor) {
    streams::TaskContext& context = streams::TaskContext::of(processor);
    streams::Task& task = context.task();
    std::string key;
    encode_internal({}, key);
    const std::size_t topic = context.topic_named(name + "-repartition");
    const auto is_missing = [&](std::size_t index) {
      return task.store(index).definition().name == name && task.store(index).find(key, {}) == nullptr;
    };
    // Without that topic, the query has one task.
    const bool is_alone = topic == task.plan().graph.topics.size();
    if ((is_alone || task.host().partition_of(topic, key) == context.partition()) &&
        std::ranges::any_of(task.subtopology().stores, is_missing)) {
      context.defer(streams::TaskContext::Priority::before_parents, [&context, value] {
        const Row empty;
        context.forward({.key = &empty, .value = value});
        return true;
      });
    }
    return [](const Event&) {};
  };
  return graph.merge(input, graph.process(input, create));
}

// Turns those entries of GroupOperator's store that are groups into additions.
streams::Transform stored_group_reader(const GroupStep& step, std::size_t key_width) {
  return [calls = step.calls, key_width](const Event& entry, streams::Output& out) {
    Row key, states;
    std::string name;
    if (decode_internal(text_at(entry.key), key_width, key)) encode_internal(key, name);
    std::string_view stored = text_at(entry.value);
    take_number(stored);
    const std::int64_t timestamp = take_number(stored);
    if (name != text_at(entry.key) || !decode_internal(stored, calls.size(), states)) return;
    Row row = key;
    for (std::size_t i = 0; i < calls.size(); ++i) row.push_back(calls[i].aggregate.function->result(states[i]));
    out.forward({.key = &key, .value = &row, .timestamp = timestamp});
  };
}

NodeId add_group_operator(const GroupStep& step, const StepInput& input, const OperatorContext& context,
                          std::uint64_t revision) {
  streams::Graph& graph = context.graph;
  NodeId node = step.starts_with_row ? add_initial_event(step, input.node, nullptr, graph) : input.node;
  node = add_operator<GroupOperator>(graph, node, step.store, with_delay(step, graph, node), input, context.log);
  if (revision == 0) return node;
  return graph.merge(
      node, graph.transform(graph.repeat_rows(node, "revision", revision), stored_group_reader(step, input.key_width)));
}

NodeId add_closing_aggregate(const ClosingWindow& closing, NodeId input, const streams::Aggregator& aggregator,
                             const streams::StoreSpec& store, streams::Graph& graph) {
  const NodeId windowed = graph.transform(input, [closing](Event event, streams::Output& out) {
    const std::int64_t start = row_at(event.key)[closing.column].as_int() - closing.offset;
    event.window = {start, start + closing.size};
    out.forward(event);
  });
  const streams::Windows windows = streams::Windows::inherited(streams::Milliseconds(closing.size))
                                       .with_grace(streams::Milliseconds(closing.grace) + graph.disorder(input))
                                       .final_results();
  return graph.aggregate_windows(windowed, windows, aggregator, store);
}

}  // namespace

streams::Windows aggregate_windows(const WindowClause& window, Emit emit) {
  using streams::Milliseconds;
  return {
      .kind = window.kind == WindowKind::session ? streams::Windows::Kind::session : streams::Windows::Kind::hopping,
      .size = Milliseconds(window.size),
      .advance = Milliseconds(window.advance),
      .grace = Milliseconds(grace_of(window, emit)),
      .retention = Milliseconds(window.retention.value_or(0)),
      .is_final = emit == Emit::final};
}

NodeId add_group(const GroupStep& step, const StepInput& input, const OperatorContext& context,
                 std::uint64_t revision) {
  streams::Graph& graph = context.graph;
  if (input.changes || step.ttl || (step.expiry && !step.closing))
    return add_group_operator(step, input, context, revision);
  AggregateStep plain{.window = step.window, .is_final = step.emit == Emit::final};
  for (const GroupCall& call : step.calls)
    plain.aggregates.push_back(gated(call, input.width + plain.aggregates.size()));
  streams::Aggregator aggregator = row_aggregator(plain, context.log);
  NodeId node = input.node;
  if (std::ranges::any_of(step.calls, [](const GroupCall& call) { return call.distinct_set.has_value(); })) {
    GroupStep marking = step;
    if (step.window) marking.expiry = {0, window_lifetime(*step.window, step.emit)};
    node = add_operator<DistinctOperator>(graph, node, step.store + "-distinct", with_delay(marking, graph, node),
                                          context.log);
    if (step.window) select_window_marks(aggregator, input.width);
  }
  if (step.starts_with_row) {
    node = add_initial_event(step, node, &no_row, graph);
    aggregator.add = [add = aggregator.add](const Event& event, void* state) {
      if (event.value != &no_row) add(event, state);
    };
  }
  const streams::StoreSpec store{step.store, {internal_codec(input.key_width), aggregate_codec(plain)}};
  if (step.closing)
    return graph.map_table(add_closing_aggregate(*step.closing, node, aggregator, store, graph),
                           aggregate_reader(plain));
  node = step.window ? graph.aggregate_windows(node, aggregate_windows(*step.window, step.emit), aggregator, store)
                     : graph.aggregate(node, aggregator, store);
  const NodeId stored = node;
  node = graph.map_table(node, aggregate_reader(plain));
  // A filter makes the aggregate send old values.
  if (!plain.is_final) node = graph.filter_table(node, [](const Event&) { return true; });
  if (revision == 0) return node;
  return graph.merge(
      node, add_change_mapper(graph, graph.repeat_rows(stored, "revision", revision), aggregate_reader(plain)));
}

}  // namespace highwater::sql
