// The column names that the clauses of a query can refer to.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "sql/catalog/catalog.h"

namespace highwater::sql {

struct AliasedSource {
  std::string alias;
  SourcePtr source;
};

// Gives a subquery a value of the enclosing row for a column, or null if that has none either.
using OuterNames = std::function<ExprPtr(const Expr& column)>;

class NameScope {
 public:
  explicit NameScope(const std::vector<AliasedSource>& sources, const OuterNames* enclosing = nullptr);

  void add_alias(const std::string& alias) { aliases_[alias] = alias; }
  // Lets a source's name stand for its alias, unless it is an alias itself.
  void add_synonym(const std::string& name, const std::string& alias) { aliases_.emplace(name, alias); }
  // Adds a column that the query itself creates. `alias` is empty if it belongs to no source.
  void add(const std::string& alias, const std::string& name) { owners_[name].insert(alias); }
  // Makes each use of the source's absent columns an error.
  void add_absent(const std::string& alias, const SourcePtr& source);
  // Fails if `alias.*` would lack a column.
  SqlResult<void> check_star(const std::string& alias, Position position) const;
  // Lets `written`, which no source of this query has, stand for a value from the enclosing query.
  void add_outer(const Expr& written, const ExprPtr& value) { outer_[to_sql(written)] = value; }
  // Whether the column belongs to this query, even if it is ambiguous or its source lacks it.
  bool covers(const Expr& column) const;
  // Whether the source with that alias has the column; without an alias, whether any has it.
  bool has(const std::string& qualifier, const std::string& name) const;
  // The same without regard to case. Returns the column's own name, or nothing.
  std::string name_in_any_case(const std::string& qualifier, const std::string& name) const;
  // The number of sources that have such a column.
  std::size_t count(const std::string& name) const;

  SqlResult<std::string> resolve_qualifier(const std::string& qualifier, Position position) const;
  // Returns the expression with every column qualified by its source's alias. `clause` is for errors.
  SqlResult<ExprPtr> resolve(const ExprPtr& expr, std::string_view clause) const;

 private:
  SqlResult<ExprPtr> resolve_column(const Expr& column, std::string_view clause) const;

  std::map<std::string, std::string> aliases_;           // by alias and by source name
  std::map<std::string, std::set<std::string>> owners_;  // aliases by column name
  std::map<std::string, ExprPtr> outer_;
  std::map<std::string, SourcePtr> incomplete_;  // by alias, the sources with absent columns
  const OuterNames* enclosing_;
};

// Appends the column references of `expr`, which may be null.
void collect_columns(const ExprPtr& expr, std::vector<ExprPtr>& out);
std::vector<ExprPtr> columns_in(const std::vector<ExprPtr>& expressions);
bool has_outer_value(const ExprPtr& expr);
bool contains_expr(const std::vector<ExprPtr>& expressions, const Expr& expr);

}  // namespace highwater::sql
