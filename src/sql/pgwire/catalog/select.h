// A bound SELECT on the catalog, and how it runs. Terms read the rows that the inputs currently point to.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sql/pgwire/catalog/terms.h"

namespace highwater::sql::pg {

struct SortKey {
  Term term;
  bool descends = false;
  bool nulls_first = false;
};

struct Input {
  std::string alias;
  std::vector<PgColumn> columns;
  const std::vector<Tuple>* rows = nullptr;
  std::function<std::vector<Tuple>()> compute;  // unless it is a table
  bool is_lateral = false;                      // computed for each row of the inputs before it
  bool is_optional = false;
  Terms on;
  Terms where;  // the conditions that need no later input
  // An equality among those: of a column of this input, and a value that is known before.
  std::optional<Term> key, probe;
  std::optional<std::multimap<Value, const Tuple*>> index;
  const Tuple* current = nullptr;  // null without a partner
};

struct RowNumbering {
  Terms partition;
  std::vector<SortKey> order;
  std::vector<Value> numbers = {};  // by group
};

class BoundSelect {
 public:
  explicit BoundSelect(Evaluation& run) : run_(run) {}

  std::vector<Tuple> rows();
  // While a result row is computed: the term for each row of its group, and its number.
  Value collect(const Term& term, const std::vector<SortKey>& keys);
  Value number_in(const RowNumbering& numbering) const;

  std::deque<Input> inputs;  // at least one
  bool is_grouped = false;
  Terms group_by;
  Terms having;
  std::deque<RowNumbering> numberings;
  Terms items;
  std::vector<std::string> names;
  std::vector<SortKey> order;
  bool is_distinct = false;
  std::optional<Term> limit, offset;

 private:
  using Joined = std::vector<const Tuple*>;

  void join(std::size_t level);
  std::vector<const Tuple*> candidates(Input& input);
  void add_joined();
  void point_to(const Joined& joined);
  void enter(std::size_t group);
  Tuple values_of(const Terms& terms);
  std::vector<std::size_t> sorted(std::size_t count, const std::vector<SortKey>& keys,
                                  const std::function<void(std::size_t)>& visit);
  void cut_page(std::vector<Tuple>& result);

  Evaluation& run_;
  std::deque<std::vector<Tuple>> computed_;
  std::vector<std::vector<Joined>> groups_;  // without grouping, one for each row
  std::map<Tuple, std::size_t> group_of_key_;
  std::size_t group_ = 0;
};

// Keeps the first of equal rows.
void remove_duplicates(std::vector<Tuple>& rows);

}  // namespace highwater::sql::pg
