// Resolves the names of one SELECT, and arranges its clauses as relational operators.
#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>

#include "common/foundation/base/whole_number.h"
#include "sql/plan/relation.h"

namespace highwater::sql {
namespace {

// By column: the greatest value that the query around a subquery accepts.
using UpperBounds = std::map<std::string, std::int64_t>;

void add_upper_bound(const Expr& term, const std::string& alias, UpperBounds& bounds) {
  const auto add = [&](const ExprPtr& column, const ExprPtr& limit, bool is_exclusive) {
    if (column->kind != ExprKind::column || limit->kind != ExprKind::integer_literal) return;
    if (!column->qualifier.empty() && column->qualifier != alias) return;
    const std::int64_t written = whole_number<std::int64_t>(limit->text).value_or(0);
    const std::int64_t value = written <= 1 ? 1 : written - (is_exclusive ? 1 : 0);
    std::int64_t& bound = bounds.try_emplace(column->text, value).first->second;
    bound = std::min(bound, value);
  };
  if (term.kind == ExprKind::between) add(term.args[0], term.args[2], false);
  if (term.kind != ExprKind::comparison) return;
  if (term.text == "=" || term.text == "<" || term.text == "<=") add(term.args[0], term.args[1], term.text == "<");
  if (term.text == "=" || term.text == ">" || term.text == ">=") add(term.args[1], term.args[0], term.text == ">");
}

class SelectResolver {
 public:
  // `outer` is null for the outermost SELECT.
  SelectResolver(const Query& query, const RelationContext& context, const UpperBounds* outer)
      : written_(query), query_(query), context_(context), outer_(outer) {}

  SqlResult<Selection> resolve() {
    HW_TRY(check_query_clauses());
    HW_TRY(add_input(query_.from));
    for (Join& join : query_.joins) HW_TRY(add_input(join.right));
    HW_TRY(join_inputs());
    HW_TRY(add_synthetic_key());
    if (query_.window) {
      for (const char* bound : {"WINDOWSTART", "WINDOWEND"}) names_.add(query_.from.alias, bound);
    }
    HW_TRY(resolve_items());
    HW_TRY(group());
    HW_TRY(partition());
    if (const Exprs calls = calls_in(selected(), FunctionKind::table); !calls.empty()) {
      HW_ASSIGN(result_.input, explode_relation(result_.input, calls, context_));
    }
    HW_TRY(rank());
    for (const SelectItem& item : items_) HW_TRY(add_columns(item));
    return std::move(result_);
  }

 private:
  struct Input {
    std::string alias;
    RelationPtr relation;
    std::vector<std::string> star;
  };

  SqlResult<void> check_query_clauses() const {
    const Position at = query_.from.position;
    if (outer_ != nullptr && (query_.limit || !query_.order_by.empty()))
      return invalid("A subquery cannot have ORDER BY or LIMIT. Use ROW_NUMBER() OVER (ORDER BY ...).", at);
    HW_TRY(check_result_clauses(query_, context_.use));
    return query_.window ? check_window(*query_.window) : SqlResult<void>();
  }

  UpperBounds upper_bounds(const std::string& alias) const {
    Exprs terms = and_terms(query_.where);
    for (std::size_t i = 0; i < query_.joins.size(); ++i) {
      const Join& join = query_.joins[i];
      if (join.kind == JoinKind::inner ? i + 1 >= inputs_.size()
                                       : join.kind == JoinKind::left && i + 1 == inputs_.size())
        std::ranges::move(and_terms(join.condition), std::back_inserter(terms));
    }
    UpperBounds bounds;
    for (const ExprPtr& term : terms) add_upper_bound(*term, alias, bounds);
    return bounds;
  }

  SqlResult<Input> read_source(const Relation& relation) const {
    HW_ASSIGN(const SourcePtr source, context_.catalog.require_source(relation.name, relation.position));
    Input input{relation.alias, read_relation({relation.alias, source})};
    for (const bool keys : {true, false}) {
      for (const Column& column : source->columns)
        if ((column.role == ColumnRole::key) == keys) input.star.push_back(column.name);
    }
    return input;
  }

