// Operators that carry changed rows from step to step, from task to task, and into the result.
#include <algorithm>
#include <cmath>

#include "sql/execution/combined_changes.h"
#include "sql/execution/keyed_state.h"
#include "sql/execution/relational_operators.h"
#include "sql/execution/row_functions.h"
#include "sql/formats/internal_format.h"
#include "sql/types/scales.h"

namespace highwater::sql {
namespace {

using streams::NodeId;
using streams::Output;

const Row* map_row(const streams::Mapper& function, const RowChange& change, const Row* row) {
  return row != nullptr ? static_cast<const Row*>(function(change.adding(row).event())) : nullptr;
}

auto change_mapper(const streams::Mapper& of_old, const streams::Mapper& of_new) {
  return [of_old, of_new](const RowChange& change, Output& out) {
    const Row* old_row = map_row(of_old, change, change.old_row);
    const Row* new_row = map_row(of_new, change, change.new_row);
    if (!same_rows(old_row, new_row)) forward(out, change.replacing(old_row, new_row));
  };
}

bool has_negative_zero(const Value& value) {
  if (value.type() == serde::Type::float64) return value.as_double() == 0 && std::signbit(value.as_double());
  return std::ranges::any_of(value.items(), has_negative_zero);
}

// Gives one row of a change its key and its columns.
class RowRouter {
 public:
  RowRouter(const ExchangeStep& step, const ProcessingLog& log, FailedRows failed)
      : key_(row_projector(step.key, log, failed)), columns_(step.columns, log), nulls_(step.nulls) {}

  // The result has no new row if the row is missing or skipped.
  RowChange route(RowChange change, const Row* row) {
    change = change.adding(row);
    change.window = {};
    if (row == nullptr) return change;
    change.key = map_row(key_, change, row);
    if (change.key == nullptr) return change.adding(nullptr);
    if (std::ranges::any_of(*change.key, has_negative_zero)) {
      unsigned_key_ = *change.key;
      unsign_zeros(unsigned_key_);
      change.key = &unsigned_key_;
    }
    if (nulls_ != ExchangeStep::Nulls::keep && std::ranges::any_of(*change.key, &Value::is_null)) {
      if (nulls_ != ExchangeStep::Nulls::clear_key) return change.adding(nullptr);
      change.key = nullptr;
    }
    change.new_row = &columns_(*row);
    return change;
  }

