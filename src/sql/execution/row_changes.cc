// Operators that carry changed rows from step to step, from task to task, and into the result.
#include <algorithm>
#include <cmath>

#include "sql/execution/combined_changes.h"
#include "sql/execution/keyed_state.h"
#include "sql/execution/relational_operators.h"
#include "sql/execution/row_functions.h"
#include "sql/formats/internal_format.h"

namespace highwater::sql {
namespace {

using streams::Event;
using streams::NodeId;
using streams::Output;

const void* map_row(const streams::Mapper& function, const Event& event, const void* row) {
  return row != nullptr ? function(with_change(event, nullptr, row)) : nullptr;
}

bool same_rows(const void* first, const void* second) {
  return first == nullptr || second == nullptr ? first == second : row_at(first) == row_at(second);
}

bool has_negative_zero(const Value& value) {
  if (value.type() == serde::Type::float64) return value.as_double() == 0 && std::signbit(value.as_double());
  return std::ranges::any_of(value.items(), has_negative_zero);
}

// Gives one row of an event its key and its columns.
class RowRouter {
 public:
  RowRouter(const ExchangeStep& step, const ProcessingLog& log)
      : key_(row_projector(step.key, log)), columns_(row_projector(step.columns, log)), nulls_(step.nulls) {}

  // The result has no value if the row is missing or skipped.
  Event route(Event event, const void* row) {
    event = with_change(event, nullptr, row);
    event.window = {};
    if (row == nullptr) return event;
    event.key = key_(event);
    if (std::ranges::any_of(row_at(event.key), has_negative_zero)) {
      unsigned_key_ = row_at(event.key);
      unsign_zeros(unsigned_key_);
      event.key = &unsigned_key_;
    }
    if (nulls_ != ExchangeStep::Nulls::keep && std::ranges::any_of(row_at(event.key), &Value::is_null)) {
      if (nulls_ != ExchangeStep::Nulls::clear_key) return with_change(event, nullptr, nullptr);
      event.key = nullptr;
    }
    event.value = columns_(event);
    return event;
  }

 private:
  streams::Mapper key_;
  streams::Mapper columns_;
  ExchangeStep::Nulls nulls_;
  Row unsigned_key_;
};

streams::Transform row_exchanger(const ExchangeStep& step, bool changes, const ProcessingLog& log) {
  return [of_old = RowRouter(step, log), of_new = RowRouter(step, log), changes, log,
          logs = step.nulls == ExchangeStep::Nulls::log_and_skip](const Event& event, Output& out) mutable {
    Event added = of_new.route(event, event.value);
    // Before a join, such a row only has no partner, which is no loss.
    if (event.value != nullptr && added.value == nullptr && logs) {
      log({.text = "A GROUP BY expression is NULL, so the row is not aggregated."});
      out.drop(streams::DropCause::null_key);
    } else if (event.value == nullptr && !changes) {
      out.drop(streams::DropCause::null_value);
    }
    if (changes && event.old_value != nullptr) {
      const Event removed = of_old.route(event, event.old_value);
      if (added.value != nullptr && removed.value != nullptr && same_rows(added.key, removed.key)) {
        added.old_value = removed.value;
      } else if (removed.value != nullptr) {
        out.forward(with_change(removed, removed.value, nullptr));
      }
    }
    if (added.value != nullptr) out.forward(added);
  };
}

// In a topic or a store, a change is a row of two structs.
NodeId pack_changes(streams::Graph& graph, NodeId input) {
  return graph.transform(input, [change = Row(2)](const Event& event, Output& out) mutable {
    const auto pack = [](const void* row) { return row != nullptr ? Value::structure(row_at(row)) : Value(); };
    change[0] = pack(event.old_value);
    change[1] = pack(event.value);
    out.forward(with_change(event, nullptr, &change));
  });
}

NodeId unpack_changes(streams::Graph& graph, NodeId input, std::size_t width) {
  return graph.transform(input, [old_row = Row(), new_row = Row(), width](const Event& event, Output& out) mutable {
    if (event.key == nullptr || event.value == nullptr) return out.drop(streams::DropCause::null_value);
    const auto unpack = [width](const Value& packed, Row& row) -> const void* {
      row.assign(packed.items().begin(), packed.items().end());
      row.resize(width);
      return packed.is_null() ? nullptr : &row;
    };
    const Row& change = row_at(event.value);
    out.forward(with_change(event, unpack(change[0], old_row), unpack(change[1], new_row)));
  });
}

NodeId repartition_changes(streams::Graph& graph, NodeId input, const ExchangeStep& step) {
  const streams::Format format{internal_codec(step.key.size()), internal_codec(2)};
  return unpack_changes(graph, graph.repartition(pack_changes(graph, input), step.topic, format, step.partitions),
                        step.columns.size());
}

// Stores a timestamp and the rows of a key that were added and not yet retracted, the newest last.
class LatestOperator {
 public:
  LatestOperator(streams::ProcessorContext& context, const LatestStep& step, std::size_t width)
      : context_(context), state_(context, step.store, step.expiry), width_(width) {}

