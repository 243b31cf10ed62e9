// What the relational operators take and emit: the library's Event, whose objects are known to be rows.
#pragma once

#include <cstdint>
#include <span>
#include <utility>

#include "sql/execution/row_functions.h"
#include "sql/formats/row.h"
#include "sql/types/scales.h"

namespace highwater::sql {

// Unlike ==, it tells 1.0 from 1.00, because a row is retracted by its bytes.
inline bool same_rows(const Row* first, const Row* second) {
  if (first == nullptr || second == nullptr) return first == second;
  return *first == *second && compare_scales(*first, *second) == 0;
}

// If a step's rows change, `new_row` replaces `old_row`, and either may be null. The two need not have anything in
// common. Otherwise `old_row` means nothing, and a change without a new row is ignored. It owns no row.
struct RowChange {
  const Row* key = nullptr;
  const Row* old_row = nullptr;
  const Row* new_row = nullptr;
  std::int64_t timestamp = 0;
  streams::Window window = {};
  std::span<const streams::Header> headers = {};
  const kafka::Received* origin = nullptr;

  static RowChange of(const streams::Event& event) {
    return {static_cast<const Row*>(event.key),
            static_cast<const Row*>(event.old_value),
            static_cast<const Row*>(event.value),
            event.timestamp,
            event.window,
            event.headers,
            event.origin};
  }
  streams::Event event() const { return {key, new_row, old_row, window, timestamp, headers, origin}; }

  RowChange replacing(const Row* before, const Row* after) const {
    return {key, before, after, timestamp, window, headers, origin};
  }
  RowChange adding(const Row* row) const { return replacing(nullptr, row); }
  RowChange removing(const Row* row) const { return replacing(row, nullptr); }
};

inline void forward(streams::Output& out, const RowChange& change) { out.forward(change.event()); }

// `function` takes a RowChange and an Output.
template <class Function>
streams::Transform row_transform(Function function) {
  return [own = std::move(function)](const streams::Event& event, streams::Output& out) mutable {
    own(RowChange::of(event), out);
  };
}
template <class Function>
streams::NodeId transform_rows(streams::Graph& graph, streams::NodeId input, Function function) {
  return graph.transform(input, row_transform(std::move(function)));
}

// row_projector() for rows. A result is valid until the next call, and as long as the argument.
class RowProjector {
 public:
  RowProjector(const BoundExprs& columns, const ProcessingLog& log) : project_(row_projector(columns, log)) {}
  const Row& operator()(const Row& row) const { return row_at(project_({.value = &row})); }

 private:
  streams::Mapper project_;
};

// row_predicate() for rows. Without a condition, each row passes.
class RowCondition {
 public:
  RowCondition(const BoundExpr& condition, const ProcessingLog& log)
      : test_(condition ? row_predicate(condition, log) : nullptr) {}
  bool operator()(const Row& row) const { return !test_ || test_({.value = &row}); }

 private:
  streams::Predicate test_;
};

}  // namespace highwater::sql
