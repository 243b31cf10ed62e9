#include "sql/pull/pull_plan.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <set>

#include "common/foundation/base/whole_number.h"
#include "sql/catalog/index.h"
#include "sql/plan/layout.h"
#include "sql/plan/standard_relations.h"
#include "sql/types/collation.h"
#include "sql/types/conversion.h"
#include "sql/types/database_type.h"
#include "sql/types/padding.h"
#include "sql/types/planner_casts.h"
#include "sql/types/scales.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_key_combinations = 100'000;
constexpr std::uint64_t max_enumerated_keys = 10'000;
constexpr std::int64_t max_cutoff_rows = 1'000;
constexpr double max_exact_double = 9e15;

// A row can match only if its key agrees with one of these. A NULL stands for any value.
using KeyPatterns = std::vector<Row>;

std::optional<BoundExpr> bind_constant(const Expr& expr, const ExpressionRules& rules) {
  const SqlResult<BoundExpr> bound = bind_expression(expr, {.rules = rules});
  return bound && bound->constant() != nullptr ? std::optional(*bound) : std::nullopt;
}

// The only value of the key's type that can equal the expression, or NULL if there may be several.
Value as_key_value(const Expr& expr, const Type& key, const ExpressionRules& rules) {
  const std::optional<BoundExpr> bound =
      bind_constant(is_precise_time(key) ? *cast_to_time_type(make_expr(expr), key) : expr, rules);
  if (!bound || bound->constant()->is_null()) return {};
  const Type& type = bound->type();
  const bool is_exact =
      type.collation().origin == Collation::Origin::clause && is_text(key) && !is_citext(key) && !has_own_padding(key);
  // Equal values may have different texts or parts.
  if ((has_spellings(key) && !is_exact) || has_spellings(type) || is_interval_text(key) || is_address(key)) return {};
  if (rules.is_postgres) {
    if (key.is_temporal() && expr.kind == ExprKind::string_literal)
      return parse_postgres_time(expr.text, key, rules.zone).value_or(Value());
    // These are converted before they are compared.
    const bool changes_zone = is_instant(key) ? is_local_time(type) : is_local_time(key) && is_instant(type);
    if (is_text(key) && ignores_spelling(prevailing(key.collation(), type.collation()).name)) return {};
    if (is_real(key) || is_captured_duration(key) || (changes_zone && rules.zone.id() != "UTC")) return {};
  }
  const Value value = canonical_value(*bound->constant(), key.database_type());
  const bool is_rounded =
      type.is(TypeKind::float64) && (key.is(TypeKind::decimal) || std::abs(value.as_double()) > max_exact_double);
  const bool is_unique = common_type(key, type).value_or(Type()).has_form_of(key) ||
                         (key.is_numeric() && type.is_numeric() && !is_rounded) ||
                         (key.is_temporal() && type.is(TypeKind::string));
  if (!is_unique || !can_cast(type, key)) return {};
  return with_full_scales(convert(value, type, key, Conversion::cast).value_or(Value()), key);
}

class KeyFinder {
 public:
  KeyFinder(const Columns& keys, const ExpressionRules& rules) : keys_(keys), rules_(rules) {}

  SqlResult<KeyPatterns> patterns(const Expr& expr) const {
    if (expr.kind == ExprKind::logical_and || expr.kind == ExprKind::logical_or) {
      HW_ASSIGN(KeyPatterns left, patterns(*expr.args[0]));
      HW_ASSIGN(const KeyPatterns right, patterns(*expr.args[1]));
      if (expr.kind == ExprKind::logical_and) return combine(left, right);
      left.insert(left.end(), right.begin(), right.end());
      return left.size() > max_key_combinations ? any_key() : left;
    }
    if (expr.kind == ExprKind::in_list) return of_list(expr);
    if (expr.kind == ExprKind::comparison && expr.text == "=") {
      for (const std::size_t side : {0U, 1U})
        if (const auto index = index_of(*expr.args[side])) return KeyPatterns{pattern(*index, *expr.args[1 - side])};
    }
    return any_key();
  }

  // The number of <, <=, > and >= between a key column and a constant among the conjuncts.
  std::size_t count_ranges(const Expr& expr) const {
    if (expr.kind == ExprKind::logical_and) return count_ranges(*expr.args[0]) + count_ranges(*expr.args[1]);
    if (expr.kind != ExprKind::comparison || expr.text == "=" || expr.text == "<>") return 0;
    for (const std::size_t side : {0U, 1U})
      if (index_of(*expr.args[side]) && bind_constant(*expr.args[1 - side], rules_)) return 1;
    return 0;
  }

