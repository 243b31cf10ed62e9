// The steps that only plans with relational operators have (see relation.h). A step with state gets its rows from an
// ExchangeStep, which sets their key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sql/expression/over.h"
#include "sql/syntax/statement.h"

namespace highwater::sql {

using BoundExprs = std::vector<BoundExpr>;

inline constexpr std::int64_t max_row_number = 1000;

// The state of a key is dropped once another key's window bound is `lifetime` milliseconds later.
struct Expiry {
  std::size_t column = 0;  // of the key
  std::int64_t lifetime = 0;
};

// What a step has stored of a stream is dropped once the event time is this many milliseconds later.
using TimeToLive = std::optional<std::int64_t>;

// Stores a table's rows, so that each update also has the old row.
struct ChangesStep {
  std::string store;
  std::optional<std::int64_t> lifetime;  // of windows
};

// Appends the record's timestamp to the row.
struct RowtimeStep {};

// Computes a key, narrows the row, and sends it to the task of that key.
struct ExchangeStep {
  // What happens to a row whose key has a NULL.
  enum class Nulls : std::uint8_t { keep, skip, log_and_skip, clear_key };

  BoundExprs key;
  BoundExprs columns;
  Nulls nulls = Nulls::keep;
  std::string topic;  // empty: the rows are in the right task already
  std::int32_t partitions = 1;
  std::string sorting_store;       // if named, rows that earlier steps have delayed are put in time order
  bool sorts_for_lookups = false;  // only if a lookup reads the versions of the next step's result
  bool combines = false;           // changes, as it would before a topic
};

// Changes of one key that come from several tasks may overtake each other. This keeps the newest row that remains.
struct LatestStep {
  std::string store;
  std::optional<Expiry> expiry;
};

// The row is the left one and then the right one.
struct RowJoinStep {
  std::string name;
  JoinKind kind = JoinKind::inner;
  std::optional<JoinWindow> within;
  bool is_lookup = false;
  BoundExpr condition;  // may be unbound
  std::optional<Expiry> expiry;
  bool is_current = false;  // instead of `is_lookup`: a row meets the table's latest row, whatever its time
  TimeToLive ttl;
  bool has_time_bounds = false;   // rows beyond `ttl` can find no partner, so their results stay
  bool keeps_right_rows = false;  // beyond `ttl`
};

struct GroupCall {
  enum class Extreme : std::uint8_t { none, minimum, maximum };

  BoundAggregate aggregate;
  BoundExpr filter;  // may be unbound
  Extreme extreme = Extreme::none;
  // With DISTINCT: the first call that has it with the same arguments.
  std::optional<std::size_t> distinct_set;
  BoundExprs distinct_keys;  // see bind_distinct_keys()
};

// A group whose key has a bound of TUMBLE or HOP is emitted once, when that window closes.
struct ClosingWindow {
  std::size_t column = 0;   // of the key
  std::int64_t offset = 0;  // of that bound from the window's start
  std::int64_t size = 0;
  std::int64_t grace = 0;
};

// The row is the key, the aggregates, and then the bounds of `window`.
struct GroupStep {
  std::string store;
  std::vector<GroupCall> calls;
  std::optional<WindowClause> window;
  Emit emit = Emit::changes;
  std::optional<Expiry> expiry;
  std::optional<ClosingWindow> closing;
  TimeToLive ttl;
  bool keeps_empty = false;      // an aggregate without GROUP BY still has its row when the last one is retracted
  bool starts_with_row = false;  // and before the first one arrives
};

struct SortColumn {
  BoundExpr expr;
  SortOrder order;
};

// Passes on the first `limit` rows of each key, and appends their number.
struct RankStep {
  std::string store;
  std::vector<SortColumn> order;
  std::int64_t limit = 1;
  bool keeps_first = false;  // the first row to arrive is never replaced
  std::optional<Expiry> expiry;
  TimeToLive ttl;
};

// Appends the result of each function. If the output does not change, the input is a stream in the order of event time.
struct OverStep {
  std::string store;
  std::vector<SortColumn> order;
  std::vector<OverFunction> functions;
  std::optional<std::int64_t> limit;  // of the only function, a rank
  std::optional<Expiry> expiry;
  TimeToLive ttl;
  bool waits_for_peers = false;  // a row of a stream is held until a later one arrives
};

// Appends the start, the end and the last millisecond of each window that holds the time.
struct WindowsStep {
  BoundExpr time;
  TableWindow window;
};

struct UnionStep {};

struct ClockBound {
  bool is_end = false;
  bool is_after = false;  // the bound is the first millisecond after the time, not the first one from it on
};

// A row exists from the latest of its starts until the earliest of its ends, by the wall clock.
struct TimeFilterStep {
  std::string store;
  BoundExprs times;  // in milliseconds
  std::vector<ClockBound> bounds;
};

// A ClockProbe (relation.h), bound to a row that the present and the tried time follow.
struct ClockTest {
  BoundExpr value;
  BoundExprs jumps;
  std::int64_t slack = 0;
  bool is_shared = false;  // it reads only the tried time
};

// Appends a time at which all tests have the values that they have now, and replaces the row when one changes.
struct ClockStep {
  std::string store;
  std::vector<ClockTest> tests;
};

// The row is the key, and then a text that tells it from all other rows, also from its copies.
struct IdentityStep {
  std::string store;
};

// An operator between the rows of a recursion's last iteration and those of its next one.
struct RecursionStage {
  enum class Kind : std::uint8_t { filter, project, explode, join };

  Kind kind = Kind::filter;
  BoundExprs values = {};    // the columns, the table functions, or the key of a join
  BoundExpr condition = {};  // may be unbound in a join
  // A join appends the row of this input of the step.
  std::size_t input = 0;
  std::size_t input_width = 0;
  BoundExprs input_key = {};
  bool keeps_unmatched = false;
};

// The first input has the rows that the recursion starts with.
struct RecursionStep {
  std::string store;
  std::vector<RecursionStage> stages = {};
  bool is_distinct = false;
  BoundExprs distinct_keys = {};  // see bind_equality_keys()
};

// Divides a row into the record's key, the window's bounds if there is one, and the value.
struct ResultStep {
  bool is_stored = false;  // in a table for pull queries
  bool keeps_null_key = false;
  // By their place in a record's key, which has them filled up. To keep their scales, the value can begin with copies.
  std::vector<std::pair<std::size_t, Type>> numeric_keys = {};
  bool copies_keys = false;
};

}  // namespace highwater::sql