  void process(Event event) {
    if (!state_.open(row_at(event.key))) return context_.drop(streams::DropCause::expired);
    stored_ = state_.get({});
    std::string_view in = stored_;
    event.timestamp = std::max(event.timestamp, take_number(in));
    rows_.clear();
    while (!in.empty()) rows_.push_back(take_text(in));
    const std::string_view before = newest();
    if (event.old_value != nullptr) {
      const auto found = std::ranges::find(rows_, encoded(event.old_value));
      if (found != rows_.end()) rows_.erase(found);
    }
    if (event.value != nullptr) rows_.push_back(encoded(event.value));
    updated_.clear();
    if (!rows_.empty()) append_number(updated_, event.timestamp);
    for (const std::string_view row : rows_) append_text(updated_, row);
    state_.put({}, updated_);
    if (before != newest()) context_.forward(with_change(event, decoded(before, old_), decoded(newest(), new_)));
  }

 private:
  std::string_view newest() const { return rows_.empty() ? std::string_view() : rows_.back(); }
  std::string_view encoded(const void* row) {
    bytes_.clear();
    encode_internal(row_at(row), bytes_);
    return bytes_;
  }
  const void* decoded(std::string_view bytes, Row& row) {
    return bytes.empty() ? nullptr : &state_.decode(bytes, width_, row);
  }

  streams::ProcessorContext& context_;
  KeyedState state_;
  std::size_t width_;
  std::string stored_, updated_, bytes_;
  std::vector<std::string_view> rows_;
  Row old_, new_;
};

// Stores the copies and the latest timestamp of each row, by its digest.
class RetractionTimeOperator {
 public:
  RetractionTimeOperator(streams::ProcessorContext& context, const std::string& store)
      : context_(context), state_(context, store, std::nullopt) {}

  void process(Event event) {
    state_.open(row_at(event.key));
    if (event.old_value != nullptr) take_later_time(event, count(event.old_value, -1, 0), context_, std::nullopt);
    if (event.value != nullptr) count(event.value, 1, event.timestamp);
    context_.forward(event);
  }

 private:
  // Returns the row's timestamp.
  std::int64_t count(const void* row, int sign, std::int64_t time) {
    bytes_.clear();
    encode_internal(row_at(row), bytes_);
    name_.clear();
    append_digest(name_, bytes_);
    std::string_view stored = state_.get(name_);
    const std::int64_t copies = take_number(stored) + sign;
    time = std::max(time, take_number(stored));
    bytes_.clear();
    if (copies > 0) {
      append_number(bytes_, copies);
      append_number(bytes_, time);
    }
    state_.put(name_, bytes_);
    return time;
  }