  // Like a source, a subquery has window bounds and a ROWTIME that `*` does not select.
  SqlResult<Input> read_subquery(const Relation& relation) const {
    const UpperBounds bounds = upper_bounds(relation.alias);
    HW_ASSIGN(const Selection inner, SelectResolver(*relation.query, context_, &bounds).resolve());
    Input input{relation.alias};
    Exprs columns;
    Exprs names;
    const auto add = [&](const std::string& name, const ExprPtr& expr) {
      columns.push_back(expr);
      names.push_back(make_column(relation.alias, name));
    };
    for (const ResultColumn& column : inner.columns) {
      add(column.name, column.expr);
      if (!is_system_column(column.name)) input.star.push_back(column.name);
    }
    const auto add_hidden = [&](const std::string& name, const ExprPtr& expr) {
      if (std::ranges::count(inner.columns, name, &ResultColumn::name) == 0) add(name, expr);
    };
    if (const auto& window = inner.input->window) {
      add_hidden("WINDOWSTART", window->starts[0]);
      add_hidden("WINDOWEND", window->ends[0]);
    }
    if (!inner.input->changes) add_hidden("ROWTIME", nullptr);
    HW_ASSIGN(input.relation, project_relation(inner.input, columns, names, context_));
    return input;
  }

  SqlResult<void> add_input(Relation& relation) {
    if (relation.alias.empty()) relation.alias = fmt::format("SUBQUERY_{}", inputs_.size() + 1);
    if (std::ranges::count(inputs_, relation.alias, &Input::alias) > 0)
      return invalid("Two sources have the same alias.", relation.position);
    HW_ASSIGN(Input input, relation.query ? read_subquery(relation) : read_source(relation));
    names_.add_alias(relation.alias);
    const Layout& row = input.relation->row;
    for (std::size_t i = 0; i < row.size(); ++i) names_.add(relation.alias, row.expr(i)->text);
    inputs_.push_back(std::move(input));
    return {};
  }

  SqlResult<ExprPtr> resolve_scalar(const ExprPtr& expr, std::string_view clause) const {
    if (!expr) return nullptr;
    HW_TRY(check_scalar(expr, clause));
    return names_.resolve(expr, clause);
  }

  std::size_t last_input_of(const ExprPtr& term) const {
    std::size_t last = 0;
    for (const ExprPtr& column : columns_in({term})) {
      const auto input = std::ranges::find(inputs_, column->qualifier, &Input::alias);
      last = std::max(last, static_cast<std::size_t>(input - inputs_.begin()));
    }
    return last;
  }

  // A term of WHERE moves to the inner join that completes its columns, unless an outer join could then add rows.
  SqlResult<void> join_inputs() {
    HW_ASSIGN(const ExprPtr where, resolve_scalar(query_.where, "WHERE"));
    std::vector<Exprs> terms(inputs_.size() + 1);  // by input, then after all joins
    for (const ExprPtr& term : and_terms(where)) {
      const std::size_t last = last_input_of(term);
      const auto keeps_right = [](const Join& join) { return join.kind >= JoinKind::right; };
      const bool moves = (last == 0 || query_.joins[last - 1].kind == JoinKind::inner) &&
                         std::ranges::none_of(std::span(query_.joins).subspan(last), keeps_right);
      terms[moves ? last : inputs_.size()].push_back(term);
    }
    RelationPtr& relation = result_.input;
    HW_ASSIGN(relation, filter_relation(inputs_[0].relation, terms[0], "WHERE", context_));
    for (std::size_t i = 1; i < inputs_.size(); ++i) {
      const Join& join = query_.joins[i - 1];
      HW_ASSIGN(const ExprPtr condition, resolve_scalar(join.condition, "JOIN ON"));
      if (condition && last_input_of(condition) > i)
        return invalid("A join condition cannot use a source that is joined later.", condition->position);
      Exprs all = and_terms(condition);
      all.insert(all.end(), terms[i].begin(), terms[i].end());
      HW_ASSIGN(relation, join_relations(relation, inputs_[i].relation, join, all, context_));
    }
    HW_ASSIGN(relation, filter_relation(relation, terms.back(), "WHERE", context_));
    return {};
  }