  // Every value of the integer and date columns that the conjuncts confine to a short range.
  KeyPatterns with_ranges(KeyPatterns found, const ExprPtr& where) const {
    for (std::size_t index = 0; index < keys_.size(); ++index) {
      const TypeKind kind = keys_[index].type.kind();
      if (kind != TypeKind::integer && kind != TypeKind::bigint && kind != TypeKind::date) continue;
      Bounds bounds;
      for (const ExprPtr& term : and_terms(where)) narrow(*term, index, bounds);
      const auto& [low, high] = bounds;
      if (!low || !high || *low > *high ||
          static_cast<std::uint64_t>(*high) - static_cast<std::uint64_t>(*low) >= max_enumerated_keys)
        continue;
      KeyPatterns range;
      for (std::int64_t step = 0; step <= *high - *low; ++step) {
        const std::int64_t number = *low + step;
        range.emplace_back(keys_.size())[index] =
            kind == TypeKind::date ? Value::date(number) : wrap_integer(kind, static_cast<std::uint64_t>(number));
      }
      found = combine(found, range);
    }
    return found;
  }

  Value value_of(std::size_t index, const Expr& value) const { return pattern(index, value)[index]; }
  std::size_t width() const { return keys_.size(); }
  bool is_one_string() const { return keys_.size() == 1 && keys_[0].type.is(TypeKind::string); }

 private:
  // Both are inclusive, also for < and >.
  struct Bounds {
    std::optional<std::int64_t> low, high;
  };

  void narrow(const Expr& term, std::size_t index, Bounds& bounds) const {
    const auto limit = [&](const Expr& written, bool is_upper) {
      const Value value = value_of(index, written);
      std::optional<std::int64_t>& bound = is_upper ? bounds.high : bounds.low;
      if (value.is_null()) return;
      // The conversion may have rounded or wrapped a number.
      const BoundExpr constant = *bind_constant(written, rules_);
      if (constant.type().is_numeric() &&
          (constant.type().kind() > TypeKind::bigint || constant.constant()->as_int() != value.as_int()))
        return;
      if (!bound || (value.as_int() < *bound) == is_upper) bound = value.as_int();
    };
    if (term.kind == ExprKind::between && index_of(*term.args[0]) == index) {
      limit(*term.args[1], false);
      limit(*term.args[2], true);
    }
    if (term.kind != ExprKind::comparison || term.text == "=" || term.text == "<>") return;
    for (const std::size_t side : {0U, 1U})
      if (index_of(*term.args[side]) == index)
        limit(*term.args[1 - side], term.text.starts_with(side == 0 ? '<' : '>'));
  }

  KeyPatterns any_key() const { return {Row(keys_.size())}; }

  std::optional<std::size_t> index_of(const Expr& expr) const {
    const auto found = std::ranges::find(keys_, expr.text, &Column::name);
    if (expr.kind != ExprKind::column || found == keys_.end()) return std::nullopt;
    return static_cast<std::size_t>(found - keys_.begin());
  }

  Row pattern(std::size_t index, const Expr& value) const {
    Row row(keys_.size());
    const Type& key = keys_[index].type;
    const bool is_quoted_integer =
        value.kind == ExprKind::string_literal && (key.is(TypeKind::integer) || key.is(TypeKind::bigint));
    row[index] = is_quoted_integer
                     ? convert(Value::string(value.text), TypeKind::string, key, Conversion::implicit).value_or(Value())
                     : as_key_value(value, key, rules_);
    return row;
  }

  SqlResult<KeyPatterns> of_list(const Expr& list) const {
    const std::optional<std::size_t> index = index_of(*list.args[0]);
    if (!index) return any_key();
    const Column& key = keys_[*index];
    KeyPatterns found;
    for (const ExprPtr& item : std::span(list.args).subspan(1)) {
      if (!rules_.postgres_literals &&
          (item->kind == ExprKind::null_literal || (item->kind == ExprKind::string_literal && key.type.is_numeric()))) {
        return invalid(fmt::format("{} cannot be a value of the key column {} {}.", to_sql(*item),
                                   quote_identifier(key.name), key.type.text()),
                       item->position);
      }
      found.push_back(pattern(*index, *item));
    }
    return found;
  }