  streams::ProcessorContext& context_;
  KeyedState state_;
  std::string name_, bytes_;
};

}  // namespace

void unsign_zeros(std::span<Value> values) {
  for (Value& value : values) {
    if (!has_negative_zero(value)) continue;
    if (value.type() == serde::Type::float64) {
      value = Value::float64(0);
    } else {
      Value copy = Value::container(value.type(), value.items().size());
      std::ranges::copy(value.items(), copy.mutable_items().begin());
      unsign_zeros(copy.mutable_items());
      value = std::move(copy);
    }
  }
}

NodeId add_change_mapper(streams::Graph& graph, NodeId input, const streams::Mapper& function) {
  return graph.transform(input, [of_old = function, of_new = function](const Event& event, Output& out) {
    const void* old_row = map_row(of_old, event, event.old_value);
    const void* new_row = map_row(of_new, event, event.value);
    if (!same_rows(old_row, new_row)) out.forward(with_change(event, old_row, new_row));
  });
}

NodeId add_rowtime(const StepInput& input, const OperatorContext& context) {
  return context.graph.transform(input.node, [row = Row()](const Event& event, Output& out) mutable {
    if (event.value == nullptr) return out.forward(event);
    row = row_at(event.value);
    row.push_back(Value::int64(event.timestamp));
    out.forward(with_change(event, nullptr, &row));
  });
}

NodeId add_exchange(const ExchangeStep& step, const StepInput& input, const OperatorContext& context) {
  streams::Graph& graph = context.graph;
  NodeId node = graph.transform(input.node, row_exchanger(step, input.changes, context.log));
  if (input.changes && context.may_combine && !step.topic.empty())
    node = add_change_combiner({node, step.key.size(), step.columns.size(), true}, graph);
  if (input.changes) return step.topic.empty() ? node : repartition_changes(graph, node, step);
  const streams::Format format{internal_codec(step.key.size()), internal_codec(step.columns.size())};
  if (!step.topic.empty()) node = graph.repartition(node, step.topic, format, step.partitions);
  return step.sorting_store.empty() ? node : graph.sort_by_time(node, {step.sorting_store, format});
}

NodeId add_retraction_times(const StepInput& input, const std::string& store, streams::Graph& graph) {
  return add_operator<RetractionTimeOperator>(graph, input.node, store, store);
}

NodeId add_delay(const StepInput& input, std::string store, streams::Milliseconds delay, streams::Graph& graph) {
  const streams::StoreSpec spec{std::move(store),
                                {internal_codec(input.key_width), internal_codec(input.changes ? 2 : input.width)}};
  if (!input.changes) return graph.sort_by_time(input.node, spec, delay);
  return unpack_changes(graph, graph.sort_by_time(pack_changes(graph, input.node), spec, delay), input.width);
}

NodeId add_latest(const LatestStep& step, const StepInput& input, const OperatorContext& context) {
  return add_operator<LatestOperator>(context.graph, input.node, step.store,
                                      with_delay(step, context.graph, input.node), input.width);
}

NodeId add_result(const Step& step, const StepInput& input, const OperatorContext& context) {
  return context.graph.transform(
      input.node, [key = Row(step.key_width), value = Row(step.width), changes = input.changes, log = context.log,
                   is_windowed = step.partitioning.window.has_value(),
                   result = std::get<ResultStep>(step.operation)](Event event, Output& out) mutable {
        if (event.value == nullptr && !changes) return out.drop(streams::DropCause::null_value);
        const Row& row = row_at(event.value != nullptr ? event.value : event.old_value);
        std::copy_n(row.begin(), key.size(), key.begin());
        if (changes) unsign_zeros(key);
        std::copy(row.end() - std::ssize(value), row.end(), value.begin());
        event.key = key.empty() || (key.size() == 1 && key[0].is_null() && !result.keeps_null_key) ? nullptr : &key;
        if (event.key == nullptr && result.is_stored) {
          if (event.value != nullptr)
            log({.text = "The key of a row is NULL, which only a MATERIALIZED VIEW can store."});
          return out.drop(streams::DropCause::null_key);
        }
        event.window = {};
        if (is_windowed) event.window = {row[key.size()].as_int(), row[key.size() + 1].as_int()};
        out.forward(with_change(event, nullptr, event.value != nullptr ? &value : nullptr));
      });
}

}  // namespace highwater::sql