  // As in a query without subqueries, ROWKEY is what a last FULL JOIN has compared.
  SqlResult<void> add_synthetic_key() {
    if (query_.joins.empty() || query_.joins.back().kind != JoinKind::outer || names_.count("ROWKEY") > 0) return {};
    Exprs names = result_.input->row.expressions();
    Exprs columns = names;
    columns.push_back(result_.input->keys[0].columns[0][0]);
    names.push_back(synthetic_key_ = make_column("", "ROWKEY"));
    names_.add("", "ROWKEY");
    HW_ASSIGN(result_.input, project_relation(result_.input, columns, names, context_));
    return {};
  }

  // The prefixes and generated names are those of a query without subqueries.
  std::string prefixed(const std::string& alias, const std::string& name) const {
    return inputs_.size() == 1 ? name : alias + "_" + name;
  }

  SqlResult<void> expand_star(const SelectItem& item) {
    std::string only;
    if (!item.qualifier.empty()) {
      HW_ASSIGN(only, names_.resolve_qualifier(item.qualifier, item.position));
    } else if (synthetic_key_) {
      items_.push_back({.expr = synthetic_key_, .position = item.position});
    }
    for (const Input& input : inputs_) {
      if (!only.empty() && input.alias != only) continue;
      std::vector<std::string> star = input.star;
      if (input.relation->window && outer_ == nullptr && context_.use == QueryUse::push)
        star.insert(star.end(), {"WINDOWSTART", "WINDOWEND"});
      for (const std::string& name : star) {
        items_.push_back({.expr = make_column(input.alias, name, item.position),
                          .alias = prefixed(input.alias, name),
                          .position = item.position});
      }
    }
    return {};
  }

  SqlResult<void> resolve_items() {
    for (SelectItem item : query_.select) {
      if (item.kind == SelectItem::Kind::all_columns) {
        HW_TRY(expand_star(item));
      } else {
        HW_ASSIGN(item.expr, names_.resolve(item.expr, "SELECT"));
        items_.push_back(item);
      }
      HW_TRY(check_width(items_.size(), item.position));
    }
    return {};
  }

  static SqlResult<void> check_width(std::size_t count, Position at) {
    if (count <= max_columns) return {};
    return invalid(fmt::format("A query may select at most {} columns.", max_columns), at);
  }

  Exprs selected() const {
    Exprs all;
    for (const SelectItem& item : items_) all.push_back(item.expr);
    return all;
  }

  SqlResult<void> group() {
    HW_TRY(resolve_keys(names_, "GROUP BY", query_.group_by));
    Exprs results = selected();
    if (query_.having) {
      HW_ASSIGN(query_.having, names_.resolve(query_.having, "HAVING"));
      results.push_back(query_.having);
    }
    const Exprs& calls = result_.aggregates = calls_in(results, FunctionKind::aggregate);
    if (query_.group_by.empty() && calls.empty()) {
      if (query_.having) return invalid("HAVING needs a GROUP BY clause.", query_.having->position);
      if (query_.window) return invalid("WINDOW needs a GROUP BY clause or an aggregate.", query_.window->position);
      return {};
    }
    for (const ExprPtr& call : calls)
      for (const ExprPtr& arg : call->args) HW_TRY(check_scalar(arg, "an argument of " + call->text));
    for (const ExprPtr& column : columns_in(query_.group_by)) {
      if (query_.window && is_window_bound(column->text))
        return invalid(fmt::format("A query with WINDOW cannot group by {}.", column->text), column->position);
    }
    HW_ASSIGN(result_.input, group_relation(result_.input, query_, written_, calls, context_));
    for (const ExprPtr& expr : results) {
      if (const Expr* column = result_.input->row.missing_column(*expr)) {
        return invalid(fmt::format("Column {} must be in GROUP BY or inside an aggregate function.",
                                   quote_identifier(column->text)),
                       column->position);
      }
    }
    HW_ASSIGN(result_.input, filter_relation(result_.input, and_terms(query_.having), "HAVING", context_));
    return {};
  }

