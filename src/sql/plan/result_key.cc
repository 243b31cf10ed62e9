// Gives the result of a query a kind, a key and a window.
#include <fmt/core.h>

#include <algorithm>

#include "sql/plan/ksql_rules.h"
#include "sql/plan/standard_relations.h"
#include "sql/types/planner_casts.h"
#include "sql/types/scales.h"

namespace highwater::sql {
namespace {

class ResultKeyChooser {
 public:
  ResultKeyChooser(BoundQuery& bound, const RelationContext& context)
      : bound_(bound), columns_(bound.analysis.columns), input_(bound.input), key_(bound.key), context_(context) {}

  SqlResult<void> choose() {
    const bool may_be_table =
        !context_.rules.keeps_record_keys && std::ranges::any_of(input_->keys, &RowKey::is_unique);
    const bool wants_table =
        context_.sink != nullptr ? context_.sink->kind == SourceKind::table : bound_.analysis.query.emit == Emit::final;
    is_table_ = input_->changes || (may_be_table && wants_table);
    bound_.analysis.kind = is_table_ ? SourceKind::table : SourceKind::stream;
    if (context_.rules.keeps_record_keys) {
      HW_ASSIGN(const std::size_t width, mark_ksql_key(bound_, context_.use));
      return is_persistent() ? order_stored_columns(width) : SqlResult<void>();
    }
    if (input_->changes && context_.use != QueryUse::pull) HW_TRY(check_clock_terms(*input_, context_.catalog));
    if (context_.use != QueryUse::pull) HW_TRY(choose_key());
    if (!is_persistent()) return {};
    HW_TRY(remove_system_columns());
    return order_stored_columns(key_.columns.size());
  }

 private:
  bool is_persistent() const { return context_.use == QueryUse::persistent; }
  Position position() const { return bound_.analysis.query.select[0].position; }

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
      return invalid(
          "The result has one row, but a table needs a key. Select the constant 1 as a key column, and group by that "
          "constant with GROUP BY 1.",
          position());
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
      // A record needs a value.
      const auto is_key = [&](const ResultColumn& column) { return contains_expr(chosen->columns, *column.expr); };
      if (is_persistent() && chosen->columns.size() == columns_.size() && std::ranges::all_of(columns_, is_key))
        continue;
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
    const bool writes_stream = context_.sink != nullptr && context_.sink->kind == SourceKind::stream;
    if (input_->changes && !writes_stream && (!first_error || context_.rules.is_view)) return generate_key();
    if (context_.rules.is_view) {
      is_table_ = false;
      bound_.analysis.kind = SourceKind::stream;
      return {};
    }
    if (first_error) return std::unexpected(*first_error);
    return invalid(
        "The result has updates, so it must be a table. To produce a stream, an outer join of streams needs WITHIN, or "
        "a time range in ON that includes a difference of zero between the two rows' timestamps.",
        position());
  }

  SqlResult<void> generate_key() {
    std::string name = "ROWKEY";
    while (std::ranges::count(columns_, name, &ResultColumn::name) > 0) name += "_1";
    ExprPtr key = make_expr({.kind = ExprKind::string_literal, .text = "1"});
    const auto single =
        std::ranges::find_if(input_->keys, [](const RowKey& it) { return it.is_unique && it.columns.empty(); });
    if (single != input_->keys.end()) {
      key_.is_stable = single->is_stable;
    } else {
      Exprs selected;
      for (const ResultColumn& column : columns_) selected.push_back(column.expr);
      key = make_column("GENERATED", "KEY");
      HW_ASSIGN(input_, identity_relation(input_, selected, key, context_));
      bound_.input = input_;
    }
    key_.columns = {key};
    columns_.push_back({name, key, 0});
    return {};
  }

  SqlResult<void> remove_system_columns() {
    // The bounds are columns of a windowed table anyway.
    std::erase_if(columns_, [&](const ResultColumn& column) {
      return key_.has_window && is_window_bound(column.name) && input_->window->is_bound(*column.expr);
    });
    for (const ResultColumn& column : columns_)
      if (is_system_column(column.name)) return reserved_name(column.name, column.expr->position);
    return {};
  }

  SqlResult<void> order_stored_columns(std::size_t key_width) {
    if (columns_.size() == key_width)
      return invalid("The query selects no value column. AS_VALUE copies a key into the value.", position());
    std::vector<ResultColumn> keys_first(key_width);
    for (ResultColumn& column : columns_) {
      HW_TRY(fit_times(column));
      if (!column.key_index) HW_TRY(widen(column));
      (column.key_index ? keys_first[*column.key_index] : keys_first.emplace_back()) = column;
    }
    columns_ = std::move(keys_first);
    return {};
  }