 private:
  streams::Mapper key_;
  RowProjector columns_;
  ExchangeStep::Nulls nulls_;
  Row unsigned_key_;
};

auto row_exchanger(const ExchangeStep& step, bool changes, const ProcessingLog& log, FailedRows failed) {
  return [of_old = RowRouter(step, for_retracted_rows(log), failed),
          of_new = RowRouter(step, changes ? for_added_rows(log) : log, failed), changes, log,
          logs = step.nulls == ExchangeStep::Nulls::log_and_skip](const RowChange& change, Output& out) mutable {
    RowChange added = of_new.route(change, change.new_row);
    // Before a join, such a row only has no partner, which is no loss.
    if (change.new_row != nullptr && added.new_row == nullptr && logs) {
      log({.text = "A GROUP BY expression is NULL, so the row is not aggregated."});
      out.drop(streams::DropCause::null_key);
    } else if (change.new_row == nullptr && !changes) {
      out.drop(streams::DropCause::null_value);
    }
    if (changes && change.old_row != nullptr) {
      const RowChange removed = of_old.route(change, change.old_row);
      if (added.new_row != nullptr && removed.new_row != nullptr && same_rows(added.key, removed.key)) {
        added.old_row = removed.new_row;
      } else if (removed.new_row != nullptr) {
        forward(out, removed.removing(removed.new_row));
      }
    }
    if (added.new_row != nullptr) forward(out, added);
  };
}

// In a topic or a store, a change is a row of two structs.
NodeId pack_changes(streams::Graph& graph, NodeId input) {
  return transform_rows(graph, input, [packed = Row(2)](const RowChange& change, Output& out) mutable {
    const auto pack = [](const Row* row) { return row != nullptr ? Value::structure(*row) : Value(); };
    packed[0] = pack(change.old_row);
    packed[1] = pack(change.new_row);
    forward(out, change.adding(&packed));
  });
}

NodeId unpack_changes(streams::Graph& graph, NodeId input, std::size_t width) {
  const auto unpack_both = [old_row = Row(), new_row = Row(), width](const RowChange& change, Output& out) mutable {
    if (change.key == nullptr || change.new_row == nullptr) return out.drop(streams::DropCause::null_value);
    const auto unpack = [width](const Value& packed, Row& row) -> const Row* {
      row.assign(packed.items().begin(), packed.items().end());
      row.resize(width);
      return packed.is_null() ? nullptr : &row;
    };
    const Row& both = *change.new_row;
    forward(out, change.replacing(unpack(both[0], old_row), unpack(both[1], new_row)));
  };
  return transform_rows(graph, input, unpack_both);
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

  void process(RowChange change) {
    if (!state_.open(*change.key)) return context_.drop(streams::DropCause::expired);
    stored_ = state_.get({});
    std::string_view in = stored_;
    change.timestamp = std::max(change.timestamp, take_number(in));
    rows_.clear();
    while (!in.empty()) rows_.push_back(take_text(in));
    const std::string_view before = newest();
    if (change.old_row != nullptr) {
      const auto found = std::ranges::find(rows_, encoded(change.old_row));
      if (found != rows_.end()) rows_.erase(found);
    }
    if (change.new_row != nullptr) rows_.push_back(encoded(change.new_row));
    updated_.clear();
    if (!rows_.empty()) append_number(updated_, change.timestamp);
    for (const std::string_view row : rows_) append_text(updated_, row);
    state_.put({}, updated_);
    if (before != newest()) forward(context_, change.replacing(decoded(before, old_), decoded(newest(), new_)));
  }

 private:
  std::string_view newest() const { return rows_.empty() ? std::string_view() : rows_.back(); }
  std::string_view encoded(const Row* row) {
    bytes_.clear();
    encode_internal(*row, bytes_);
    return bytes_;
  }
  const Row* decoded(std::string_view bytes, Row& row) {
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

  void process(RowChange change) {
    state_.open(*change.key);
    if (change.old_row != nullptr) take_later_time(change, count(change.old_row, -1, 0), context_, std::nullopt);
    if (change.new_row != nullptr) count(change.new_row, 1, change.timestamp);
    forward(context_, change);
  }

 private:
  // Returns the row's timestamp.
  std::int64_t count(const Row* row, int sign, std::int64_t time) {
    bytes_.clear();
    encode_internal(*row, bytes_);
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
  return transform_rows(graph, input, change_mapper(function, function));
}

NodeId add_change_mapper(streams::Graph& graph, NodeId input, const ProcessingLog& log,
                         const std::function<streams::Mapper(const ProcessingLog&)>& make_function) {
  return transform_rows(graph, input,
                        change_mapper(make_function(for_retracted_rows(log)), make_function(for_added_rows(log))));
}

NodeId add_revised_filter(streams::Graph& graph, NodeId input, const BoundExpr& predicate, const ProcessingLog& log) {
  const RowCondition of_old(predicate, for_retracted_rows(log)), condition(predicate, for_added_rows(log));
  return transform_rows(graph, input, [of_old, condition](const RowChange& change, Output& out) {
    if (change.old_row != nullptr) of_old(*change.old_row);  // only to end its error
    if (change.new_row == nullptr) return forward(out, change);
    forward(out, condition(*change.new_row) ? change.adding(change.new_row) : change.removing(change.new_row));
  });
}

NodeId add_revised_projection(streams::Graph& graph, NodeId input, const BoundExprs& columns,
                              const ProcessingLog& log) {
  return transform_rows(
      graph, input,
      [of_old = row_projector(columns, for_retracted_rows(log)),
       of_new = row_projector(columns, for_added_rows(log), FailedRows::left_out),
       of_failed = row_projector(columns, [](const ProcessingError&) {})](const RowChange& change, Output& out) {
        const Row* old_row = map_row(of_old, change, change.old_row);
        const Row* new_row = map_row(of_new, change, change.new_row);
        if (old_row == nullptr && new_row == nullptr) old_row = map_row(of_failed, change, change.new_row);
        forward(out, change.replacing(old_row, new_row));
      });
}

NodeId add_rowtime(const StepInput& input, const OperatorContext& context) {
  return transform_rows(context.graph, input.node, [row = Row()](const RowChange& change, Output& out) mutable {
    if (change.new_row == nullptr) return forward(out, change);
    row = *change.new_row;
    row.push_back(Value::int64(change.timestamp));
    forward(out, change.adding(&row));
  });
}

NodeId add_exchange(const ExchangeStep& step, const StepInput& input, const OperatorContext& context) {
  streams::Graph& graph = context.graph;
  NodeId node = transform_rows(graph, input.node, row_exchanger(step, input.changes, context.log, context.failed_rows));
  if (input.changes && context.may_combine && (!step.topic.empty() || step.combines))
    node = add_change_combiner({node, step.key.size(), step.columns.size(), true}, graph,
                               step.topic.empty() ? Additions::pass : Additions::wait);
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
  return transform_rows(
      context.graph, input.node,
      [key = Row(step.key_width), value = Row(step.width), changes = input.changes, log = context.log,
       is_windowed = step.partitioning.window.has_value(),
       result = std::get<ResultStep>(step.operation)](RowChange change, Output& out) mutable {
        if (change.new_row == nullptr && !changes) return out.drop(streams::DropCause::null_value);
        const Row& row = change.new_row != nullptr ? *change.new_row : *change.old_row;
        std::copy_n(row.begin(), key.size(), key.begin());
        if (changes) unsign_zeros(key);
        auto next = value.begin();
        for (const auto& [index, type] : result.numeric_keys) {
          if (result.copies_keys) *next++ = key[index];
          key[index] = with_full_scales(std::move(key[index]), type);
        }
        std::copy(row.end() - (value.end() - next), row.end(), next);
        change.key = key.empty() || (key.size() == 1 && key[0].is_null() && !result.keeps_null_key) ? nullptr : &key;
        if (change.key == nullptr && result.is_stored) {
          using enum ProcessingError::Span;
          constexpr std::string_view cause = "The key of a row is NULL, which only a MATERIALIZED VIEW can store.";
          if (changes && change.old_row != nullptr) log({.text = cause, .span = ends});
          if (change.new_row != nullptr) log({.text = cause, .span = changes ? begins : lasting});
          return out.drop(streams::DropCause::null_key);
        }
        change.window = {};
        if (is_windowed) change.window = {row[key.size()].as_int(), row[key.size() + 1].as_int()};
        forward(out, change.adding(change.new_row != nullptr ? &value : nullptr));
      });
}

}  // namespace highwater::sql