  // Later operators place rows as they need, so this only chooses the key of the result.
  SqlResult<void> partition() {
    Exprs& key = query_.partition_by;
    if (key.empty()) return {};
    if (result_.input->changes || !query_.group_by.empty())
      return invalid("PARTITION BY applies only to a stream without GROUP BY.", key[0]->position);
    HW_TRY(check_key_terms(key, "PARTITION BY"));
    HW_TRY(resolve_keys(names_, "PARTITION BY", key));
    auto relation = std::make_shared<RelationNode>(*result_.input);
    relation->keys.clear();
    result_.input = relation;
    if (key.size() == 1 && key[0]->kind == ExprKind::null_literal) return {};
    relation->keys.push_back({.is_unique = false});
    for (const ExprPtr& expr : key) {
      if (outer_ == nullptr && context_.use == QueryUse::persistent && !contains_expr(selected(), *expr)) {
        return invalid(fmt::format("A persistent query must select its key. Add {} to SELECT.", to_sql(*expr)),
                       expr->position);
      }
      relation->keys[0].columns.push_back({expr});
    }
    return {};
  }

  SqlResult<void> rank() {
    bool is_ranked = false;
    for (const SelectItem& item : items_) {
      if (item.expr->kind != ExprKind::row_number) continue;
      if (std::exchange(is_ranked, true)) return invalid("A SELECT can have only one ROW_NUMBER.", item.position);
      if (outer_ == nullptr || !outer_->contains(item.alias)) {
        return invalid("ROW_NUMBER needs a limit: name it in a subquery, and write WHERE name <= 10 around that.",
                       item.position);
      }
      const std::int64_t limit = outer_->at(item.alias);
      if (limit > max_row_number)
        return invalid(fmt::format("The limit of ROW_NUMBER may be at most {}.", max_row_number), item.position);
      HW_ASSIGN(result_.input, rank_relation(result_.input, item.expr, limit, context_));
    }
    return {};
  }

  std::string generated_name(const std::string& base, int first_number) {
    int& number = next_number_.try_emplace(base, first_number).first->second;
    while (true) {
      std::string name = fmt::format("{}_{}", base, number++);
      if (is_free(name)) return name;
    }
  }

  bool is_free(const std::string& name) const { return names_.count(name) == 0 && !taken_.contains(name); }

  std::string name_of(const Expr& expr) {
    if (expr.kind == ExprKind::column)
      return names_.count(expr.text) > 1 ? prefixed(expr.qualifier, expr.text) : expr.text;
    if (expr.kind == ExprKind::field) return is_free(expr.text) ? expr.text : generated_name(expr.text, 1);
    return generated_name("KSQL_COL", 0);
  }

  SqlResult<void> add_column(const std::string& name, const ExprPtr& expr, Position at) {
    if (is_system_column(name) && (expr->kind != ExprKind::column || expr->text != name))
      return invalid(fmt::format("{} is a reserved column name. Give the column another name with AS.", name), at);
    if (!taken_.insert(name).second)
      return invalid(fmt::format("The result has two columns named {}. Rename one with AS.", quote_identifier(name)),
                     at);
    result_.columns.push_back({name, expr});
    return check_width(result_.columns.size(), at);
  }

  SqlResult<void> add_columns(const SelectItem& item) {
    if (item.kind == SelectItem::Kind::expression)
      return add_column(item.alias.empty() ? name_of(*item.expr) : item.alias, item.expr, item.position);
    HW_ASSIGN(const BoundExpr bound, context_.bind(item.expr, *result_.input));
    if (!bound.type().is(TypeKind::structure))
      return invalid("->* needs a STRUCT, but got " + bound.type().text() + ".", item.position);
    for (const Type::Field& field : bound.type().fields()) {
      const Expr read{.kind = ExprKind::field, .text = field.name, .args = {item.expr}, .position = item.position};
      HW_TRY(add_column(field.name, make_expr(read), item.position));
    }
    return {};
  }

  const Query& written_;
  Query query_;  // gets resolved clauses
  const RelationContext& context_;
  const UpperBounds* outer_;
  std::vector<Input> inputs_;
  NameScope names_{std::vector<AliasedSource>()};
  ExprPtr synthetic_key_;
  std::vector<SelectItem> items_;  // resolved, and without stars
  std::set<std::string> taken_;
  std::map<std::string, int> next_number_;
  Selection result_;
};

}  // namespace

SqlResult<Selection> resolve_select(const Query& query, const RelationContext& context) {
  return SelectResolver(query, context, nullptr).resolve();
}

}  // namespace highwater::sql