  static KeyPatterns combine(const KeyPatterns& left, const KeyPatterns& right) {
    if (left.size() * right.size() > max_key_combinations) return left.size() < right.size() ? left : right;
    KeyPatterns both;
    for (const Row& first : left) {
      for (const Row& second : right) {
        Row& merged = both.emplace_back(first);
        for (std::size_t i = 0; i < merged.size(); ++i)
          if (merged[i].is_null()) merged[i] = second[i];
      }
    }
    return both;
  }

  const Columns& keys_;
  const ExpressionRules& rules_;
};

std::optional<std::vector<Row>> complete_keys(const KeyPatterns& patterns) {
  for (const Row& pattern : patterns)
    if (std::ranges::any_of(pattern, &Value::is_null)) return std::nullopt;
  const std::set<Row> distinct(patterns.begin(), patterns.end());
  return std::vector(distinct.begin(), distinct.end());
}

void narrow_windows(const Expr& expr, const ExpressionRules& rules, PullPlan& plan) {
  if (expr.kind == ExprKind::logical_and)
    for (const ExprPtr& arg : expr.args) narrow_windows(*arg, rules, plan);
  if (expr.kind != ExprKind::comparison || expr.text == "<>") return;
  for (const std::size_t side : {0U, 1U}) {
    if (expr.args[side]->kind != ExprKind::column || expr.args[side]->text != "WINDOWSTART") continue;
    const Value bound = as_key_value(*expr.args[1 - side], TypeKind::bigint, rules);
    if (bound.is_null() || bound.as_int() < 0) continue;
    const bool is_upper = expr.text.starts_with(side == 0 ? '<' : '>');
    if (expr.text == "=" || is_upper) plan.latest_start = std::min(plan.latest_start, bound.as_int());
    if (!is_upper) plan.earliest_start = std::max(plan.earliest_start, bound.as_int());
  }
}

SqlResult<void> check_stored_columns(const std::vector<ResultColumn>& columns, const ExprPtr& where) {
  std::vector<ExprPtr> used = {where};
  for (const ResultColumn& column : columns) used.push_back(column.expr);
  for (const ExprPtr& column : columns_in(used)) {
    if (column->text == "ROWPARTITION" || column->text == "ROWOFFSET")
      return invalid("A pull query on a table cannot read " + column->text + ".", column->position);
  }
  return {};
}

SqlResult<void> bind_columns(const std::vector<ResultColumn>& columns, const Scope& scope, PullPlan& plan) {
  for (const ResultColumn& column : columns) {
    HW_ASSIGN(const BoundExpr bound, bind_expression(*column.expr, scope));
    HW_TRY(check_column_type(bound.type(), *column.expr));
    const bool is_key =
        column.key_index || (column.expr->kind == ExprKind::column && is_window_bound(column.expr->text));
    plan.columns.push_back({column.name, bound.type(), is_key ? ColumnRole::key : ColumnRole::value});
    plan.select.push_back(bound);
  }
  return {};
}

// A copy of the scope that adds each column which is bound in it to `columns`.
Scope noting_columns(Scope scope, std::vector<std::size_t>& columns) {
  scope.find = [find = std::move(scope.find), &columns](const Expr& expr) {
    std::optional<Slot> slot = find(expr);
    if (slot && std::ranges::find(columns, slot->index) == columns.end()) columns.push_back(slot->index);
    return slot;
  };
  return scope;
}

// Only for a query that sorts and selects plain columns, so that a row which is left out could not have failed it.
std::optional<ScanCutoff> find_cutoff(const ScanPage& page, const std::vector<ResultColumn>& columns,
                                      const Scope& scope, std::vector<std::size_t>& tested_columns) {
  if (page.order.empty() || page.rows == 0 || page.rows > max_cutoff_rows) return std::nullopt;
  Exprs keys;
  for (const SortItem& item : page.order) {
    const SqlResult<ExprPtr> key = sort_expression(item.expr, scope);
    if (item.expr->kind != ExprKind::column || !key) return std::nullopt;
    keys.push_back(*key);
  }
  for (const ResultColumn& column : columns)
    if (column.expr->kind != ExprKind::column && !contains_expr(keys, *column.expr)) return std::nullopt;
  const SqlResult<BoundExpr> value = bind_expression(*keys[0], noting_columns(scope, tested_columns));
  if (!value) return std::nullopt;
  return ScanCutoff{*value, page.order[0].descends, page.order[0].nulls_first, page.rows};
}

