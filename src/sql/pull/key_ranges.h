// The parts of a table's stores that a pull query must read, and how many rows of each. They only narrow the search:
// the query still filters and sorts the rows that it gets.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "sql/execution/key_order.h"
#include "sql/syntax/statement.h"

namespace highwater::sql {

// A query that uses only the first rows of a scan in some order. The expressions are resolved.
struct ScanPage {
  std::vector<SortItem> order;
  std::int64_t rows = 0;
  bool has_ties = false;  // it also uses the rows that are tied with the last one
};

// In the bytes of a KeyOrder. No key equals a bound.
struct KeyRange {
  std::string from;
  std::string to{unplaced_keys};
};

struct RangeLimit {
  std::int64_t rows = 0;
  bool descends = false;
  std::size_t tied_columns = 0;  // unless 0, later rows count too if they agree with the last in that many key columns
  bool has_utf16_order = false;  // the query orders text as ksqlDB does
};

struct KeyRanges {
  std::string order;             // the name of the KeyOrder
  std::vector<KeyRange> ranges;  // disjoint. The unplaced keys must be read too
  std::optional<RangeLimit> limit;
  std::size_t fixed_columns = 0;  // each range has one value in that many leading columns
  bool is_whole = false;          // only the limit narrows the search

  // A guess, since nothing tells how many rows a range has.
  bool is_narrower_than(const KeyRanges& other) const {
    return std::tuple(fixed_columns, !is_whole, limit.has_value()) >
           std::tuple(other.fixed_columns, !other.is_whole, other.limit.has_value());
  }
};

// The order of a table's own key, or of an index.
struct OrderedKey {
  explicit OrderedKey(const Source& keyed) : columns(keyed.columns_of(RecordPart::key)), order(keyed) {}

  Columns columns;
  KeyOrder order;
};

// Returns the only value of a key column that can equal an expression, or NULL.
using KeyValueFinder = std::function<Value(std::size_t column, const Expr&)>;

// Otherwise no order that begins with the column is of use. `where` may be null.
bool may_narrow_by(const std::string& column, const ExprPtr& where, const std::optional<ScanPage>& page);
// `where` may be null, and is bound in `scope`. Returns nothing if the query needs all rows.
std::optional<KeyRanges> find_key_ranges(const OrderedKey& key, const ExprPtr& where,
                                         const std::optional<ScanPage>& page, const Scope& scope,
                                         const KeyValueFinder& find_value);

// Follows the reading of one range in one partition.
class RangeCounter {
 public:
  // Both must outlive the object.
  RangeCounter(const KeyOrder& order, const std::optional<RangeLimit>& limit) : order_(order), limit_(limit) {}

  // Otherwise the next two do not look at the key.
  bool needs_keys() const { return limit_ && rows_ + 1 >= limit_->rows; }
  // If not, no later key is needed either.
  bool needs(const Row& key) const { return !last_ || (!last_->empty() && *last_ == tied_bytes(key)); }
  // For a row that has passed the query's condition.
  void count(const Row& key);
  bool is_complete() const { return last_ && last_->empty(); }

 private:
  std::string tied_bytes(const Row& key) const;

  const KeyOrder& order_;
  const std::optional<RangeLimit>& limit_;
  std::int64_t rows_ = 0;
  std::optional<std::string> last_;  // tied_bytes() of the row that has reached the limit
};

}  // namespace highwater::sql
