// The operators of a pull query that combines rows. Each passes its rows to a visitor, and holds in memory only what it
// must: the groups, one side of a join, or the rows to sort. They read tables through a PullHost, and do no I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "sql/expression/over.h"
#include "sql/plan/plan.h"
#include "sql/pull/external_sort.h"

namespace highwater::sql {

inline constexpr std::size_t max_pull_bytes = 128 << 20;
// Beyond this part of the limit, a sort writes a run, and a join tries to hold its other side.
inline constexpr std::size_t runs_per_limit = 4;
// Counts the rows that a query makes or compares, not those that it reads.
inline constexpr std::uint64_t max_pull_steps = 100'000'000;

// Returns false if it needs no more rows. The row is valid during the call.
using RowVisitor = std::function<bool(RowView)>;

// The values that one column of a scan must have, if a row is to find a partner in a join.
struct JoinedValues {
  ExprPtr column;
  Row values;
};

class PullHost {
 public:
  // Fails unless it has visited the rows of all partitions, the visitor has declined, or tick() is false.
  virtual SqlResult<void> read(std::size_t scan, const RowVisitor& visit) = 0;
  // The same, but it may leave out the rows that do not have such values.
  virtual SqlResult<void> read_joined(std::size_t scan, std::span<const JoinedValues> /*wanted*/,
                                      const RowVisitor& visit) {
    return read(scan, visit);
  }
  // Once it is false, it stays so: nobody waits for the result.
  virtual bool tick() = 0;
  // Whether the server has this much memory for the query.
  virtual bool resize(std::size_t bytes) = 0;
  virtual SqlResult<SpillFilePtr> open_spill_file() = 0;

 protected:
  ~PullHost() = default;
};

// One run of a query. After a failure no operator passes on a row, since its input may be incomplete.
class PullState {
 public:
  explicit PullState(PullHost& host, std::uint64_t max_steps = max_pull_steps, std::size_t max_bytes = max_pull_bytes)
      : host_(host), max_steps_(max_steps), max_bytes_(max_bytes) {}

  const SqlResult<void>& result() const { return result_; }
  bool is_ok() const { return result_.has_value(); }
  // These three return is_ok().
  bool fail(const Error& error);
  bool step(std::uint64_t count = 1);
  bool resize(std::size_t from, std::size_t to);

  std::size_t max_bytes() const { return max_bytes_; }
  bool has_room(std::size_t bytes) const { return bytes_ + bytes <= max_bytes_; }
  SqlResult<SpillFilePtr> open_spill_file() { return host_.open_spill_file(); }

  void read(std::size_t scan, const RowVisitor& visit, std::span<const JoinedValues> wanted = {});
  // Calls `read_all` only the first time, and holds its rows until release_shared().
  const std::vector<Row>& shared_rows(std::size_t id, const std::function<void(const RowVisitor&)>& read_all);
  // Those with ids from `first` to before `end`.
  void release_shared(std::size_t first = 0, std::size_t end = SIZE_MAX);
  // An expression that fails ends the query.
  bool test(const BoundExpr& predicate, RowView row);
  void evaluate(const BoundExprs& expressions, RowView row, Row& values);

 private:
  bool tick();
  void check_error();

  PullHost& host_;
  std::uint64_t max_steps_;
  std::size_t max_bytes_;
  std::uint64_t steps_ = 0;
  std::size_t bytes_ = 0;
  std::map<std::size_t, std::vector<Row>> shared_;
  std::string error_;
  SqlResult<void> result_;
};

using RowSource = std::function<void(PullState&, const RowVisitor&)>;

// All readers get the same rows, even while the tables change.
RowSource share_rows(RowSource input, std::size_t id);
// For an input that runs many times. Releases these shared rows after each run.
RowSource unshare_rows(RowSource input, std::size_t first, std::size_t end);
// Shares rows that are sorted by their first column, and visits those in which it equals the value.
RowSource look_up_rows(RowSource input, std::size_t id, BoundExpr value);
RowSource filter_rows(RowSource input, BoundExpr predicate);
RowSource project_rows(RowSource input, BoundExprs columns);
RowSource concatenate_rows(std::vector<RowSource> inputs);
// Appends one element of each array.
RowSource explode_rows(RowSource input, BoundExprs arrays);
// Repeats a row for each window that holds its time, and appends the start, the end and the last millisecond.
RowSource window_rows(RowSource input, BoundExpr time, const TableWindow& window);
RowSource page_rows(RowSource input, std::optional<std::int64_t> limit, std::int64_t offset);

// The keys are columns of the input.
RowSource sort_rows(RowSource input, std::vector<SortKey> keys, std::optional<std::int64_t> limit);
// Appends the row's number in its partition, and drops the rows beyond the limit.
RowSource rank_rows(RowSource input, BoundExprs partition, std::vector<SortKey> keys, std::int64_t limit);
// Appends the function's result.
RowSource over_rows(RowSource input, BoundExprs partition, std::vector<SortKey> keys, OverFunction function);

// Sets the values from each row, runs `inner`, and appends its first column as an array.
RowSource apply_rows(RowSource input, BoundExprs arguments, std::vector<std::shared_ptr<OuterValue>> values,
                     RowSource inner);
struct LateralSide {
  RowSource rows;
  std::size_t width = 0;
  BoundExpr condition;           // over both sides; may be empty
  bool keeps_unmatched = false;  // rows of the input
};
// The same, but it appends each row of `inner` that meets the condition.
RowSource lateral_rows(RowSource input, BoundExprs arguments, std::vector<std::shared_ptr<OuterValue>> values,
                       LateralSide inner);
struct RecursionOptions {
  bool is_distinct = false;
  BoundExprs keys = {};  // see bind_equality_keys()
};
// `next` reads `last`, which has the rows of the iteration before.
RowSource recurse_rows(RowSource first, RowSource next, std::shared_ptr<std::vector<Row>> last,
                       RecursionOptions options);

struct PullCall {
  BoundAggregate aggregate;
  BoundExpr filter;  // may be empty
  bool is_distinct = false;
  BoundExprs distinct_keys = {};  // see bind_distinct_keys()
};
// A row is the key and the results. Without a key there is exactly one.
RowSource group_rows(RowSource input, BoundExprs key, std::vector<PullCall> calls);

struct JoinSide {
  RowSource rows;
  BoundExprs key;
  std::size_t width = 0;
  bool keeps_unmatched = false;
  // If `rows` is only that scan: for each part of the key, its column, or null if that cannot narrow the scan.
  std::optional<std::size_t> scan = {};
  std::vector<ExprPtr> columns = {};
};
// A row is that of `first` and that of `second`. It keeps `first` in memory, unless that turns out to be large and
// `second` fits. The condition may be empty.
RowSource join_rows(JoinSide first, JoinSide second, BoundExpr condition);

}  // namespace highwater::sql