  // A topic keeps the form in which it has times and intervals, unless different keys would then become equal. A new
  // one has an interval with days or microseconds as text.
  SqlResult<void> fit_times(ResultColumn& column) {
    if (column.key_index && context_.rules.keeps_record_keys) return {};
    const SqlResult<BoundExpr> bound = context_.bind(column.expr, *input_);
    if (!bound) return {};
    const Type& own = bound->type();
    const Column* target = context_.sink != nullptr ? context_.sink->find(column.name) : nullptr;
    const Type wanted = target != nullptr ? target->type : own;
    const bool is_new_list = is_plain_array(own) && !context_.rules.layout.has_millisecond_times;
    const Type& scalar = is_new_list ? own.element() : own;
    if (is_interval_type(scalar) &&
        (target != nullptr ? is_interval_text(wanted) || has_interval_texts(wanted) : is_calendar_interval(scalar))) {
      column.expr = cast_by_name(column.expr, interval_text_cast);
    } else if ((is_duration(own) && is_calendar_interval(wanted)) ||
               (own.is(TypeKind::timestamp) && is_precise_time(wanted))) {
      column.expr = cast_to_time_type(column.expr, wanted);
    } else if (is_finer(own, wanted)) {
      HW_ASSIGN(column.expr, cast_to(column.expr, with_microseconds(own)));
    } else if (!column.key_index &&
               (is_finer(wanted, own) || (is_calendar_interval(own) && wanted.is(TypeKind::bigint)))) {
      column.expr = cast_by_name(column.expr, milliseconds_cast);
    }
    if (column.key_index) key_.columns[*column.key_index] = column.expr;
    return {};
  }

  // Casts a number to the DECIMAL that the sink has for it.
  SqlResult<void> widen(ResultColumn& column) const {
    const Column* target = context_.sink != nullptr ? context_.sink->find(column.name) : nullptr;
    if (target == nullptr || !target->type.is(TypeKind::decimal) || is_calendar_interval(target->type)) return {};
    HW_ASSIGN(const BoundExpr bound, context_.bind(column.expr, *input_));
    if (!bound.type().is_numeric() || bound.type().has_form_of(target->type)) return {};
    if (common_type(bound.type(), target->type) == target->type ||
        (is_literal(*column.expr) && evaluate_as(*column.expr, target->type))) {
      HW_ASSIGN(column.expr, cast_to(column.expr, target->type));
    }
    return {};
  }

  BoundQuery& bound_;
  std::vector<ResultColumn>& columns_;
  RelationPtr input_;
  ResultKey& key_;
  const RelationContext& context_;
  bool is_table_ = false;
};

// A push query fills a tombstone's window bounds by these names.
ExprPtr tombstone_source(const Expr& expr, const RowWindow* window) {
  if (window == nullptr || !window->is_bound(expr)) return make_expr({});
  return make_column("", contains_expr(window->starts, expr) ? "WINDOWSTART" : "WINDOWEND");
}

}  // namespace

SqlResult<void> choose_result_key(BoundQuery& bound, const RelationContext& context) {
  return ResultKeyChooser(bound, context).choose();
}

// The last projection yields the key, the window's bounds and the values.
SqlResult<void> add_result_steps(const BoundQuery& bound, const RelationContext& context, Plan& plan) {
  const bool is_persistent = context.use == QueryUse::persistent;
  const RowWindow* window = bound.key.has_window && bound.input->window ? &*bound.input->window : nullptr;
  Exprs all = bound.key.columns;
  if (window != nullptr) {
    all.insert(all.end(), {window->starts[0], window->ends[0]});
    plan.window = window->shape;
    plan.window_lifetime = window->lifetime;
  }
  const std::size_t first_value = all.size();
  Exprs names;
  for (std::size_t i = 0; i < first_value; ++i) names.push_back(make_column("KEY", fmt::format("K{}", i + 1)));
  for (const ResultColumn& column : bound.analysis.columns) {
    if (column.key_index && is_persistent) continue;
    all.push_back(column.expr);
    names.push_back(make_column("", column.name));
  }
  HW_ASSIGN(const RelationPtr result, project_relation(bound.input, all, names, context));
  HW_TRY(result->changes && !bound.key.is_stable ? add_keyed_steps(*result, first_value, context, plan)
                                                 : add_relational_steps(*result, context, plan));
  std::size_t next = first_value;
  for (ResultColumn& column : plan.analysis.columns) {
    const std::size_t slot = column.key_index && is_persistent ? *column.key_index : next++;
    plan.columns.push_back(
        {column.name, result->row.type(slot), column.key_index ? ColumnRole::key : ColumnRole::value});
    column.expr = tombstone_source(*column.expr, window);
  }
  const bool is_table = plan.analysis.kind == SourceKind::table;
  const bool keeps_null_key = context.sink != nullptr ? context.sink->holds_null_key() : context.rules.null_is_group();
  ResultStep step{is_table && is_persistent, is_table && keeps_null_key};
  for (std::size_t i = 0; is_persistent && i < bound.key.columns.size(); ++i)
    if (contains_varying_scale(result->row.type(i))) step.numeric_keys.emplace_back(i, result->row.type(i));
  step.copies_keys = !context.rules.layout.has_full_scales;
  const std::size_t copies = step.copies_keys ? step.numeric_keys.size() : 0;
  plan.steps.push_back({.operation = std::move(step),
                        .inputs = {plan.steps.size() - 1},
                        .kind = plan.analysis.kind,
                        .partitioning = {nullptr, plan.window},
                        .key_width = bound.key.columns.size(),
                        .width = copies + all.size() - first_value,
                        .schema = schema_text(plan.columns)});
  return {};
}

}  // namespace highwater::sql