ExprPtr with_values(const ExprPtr& condition, const Exprs& parameters) {
  return rewrite(condition, [&](const ExprPtr& it) -> ExprPtr {
    const std::size_t index =
        is_parameter(*it) ? whole_number<std::size_t>(it->args[0]->text).value_or(SIZE_MAX) : SIZE_MAX;
    return index < parameters.size() ? parameters[index] : nullptr;
  });
}

bool may_take_long(const Expr& expr) {
  return (expr.kind == ExprKind::call && !is_parameter(expr)) || expr.kind == ExprKind::like;
}

}  // namespace

// Finds the entries that a scan must read. It keeps all that does not depend on the values in the condition.
class ScanSearch {
 public:
  ScanSearch(const AliasedSource& from, ExprPtr where, const RelationContext& context, const ScanPolicy& policy,
             Position position, std::optional<ScanPage> page)
      : table_(from.source),
        key_columns_(table_->columns_of(RecordPart::key)),
        where_(std::move(where)),
        page_(std::move(page)),
        policy_{policy.allows_table_scan, policy.allows_range_scan},
        position_(position) {
    layout_.add(from.alias, table_->readable_columns());
    scope_ = context.scope(layout_);
    scope_.rules = scope_.rules.standard();  // so that a query has the rows that COUNT(*) counts
    if (table_->kind != SourceKind::table || table_->is_system) return;
    indexes_ = context.catalog.indexes_of(table_->name);
    orders_ = orders_for(where_);
  }
  ScanSearch(const ScanSearch&) = delete;
  ScanSearch& operator=(const ScanSearch&) = delete;

  SqlResult<void> bind_columns(const std::vector<ResultColumn>& columns, const RelationContext& context,
                               PullPlan& plan) {
    const Scope scope = context.scope(layout_);
    HW_TRY(sql::bind_columns(columns, noting_columns(scope, selected_columns_), plan));
    if (page_ && !table_->is_system) cutoff_ = find_cutoff(*page_, columns, scope, cutoff_columns_);
    return {};
  }

  SqlResult<void> search(const Exprs& parameters, PullPlan& plan) const {
    plan.condition = plan.has_parameters ? with_values(where_, parameters) : where_;
    plan.tested_columns.clear();
    plan.selected_columns = selected_columns_;
    if (std::optional<Row> key = plan.has_parameters ? sole_key(*plan.condition) : std::nullopt) {
      plan.keys = std::vector<Row>{std::move(*key)};
      plan.has_few_keys = true;
      plan.where = {};
      plan.ranges.reset();
      plan.indexed.reset();
      plan.cutoff.reset();
      return {};
    }
    if (plan.condition) {
      HW_ASSIGN(plan.where, bind_predicate(*plan.condition, noting_columns(scope_, plan.tested_columns), "WHERE"));
    }
    if (table_->is_system) return {};
    HW_ASSIGN(const bool is_range, find_entries(plan));
    const bool has_limit = (plan.ranges && plan.ranges->limit) || (plan.indexed && plan.indexed->ranges.limit);
    plan.cutoff = plan.keys || has_limit ? std::nullopt : cutoff_;
    for (const std::size_t column : cutoff_columns_)
      if (plan.cutoff && std::ranges::count(plan.tested_columns, column) == 0) plan.tested_columns.push_back(column);
    for (const std::size_t column : plan.tested_columns) std::erase(plan.selected_columns, column);
    if (plan.keys || policy_.allows_table_scan || (is_range && policy_.allows_range_scan)) return {};
    return invalid(
        "This query needs a table scan. Compare every key column with a value, or set "
        "ksql.query.pull.table.scan.enabled=true.",
        position_);
  }

  // Returns whether it has found ranges.
  bool search_also(const ExprPtr& term, PullPlan& plan) const {
    if (table_->kind != SourceKind::table || table_->is_system) return false;
    const ExprPtr both = plan.condition ? make_operator(ExprKind::logical_and, {term, plan.condition}) : term;
    const Orders orders = orders_for(both);
    plan.ranges = ranges_in(orders.own.get(), both);
    choose_index(orders, both, plan);
    return plan.ranges || plan.indexed;
  }

 private:
  using OrderPtr = std::shared_ptr<const OrderedKey>;
  struct Orders {
    OrderPtr own;  // may be null
    std::vector<OrderPtr> indexes;
  };

