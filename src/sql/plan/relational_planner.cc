// Decides which queries need relational operators, and gives their result a kind, a key and a window.
#include <fmt/core.h>

#include <algorithm>

#include "sql/plan/relation.h"

namespace highwater::sql {
namespace {

bool has_relational_call(const ExprPtr& expr) {
  return expr->kind == ExprKind::aggregate_call || expr->kind == ExprKind::row_number ||
         std::ranges::any_of(expr->args, has_relational_call);
}

bool is_stream(const Relation& relation, const Catalog& catalog) {
  const SourcePtr source = catalog.find_source(relation.name);
  return source && source->kind == SourceKind::stream;
}

// Like ksqlDB, a plain join with WITHIN refuses a second equality.
bool has_further_conditions(const Join& join) {
  const auto compares_columns = [](const ExprPtr& term) {
    return term->kind == ExprKind::comparison && term->text == "=" && !columns_in({term->args[0]}).empty() &&
           !columns_in({term->args[1]}).empty();
  };
  const Exprs terms = and_terms(join.condition);
  return terms.size() != 1 && (!join.within || std::ranges::count_if(terms, compares_columns) < 2);
}

std::size_t count_joins(const Query& query) {
  const auto within = [](const Relation& relation) { return relation.query ? count_joins(*relation.query) : 0; };
  std::size_t count = within(query.from);
  for (const Join& join : query.joins) count += 1 + within(join.right);
  return count;
}

class ResultPlanner {
 public:
  ResultPlanner(Selection selection, const RelationContext& context, Plan& plan)
      : columns_(std::move(selection.columns)), input_(std::move(selection.input)), context_(context), plan_(plan) {
    plan_.analysis.aggregates = std::move(selection.aggregates);
  }

  SqlResult<void> plan() {
    const bool may_be_table = std::ranges::any_of(input_->keys, &RowKey::is_unique);
    const bool wants_table =
        context_.sink != nullptr ? context_.sink->kind == SourceKind::table : plan_.analysis.query.emit == Emit::final;
    is_table_ = input_->changes || (may_be_table && wants_table);
    plan_.analysis.kind = is_table_ ? SourceKind::table : SourceKind::stream;
    HW_TRY(choose_key());
    if (is_persistent()) HW_TRY(order_stored_columns());
    return add_steps();
  }

 private:
  struct ResultKey {
    Exprs columns;
    bool has_window = false;
    bool is_stable = true;
  };

  bool is_persistent() const { return context_.use == QueryUse::persistent; }
  Position position() const { return plan_.analysis.query.select[0].position; }

  ExprPtr selected(const Exprs& alternatives) const {
    for (const ExprPtr& expr : alternatives) {
      for (const ResultColumn& column : columns_)
        if (same_expr(*column.expr, *expr) && !(is_persistent() && is_system_column(column.name))) return expr;
    }
    return nullptr;
  }

  SqlResult<ResultKey> select_key(const RowKey& key) const {
    const auto& window = input_->window;
    Exprs all;
    for (const Exprs& column : key.columns) all.insert(all.end(), column.begin(), column.end());
    ResultKey result{.has_window = window && determines(all, window->key()), .is_stable = key.is_stable};
    KeyExpressions wanted = key.columns;
    if (result.has_window) {
      const auto is_bound = [&](const ExprPtr& expr) { return window->is_bound(*expr); };
      std::erase_if(wanted, [&](const Exprs& column) { return std::ranges::any_of(column, is_bound); });
      // A record's key cannot be only a window.
      if (wanted.empty() && is_persistent()) wanted = {window->key()[0]};
    }
    if (wanted.empty() && is_persistent())
      return invalid("The result has one row, but a table needs a key. Add GROUP BY 1, and select 1.", position());
    for (const Exprs& column : wanted) {
      const ExprPtr expr = selected(column);
      if (!expr && is_persistent()) {
        return invalid(fmt::format("A persistent query must select its key. Add {}{} to SELECT.", to_sql(*column[0]),
                                   is_system_column(column[0]->text) ? " with a name after AS" : ""),
                       position());
      }
      // A join may have made two columns of the key equal.
      if (const ExprPtr& chosen = expr ? expr : column[0]; !contains_expr(result.columns, *chosen))
        result.columns.push_back(chosen);
    }
    result.has_window = result.has_window && is_table_;
    return result;
  }

  SqlResult<void> choose_key() {
    std::optional<Error> first_error;
    for (const RowKey& key : input_->keys) {
      if (is_table_ && !key.is_unique) continue;
      SqlResult<ResultKey> chosen = select_key(key);
      if (!chosen) {
        if (!first_error) first_error = chosen.error();
        continue;
      }
      key_ = std::move(*chosen);
      for (std::size_t i = 0; i < key_.columns.size(); ++i) {
        const auto column = std::ranges::find_if(columns_, [&](const ResultColumn& it) {
          return same_expr(*it.expr, *key_.columns[i]) && !(is_persistent() && is_system_column(it.name));
        });
        if (column != columns_.end()) column->key_index = i;
      }
      return {};
    }
    if (!is_table_) return {};
    if (first_error) return std::unexpected(*first_error);
    return invalid(
        "The rows of the result change, but have no key. Each subquery must select its key: the columns of GROUP BY, "
        "or "
        "those of PARTITION BY and the ROW_NUMBER. An outer join of streams needs WITHIN.",
        position());
  }