  // If the condition is `key = literal`, and the entry with that key needs no test. Binding the test would take a
  // sixth of a prepared lookup's time.
  std::optional<Row> sole_key(const Expr& test) const {
    if (key_columns_.size() != 1 || table_->kind != SourceKind::table || table_->is_system || table_->window ||
        test.kind != ExprKind::comparison || test.text != "=" || test.args[0]->kind != ExprKind::column ||
        test.args[0]->text != key_columns_[0].name)
      return std::nullopt;
    const Expr& given = *test.args[1];
    const TypeKind kind = key_columns_[0].type.kind();
    const bool is_integer = kind == TypeKind::integer || kind == TypeKind::bigint;
    const Expr& literal = is_integer && given.kind == ExprKind::cast ? *given.args[0] : given;
    if (literal.kind != ExprKind::string_literal && literal.kind != ExprKind::integer_literal) return std::nullopt;
    Value key = KeyFinder(key_columns_, scope_.rules).value_of(0, given);
    // A conversion may have changed the value.
    const bool is_same =
        !key.is_null() && (is_integer ? std::to_string(key.as_int()) == literal.text
                                      : kind == TypeKind::string && literal.kind == ExprKind::string_literal &&
                                            key.as_string() == literal.text);
    return is_same ? std::optional(Row{std::move(key)}) : std::nullopt;
  }

  // Those that may narrow the search.
  Orders orders_for(const ExprPtr& where) const {
    Orders orders;
    if (!key_columns_.empty() && may_narrow_by(key_columns_[0].name, where, page_))
      orders.own = std::make_shared<OrderedKey>(*table_);
    for (const IndexPtr& index : indexes_)
      if (may_narrow_by(index->columns[0], where, page_))
        orders.indexes.push_back(std::make_shared<OrderedKey>(with_key_of(*index, *table_)));
    return orders;
  }

  std::optional<KeyRanges> ranges_in(const OrderedKey* key, const ExprPtr& where) const {
    if (key == nullptr) return std::nullopt;
    const KeyFinder finder(key->columns, scope_.rules);
    return find_key_ranges(*key, where, page_, scope_, std::bind_front(&KeyFinder::value_of, &finder));
  }

  void choose_index(const Orders& orders, const ExprPtr& where, PullPlan& plan) const {
    plan.indexed.reset();
    for (const OrderPtr& key : orders.indexes) {
      std::optional<KeyRanges> ranges = ranges_in(key.get(), where);
      const KeyRanges* best = plan.indexed ? &plan.indexed->ranges : plan.ranges ? &*plan.ranges : nullptr;
      if (ranges && (best == nullptr || ranges->is_narrower_than(*best))) plan.indexed = {key, std::move(*ranges)};
    }
  }

  // Returns whether it is a range scan in ksqlDB's sense.
  SqlResult<bool> find_entries(PullPlan& plan) const {
    const ExprPtr& where = plan.condition;
    const KeyFinder finder(key_columns_, scope_.rules);
    plan.keys.reset();
    plan.indexed.reset();
    plan.earliest_start = PullPlan().earliest_start;
    plan.latest_start = PullPlan().latest_start;
    bool is_range = false, names_keys = false;
    if (where) {
      HW_ASSIGN(const KeyPatterns patterns, finder.patterns(*where));
      plan.keys = complete_keys(patterns);
      names_keys = plan.keys.has_value();
      if (!plan.keys && policy_.allows_table_scan) plan.keys = complete_keys(finder.with_ranges(patterns, where));
      is_range = !table_->window && finder.is_one_string() && finder.count_ranges(*where) == 1;
      narrow_windows(*where, scope_.rules, plan);
    }
    plan.has_few_keys = plan.keys.has_value();
    plan.ranges = names_keys ? std::nullopt : ranges_in(orders_.own.get(), where);
    // A range in one of several columns may have many more rows than the listed keys.
    if (plan.ranges && (plan.ranges->limit || finder.width() == 1)) plan.keys.reset();
    if (plan.keys) plan.ranges.reset();
    if (!plan.keys) choose_index(orders_, where, plan);
    return is_range;
  }

  SourcePtr table_;
  Columns key_columns_;
  ExprPtr where_;
  std::optional<ScanPage> page_;
  ScanPolicy policy_;
  Position position_;
  Layout layout_;
  Scope scope_;  // of the condition
  std::vector<IndexPtr> indexes_;
  Orders orders_;
  std::optional<ScanCutoff> cutoff_;
  std::vector<std::size_t> cutoff_columns_, selected_columns_;
};

SqlResult<void> check_pull_clauses(const Query& query, const Catalog& catalog) {
  const auto refuse = [](std::string_view what, Position at) {
    return invalid(fmt::format("A pull query on a stream cannot have {}. Add EMIT CHANGES for a push query, or query a "
                               "table.",
                               what),
                   at);
  };
  const Exprs expressions = own_expressions(query);
  const std::pair<bool, const char*> clauses[] = {
      {!query.joins.empty(), "a JOIN clause"},
      {query.window.has_value(), "a WINDOW clause"},
      {!query.group_by.empty(), "a GROUP BY clause"},
      {!query.partition_by.empty(), "a PARTITION BY clause"},
      {query.having != nullptr, "a HAVING clause"},
      {query.is_distinct, "DISTINCT"},
      {!query.union_all.empty(), "UNION ALL"},
      {query.from.window.has_value(), "TUMBLE or HOP"},
      {query.from.as_of != nullptr, "FOR SYSTEM_TIME"},
      {!query.has_from(), "a SELECT without FROM"},
      {query.from.unnest || query.from.is_recursive, "a function or a recursive query in FROM"},
      {!find_all(expressions, is_over).empty(), "OVER"},
      {!find_all(expressions, [](const Expr& expr) { return expr.query != nullptr; }).empty(),
       "a subquery in an expression"},
      {!query.from.column_names.empty(), "a list of column names"}};
  for (const auto& [is_present, name] : clauses)
    if (is_present) return refuse(name, query.from.position);
  Exprs calls = calls_in(expressions, FunctionKind::aggregate);
  if (calls.empty())
    calls =
        find_all(expressions, [&](const Expr& it) { return is_function_synonym(it, catalog) && it.text != "UNNEST"; });
  if (calls.empty()) return {};
  return refuse("the aggregate " + calls[0]->text, calls[0]->position);
}

SqlResult<PullPlan> plan_pull_query(const Query& query, const Catalog& catalog, const ScanPolicy& policy,
                                    const std::optional<ScanPage>& page) {
  HW_TRY(check_pull_clauses(query, catalog));
  const Properties properties;
  HW_ASSIGN(const BoundQuery bound, bind_query(query, catalog, properties, QueryUse::pull));
  const Analysis& analysis = bound.analysis;
  return plan_scan(analysis.sources[0], analysis.columns, analysis.query.where,
                   {catalog, properties, QueryUse::pull, nullptr, bound.rules}, policy, query.from.position, page);
}

SqlResult<PullPlan> plan_scan(const AliasedSource& from, const std::vector<ResultColumn>& columns, const ExprPtr& where,
                              const RelationContext& context, const ScanPolicy& policy, Position position,
                              const std::optional<ScanPage>& page) {
  HW_TRY(check_stored_columns(columns, where));
  Exprs selected;
  for (const ResultColumn& column : columns) selected.push_back(column.expr);
  if (!find_all(selected, is_parameter).empty()) return misplaced_parameter();
  selected.push_back(where);
  PullPlan plan{.table = from.source,
                .fails_on_error = context.rules.expressions.is_standard,
                .has_parameters = !find_all({where}, is_parameter).empty(),
                .calls_functions = !find_all(selected, may_take_long).empty()};
  const auto search = std::make_shared<ScanSearch>(from, where, context, policy, position, page);
  HW_TRY(search->bind_columns(columns, context, plan));
  HW_TRY(search->search(policy.parameters, plan));
  plan.search = search;
  return plan;
}

SqlResult<PullPlan> with_parameters(PullPlan plan, const Exprs& parameters) {
  if (plan.has_parameters) HW_TRY(plan.search->search(parameters, plan));
  return plan;
}

std::optional<PullPlan> narrowed_to(const PullPlan& plan, const ExprPtr& column, std::span<const Value> values) {
  if (plan.keys || plan.indexed || plan.ranges || values.empty()) return std::nullopt;
  Exprs list = {column};
  for (const Value& value : values)
    list.push_back(value.type() == serde::Type::string
                       ? make_literal(ExprKind::string_literal, std::string(value.as_string()))
                       : make_literal(ExprKind::integer_literal, std::to_string(value.as_int())));
  PullPlan narrowed = plan;
  if (!plan.search->search_also(make_operator(ExprKind::in_list, std::move(list)), narrowed)) return std::nullopt;
  return narrowed;
}

std::unexpected<Error> misplaced_parameter() {
  return unsupported("A parameter can stay open only in the condition on a table.");
}

}  // namespace highwater::sql