  SqlResult<void> order_stored_columns() {
    // The bounds are columns of a windowed table anyway.
    std::erase_if(columns_, [&](const ResultColumn& column) {
      return key_.has_window && is_window_bound(column.name) && input_->window->is_bound(*column.expr);
    });
    for (ResultColumn& column : columns_) {
      if (is_system_column(column.name)) {
        return invalid(fmt::format("{} is a reserved column name. Give the column another name with AS.", column.name),
                       column.expr->position);
      }
      if (!column.key_index) HW_TRY(widen(column));
    }
    if (columns_.size() == key_.columns.size())
      return invalid("The query selects no value column. AS_VALUE copies a key into the value.", position());
    std::vector<ResultColumn> keys_first(key_.columns.size());
    for (const ResultColumn& column : columns_)
      (column.key_index ? keys_first[*column.key_index] : keys_first.emplace_back()) = column;
    columns_ = std::move(keys_first);
    return {};
  }

  SqlResult<void> widen(ResultColumn& column) const {
    const Column* target = context_.sink != nullptr ? context_.sink->find(column.name) : nullptr;
    HW_ASSIGN(const BoundExpr bound, context_.bind(column.expr, *input_));
    if (target == nullptr || !widens_to(*column.expr, bound.type(), target->type)) return {};
    HW_ASSIGN(column.expr, cast_to(column.expr, target->type));
    return {};
  }

  // The last projection yields the key, the window's bounds and the values.
  SqlResult<void> add_steps() {
    Exprs all = key_.columns;
    if (key_.has_window) all.insert(all.end(), {input_->window->starts[0], input_->window->ends[0]});
    const std::size_t first_value = all.size();
    Exprs names = all;
    for (const ResultColumn& column : columns_) {
      if (column.key_index && is_persistent()) continue;
      all.push_back(column.expr);
      names.push_back(make_column("", column.name));
    }
    for (std::size_t i = 0; i < first_value; ++i) names[i] = make_column("KEY", fmt::format("K{}", i + 1));
    HW_ASSIGN(const RelationPtr result, project_relation(input_, all, names, context_));
    HW_TRY(result->changes && !key_.is_stable ? add_keyed_steps(*result, first_value, context_, plan_)
                                              : add_relational_steps(*result, context_, plan_));
    if (key_.has_window) {
      plan_.window = input_->window->shape;
      plan_.window_lifetime = input_->window->lifetime;
    }
    std::size_t next = first_value;
    for (const ResultColumn& column : columns_) {
      const std::size_t slot = column.key_index && is_persistent() ? *column.key_index : next++;
      plan_.columns.push_back(
          {column.name, result->row.type(slot), column.key_index ? ColumnRole::key : ColumnRole::value});
      plan_.analysis.columns.push_back({column.name, tombstone_source(*column.expr), column.key_index});
    }
    plan_.steps.push_back({.operation = ResultStep{is_table_ && is_persistent()},
                           .inputs = {plan_.steps.size() - 1},
                           .kind = plan_.analysis.kind,
                           .partitioning = {nullptr, plan_.window},
                           .key_width = key_.columns.size(),
                           .width = all.size() - first_value,
                           .schema = schema_text(plan_.columns)});
    return {};
  }

  // A push query fills a tombstone's window bounds by these names.
  ExprPtr tombstone_source(const Expr& expr) const {
    if (!key_.has_window || !input_->window->is_bound(expr)) return make_expr({});
    return make_column("", contains_expr(input_->window->starts, expr) ? "WINDOWSTART" : "WINDOWEND");
  }

  std::vector<ResultColumn> columns_;
  RelationPtr input_;
  const RelationContext& context_;
  Plan& plan_;
  bool is_table_ = false;
  ResultKey key_;
};

}  // namespace

bool has_relational_syntax(const Query& query, const Catalog& catalog) {
  if (has_subquery(query) || std::ranges::any_of(expressions_of(query), has_relational_call)) return true;
  return std::ranges::any_of(query.joins, [&](const Join& join) {
    return has_further_conditions(join) ||
           (!join.within && is_stream(query.from, catalog) && is_stream(join.right, catalog));
  });
}

bool reads_windowed_result(const Query& query, const Catalog& catalog) {
  return std::ranges::any_of(named_sources(query), [&](const Relation& relation) {
    const SourcePtr source = catalog.find_source(relation.name);
    return source && source->kind == SourceKind::table && source->window && source->derived;
  });
}

SqlResult<PlanPtr> plan_relational_query(const Query& query, const Catalog& catalog, const Properties& properties,
                                         QueryUse use, const Source* sink) {
  if (count_joins(query) > max_joins)
    return invalid(fmt::format("A query may have at most {} joins.", max_joins), query.from.position);
  const auto plan = std::make_shared<Plan>();
  plan->is_relational = true;
  plan->analysis.query = query;
  HW_TRY(read_error_settings(properties, *plan));
  const RelationContext context{catalog, properties, use, sink};
  HW_ASSIGN(Selection selection, resolve_select(query, context));
  HW_TRY(ResultPlanner(std::move(selection), context, *plan).plan());
  return plan;
}

}  // namespace highwater::sql
