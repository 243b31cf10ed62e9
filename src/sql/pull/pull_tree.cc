#include "sql/pull/pull_tree.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <utility>

#include "sql/types/collation.h"
#include "sql/types/database_type.h"

namespace highwater::sql {
namespace {

Exprs followed_by(Exprs first, const Exprs& second) {
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

Exprs sorted_by(const std::vector<SortItem>& order) {
  Exprs values;
  for (const SortItem& item : order) values.push_back(item.expr);
  return values;
}

std::vector<std::shared_ptr<OuterValue>> outer_values(const RelationNode::Apply& apply) {
  std::vector<std::shared_ptr<OuterValue>> values;
  for (const ExprPtr& value : apply.values) values.push_back(value->outer);
  return values;
}

// The page of a table's rows that has the result of the call, if that is MIN or MAX of a key column.
std::optional<ScanPage> page_of_extreme(const ExprPtr& written, const Source& table) {
  const AggregateCall parts = split_aggregate(written);
  const Expr& call = *parts.call;
  if (parts.filter || (call.text != "MIN" && call.text != "MAX") || call.args.size() != 1) return std::nullopt;
  const Column* column = call.args[0]->kind == ExprKind::column ? table.find(call.args[0]->text) : nullptr;
  if (column == nullptr || column->role != ColumnRole::key) return std::nullopt;
  const Type& type = column->type;
  // The aggregates have another order than ORDER BY for these.
  if (type.is_nested() || is_mysql_enum(type)) return std::nullopt;
  const bool descends = call.text == "MAX";
  // Of equal values with several spellings, the aggregate chooses one.
  const bool has_ties = !type.is(TypeKind::integer) && !type.is(TypeKind::bigint) && !type.is_temporal();
  return ScanPage{{{call.args[0], descends, descends}}, 1, has_ties};
}

class PullTreeBuilder {
 public:
  PullTreeBuilder(const RelationContext& context, const ScanPolicy& policy, Position position)
      : context_(context), policy_(policy), position_(position) {}

  SqlResult<PullTree> build_result(const BoundQuery& bound) {
    Exprs selected;
    for (const ResultColumn& column : bound.analysis.columns) selected.push_back(column.expr);
    HW_ASSIGN(Flow flow, build(*bound.input, selected));
    HW_TRY(project(flow, selected, selected));
    if (has_misplaced_parameter_) return misplaced_parameter();
    PullTree tree{.scans = std::move(scans_)};
    tree.rows = [rows = std::move(flow.rows)](PullState& state, const RowVisitor& visit) {
      rows(state, visit);
      state.release_shared();
    };
    for (std::size_t i = 0; i < selected.size(); ++i) {
      HW_TRY(check_column_type(flow.row.type(i), *selected[i]));
      tree.columns.push_back({bound.analysis.columns[i].name, flow.row.type(i)});
    }
    return tree;
  }

 private:
  struct Flow {
    RowSource rows;
    Layout row;
    bool is_small = false;  // the statement limits the number of rows
  };

  Scope scope(const Layout& row) const {
    Scope result = context_.scope(row);
    result.find = [this, find = std::move(result.find)](const Expr& expr) {
      has_misplaced_parameter_ = has_misplaced_parameter_ || is_parameter(expr);
      return find(expr);
    };
    return result;
  }

  static Exprs entries_of(const RelationNode& node, const Exprs& wanted) {
    Exprs used;
    for (const std::size_t index : node.row.used_by(wanted)) used.push_back(node.row.expr(index));
    return used;
  }

  // The rows of the result have at least the entries that `wanted` reads.
  SqlResult<Flow> build(const RelationNode& node, const Exprs& wanted) {
    const Exprs used = entries_of(node, wanted);
    return std::visit([&](const auto& operation) { return build(operation, node, used); }, node.operation);
  }

  SqlResult<BoundExprs> bind_all(const Exprs& expressions, const Layout& row) const {
    BoundExprs bound;
    for (const ExprPtr& expr : expressions) {
      HW_ASSIGN(bound.emplace_back(), bind_expression(*expr, scope(row)));
    }
    return bound;
  }

  SqlResult<void> project(Flow& flow, const Exprs& columns, const Exprs& names) const {
    HW_ASSIGN(BoundExprs bound, bind_all(columns, flow.row));
    flow.row = {};
    for (std::size_t i = 0; i < names.size(); ++i) flow.row.add(names[i], bound[i].type());
    flow.rows = project_rows(std::move(flow.rows), std::move(bound));
    return {};
  }

  // Leaves the values to sort by, followed by the entries that `wanted` reads.
  SqlResult<std::vector<SortKey>> make_sortable(Flow& flow, const std::vector<SortItem>& order,
                                                const Exprs& wanted) const {
    std::vector<SortKey> keys;
    for (const SortItem& item : order) keys.push_back({keys.size(), item.descends, item.nulls_first});
    Exprs values = sorted_by(order);
    for (ExprPtr& value : values) {
      HW_ASSIGN(value, sort_expression(value, scope(flow.row)));
    }
    HW_TRY(put_first(flow, values, wanted));
    return keys;
  }

  SqlResult<void> put_first(Flow& flow, const Exprs& values, const Exprs& wanted) const {
    Exprs columns = values;
    for (const std::size_t index : flow.row.used_by(wanted))
      if (!contains_expr(values, *flow.row.expr(index))) columns.push_back(flow.row.expr(index));
    return project(flow, columns, columns);
  }

  std::unexpected<Error> refuse(std::string_view what) const {
    return unsupported(fmt::format("A pull query cannot have {}. Add EMIT CHANGES for a push query.", what), position_);
  }

  template <class Operation>
  SqlResult<Flow> build(const Operation& /*operation*/, const RelationNode& /*node*/, const Exprs& /*used*/) {
    return refuse("a clause that applies only to streams");
  }

  SqlResult<Flow> scan(const RelationNode& node, const Exprs& conditions, Exprs used,
                       const std::optional<ScanPage>& page = {}) {
    if (const auto* filter = std::get_if<RelationNode::Filter>(&node.operation))
      return scan(*node.inputs[0], followed_by({filter->condition}, conditions), std::move(used), page);
    return repetitions_ > 0 ? held_scan(node, conditions, used) : read_once(node, conditions, std::move(used), page);
  }

  // For the shared rows of a scan, apart from the ids of shared_.
  static std::size_t held_id(std::size_t scan) { return SIZE_MAX - 1 - scan; }

  // In a part that runs many times, a table is read once, and an equality with the enclosing row finds its rows.
  SqlResult<Flow> held_scan(const RelationNode& node, const Exprs& conditions, const Exprs& used) {
    Exprs fixed, varying, wanted;
    for (const ExprPtr& term : and_terms(conjunction(conditions)))
      (has_outer_value(term) ? varying : fixed).push_back(term);
    for (const std::size_t index : node.row.used_by(followed_by(used, varying))) wanted.push_back(node.row.expr(index));
    const std::size_t id = held_id(scans_.size());
    HW_ASSIGN(Flow flow, read_once(node, fixed, wanted, {}));
    if (const auto [column, value] = find_lookup(varying, flow.row); column) {
      HW_TRY(put_first(flow, {column}, wanted));
      flow.rows =
          look_up_rows(sort_rows(std::move(flow.rows), {{0, false, SortItem().nulls_first}}, std::nullopt), id, value);
    } else {
      flow.rows = share_rows(std::move(flow.rows), id);
    }
    if (varying.empty()) return flow;
    HW_ASSIGN(BoundExpr predicate, bind_predicate(*conjunction(varying), scope(flow.row), "WHERE"));
    flow.rows = filter_rows(std::move(flow.rows), std::move(predicate));
    return flow;
  }

  // A column of integers or strings, and the value that it must have. The column is null if there is none.
  std::pair<ExprPtr, BoundExpr> find_lookup(const Exprs& terms, const Layout& row) const {
    const auto is_whole = [](const Type& type) { return type.is(TypeKind::integer) || type.is(TypeKind::bigint); };
    for (const auto& [op, left, right] : comparisons_in(terms)) {
      for (const auto& [column, other] : {std::pair{left, right}, {right, left}}) {
        if (op != "=" || column->kind != ExprKind::column) continue;
        const SqlResult<BoundExpr> value = bind_expression(*other, scope(Layout()));
        const Type type = row.find(*column).value_or(Slot()).type;
        if (type.is_own_type()) continue;  // the comparison converts its operands
        if (value && ignores_spelling(prevailing(type.collation(), value->type().collation()).name)) continue;
        if (value && (is_whole(type) ? is_whole(value->type()) : type.is(TypeKind::string) && type == value->type()))
          return {column, *value};
      }
    }
    return {};
  }

  SqlResult<Flow> read_once(const RelationNode& node, const Exprs& conditions, Exprs used,
                            const std::optional<ScanPage>& page) {
    // Between servers, an empty row has another meaning.
    if (used.empty()) used.push_back(make_expr({.kind = ExprKind::boolean_literal, .text = "true"}));
    std::vector<ResultColumn> columns;
    for (const ExprPtr& column : used) columns.push_back({column->text, column});
    const AliasedSource& from = std::get<RelationNode::Read>(node.operation).from;
    HW_ASSIGN(PullPlan plan, plan_scan(from, columns, conjunction(conditions), context_, policy_, position_, page));
    if (from.source->kind == SourceKind::stream) {
      if (plan.has_parameters) return misplaced_parameter();
      plan.keys.reset();
      plan.has_few_keys = false;
      plan.of_stream = Query{.from = {from.source->name, from.alias, position_},
                             .where = conjunction(conditions),
                             .session_zone = context_.rules.session_zone};
      for (const ExprPtr& column : used)
        plan.of_stream->select.push_back({.expr = column, .alias = fmt::format("${}", plan.of_stream->select.size())});
    }
    Flow flow{.is_small = plan.has_few_keys || (plan.indexed && plan.indexed->ranges.fixed_columns > 0)};
    flow.rows = [index = scans_.size()](PullState& state, const RowVisitor& visit) { state.read(index, visit); };
    for (std::size_t i = 0; i < used.size(); ++i) flow.row.add(used[i], plan.columns[i].type);
    scans_.push_back(std::move(plan));
    return flow;
  }

  static bool is_scan(const RelationNode& node) {
    return std::holds_alternative<RelationNode::Read>(node.operation) ||
           (std::holds_alternative<RelationNode::Filter>(node.operation) && is_scan(*node.inputs[0]));
  }

  SqlResult<Flow> build(const RelationNode::Read& /*read*/, const RelationNode& node, const Exprs& used) {
    return scan(node, {}, used);
  }

  SqlResult<Flow> build(const RelationNode::Filter& filter, const RelationNode& node, const Exprs& used) {
    if (is_scan(node)) return scan(node, {}, used);
    HW_ASSIGN(Flow flow, build(*node.inputs[0], followed_by(used, {filter.condition})));
    HW_ASSIGN(BoundExpr predicate, bind_predicate(*filter.condition, scope(flow.row), filter.clause));
    flow.rows = filter_rows(std::move(flow.rows), std::move(predicate));
    return flow;
  }

  // A table's row has a timestamp, but one that combines rows has none.
  SqlResult<ExprPtr> rowtime_of(const Layout& row) const {
    if (row.count_columns("ROWTIME") != 1)
      return invalid(
          "A subquery that groups or joins has no ROWTIME in a pull query. Select a ROWTIME column in the subquery.",
          position_);
    const Exprs all = row.expressions();
    return *std::ranges::find_if(
        all, [](const ExprPtr& expr) { return expr->kind == ExprKind::column && expr->text == "ROWTIME"; });
  }

  SqlResult<Flow> build(const RelationNode::Project& projection, const RelationNode& node, const Exprs& used) {
    if (const auto built = shared_.find(&node); built != shared_.end()) return built->second;
    Exprs columns;
    for (const std::size_t index : node.row.used_by(used)) {
      ExprPtr& column = columns.emplace_back(projection.columns[index]);
      if (column) continue;
      HW_ASSIGN(column, rowtime_of(node.inputs[0]->row));
    }
    HW_ASSIGN(Flow flow, build(*node.inputs[0], columns));
    HW_TRY(project(flow, columns, used));
    if (projection.is_shared) {
      flow.rows = share_rows(std::move(flow.rows), shared_.size());
      shared_[&node] = flow;
    }
    return flow;
  }

  SqlResult<Flow> build(const RelationNode::Explode& explode, const RelationNode& node, const Exprs& used) {
    HW_ASSIGN(Flow flow, build(*node.inputs[0], followed_by(used, explode.calls)));
    BoundExprs arrays;
    for (const ExprPtr& call : explode.calls) {
      HW_ASSIGN(arrays.emplace_back(), bind_table_function(*call, scope(flow.row)));
      flow.row.add(call, arrays.back().type().element());
    }
    flow.rows = explode_rows(std::move(flow.rows), std::move(arrays));
    return flow;
  }

  SqlResult<Flow> build(const RelationNode::Sort& sort, const RelationNode& node, const Exprs& used) {
    const RelationNode& input = *node.inputs[0];
    const Exprs wanted = followed_by(used, sorted_by(sort.order));
    const std::optional<std::int64_t> end = page_end(sort.limit, sort.offset);
    HW_ASSIGN(Flow flow, end && is_scan(input) ? scan(input, {}, entries_of(input, wanted), ScanPage{sort.order, *end})
                                               : build(input, wanted));
    HW_ASSIGN(std::vector<SortKey> keys, make_sortable(flow, sort.order, used));
    if (!keys.empty()) flow.rows = sort_rows(std::move(flow.rows), std::move(keys), end);
    flow.rows = page_rows(std::move(flow.rows), sort.limit, sort.offset);
    flow.is_small = flow.is_small || sort.limit;
    return flow;
  }

  SqlResult<Flow> build(const RelationNode::Rank& rank, const RelationNode& node, const Exprs& used) {
    const RelationNode& input = *node.inputs[0];
    const auto& [partition, order] = rank.order;
    const Exprs wanted = followed_by(used, partition);
    HW_ASSIGN(Flow flow, build(input, followed_by(wanted, sorted_by(order))));
    HW_ASSIGN(std::vector<SortKey> keys, make_sortable(flow, order, wanted));
    HW_ASSIGN(BoundExprs key, bind_all(partition, flow.row));
    flow.rows = rank_rows(std::move(flow.rows), std::move(key), std::move(keys), rank.limit);
    flow.row.add(node.row.expr(input.row.size()), TypeKind::bigint);
    return flow;
  }

  SqlResult<Flow> build(const RelationNode::Over& over, const RelationNode& node, const Exprs& used) {
    Exprs wanted = followed_by(used, over.calls);
    for (const ExprPtr& call : over.calls) wanted = followed_by(std::move(wanted), call->args);
    HW_ASSIGN(Flow flow, build(*node.inputs[0], wanted));
    for (const ExprPtr& call : over.calls) {
      const RowNumber window = split_over(*call).window;
      HW_ASSIGN(std::vector<SortKey> keys, make_sortable(flow, window.order_by, wanted));
      HW_ASSIGN(BoundExprs key, bind_all(window.partition_by, flow.row));
      HW_ASSIGN(OverFunction function, bind_over(*call, scope(flow.row)));
      // Each row would hold a collection or a sketch of its own.
      const bool chooses = function.is_extreme || call->text.ends_with("_VALUE");
      if (call->text == "COUNT_DISTINCT" || (function.aggregate && function.type.is_nested() && !chooses))
        return refuse(call->text + " with OVER");
      flow.row.add(call, function.type);
      flow.rows = over_rows(std::move(flow.rows), std::move(key), std::move(keys), std::move(function));
    }
    return flow;
  }

  static SqlResult<Flow> build(const RelationNode::OneRow& /*row*/, const RelationNode& /*node*/,
                               const Exprs& /*used*/) {
    return Flow{[](PullState& /*state*/, const RowVisitor& visit) { visit({}); }, {}, true};
  }

  SqlResult<Flow> build(const RelationNode::Union& /*all*/, const RelationNode& node, const Exprs& used) {
    Flow flow;
    std::vector<RowSource> inputs;
    for (const RelationPtr& input : node.inputs) {
      Exprs columns;
      for (const std::size_t index : node.row.used_by(used)) columns.push_back(input->row.expr(index));
      HW_ASSIGN(flow, build(*input, columns));
      HW_TRY(project(flow, columns, used));
      inputs.push_back(std::move(flow.rows));
    }
    if (context_.catalog.system == nullptr)
      return Flow{concatenate_rows(std::move(inputs)), with_union_types(flow.row, node)};
    Flow united{concatenate_rows(std::move(inputs))};
    for (const std::size_t index : node.row.used_by(used)) united.row.add(node.row.expr(index), node.row.type(index));
    return united;
  }

  SqlResult<RowSource> rows_of(const RelationNode& node, const Exprs& columns) {
    HW_ASSIGN(Flow flow, build(node, columns));
    HW_TRY(project(flow, columns, columns));
    return std::move(flow.rows);
  }

  SqlResult<RowSource> repeated(const RelationNode& node, const Exprs& columns) {
    const std::size_t first_shared = shared_.size();
    ++repetitions_;
    HW_ASSIGN(RowSource rows, rows_of(node, columns));
    --repetitions_;
    return unshare_rows(std::move(rows), first_shared, shared_.size());
  }

  SqlResult<Flow> join_lateral(const RelationNode::Apply& apply, const RelationNode& node, const Exprs& used) {
    const Exprs wanted = apply.condition ? followed_by(used, {apply.condition}) : used;
    HW_ASSIGN(Flow flow, build(*node.inputs[0], followed_by(wanted, apply.arguments)));
    HW_ASSIGN(BoundExprs arguments, bind_all(apply.arguments, flow.row));
    const Layout& right = node.inputs[1]->row;
    Exprs columns;
    for (const std::size_t index : right.used_by(wanted))
      flow.row.add(columns.emplace_back(right.expr(index)), right.type(index));
    LateralSide inner{.width = columns.size(), .keeps_unmatched = apply.join == JoinKind::left};
    HW_ASSIGN(inner.rows, repeated(*node.inputs[1], columns));
    if (apply.condition) {
      HW_ASSIGN(inner.condition, bind_predicate(*apply.condition, scope(flow.row), "JOIN ON"));
    }
    return Flow{lateral_rows(std::move(flow.rows), std::move(arguments), outer_values(apply), std::move(inner)),
                flow.row};
  }

  SqlResult<Flow> build(const RelationNode::Apply& apply, const RelationNode& node, const Exprs& used) {
    if (apply.join) return join_lateral(apply, node, used);
    const RelationNode& input = *node.inputs[0];
    const ExprPtr& result = node.row.expr(input.row.size());
    if (!contains_expr(used, *result)) return build(input, used);
    HW_ASSIGN(Flow flow, build(input, followed_by(used, apply.arguments)));
    HW_ASSIGN(BoundExprs arguments, bind_all(apply.arguments, flow.row));
    HW_ASSIGN(RowSource inner, repeated(*node.inputs[1], node.inputs[1]->row.expressions()));
    flow.rows = apply_rows(std::move(flow.rows), std::move(arguments), outer_values(apply),
                           page_rows(std::move(inner), apply.limit, 0));
    flow.row.add(result, node.row.type(input.row.size()));
    return flow;
  }

  static SqlResult<Flow> build(const RelationNode::Iteration& last, const RelationNode& node, const Exprs& /*used*/) {
    const auto visit_all = [rows = last.rows](PullState& state, const RowVisitor& visit) {
      for (const Row& row : *rows)
        if (!state.step() || !visit(row)) return;
    };
    return Flow{visit_all, node.row, true};
  }

  SqlResult<Flow> build(const RelationNode::Recursion& recursion, const RelationNode& node, const Exprs& /*used*/) {
    HW_ASSIGN(RowSource first, rows_of(*node.inputs[0], node.inputs[0]->row.expressions()));
    HW_ASSIGN(RowSource next, repeated(*node.inputs[1], node.inputs[1]->row.expressions()));
    std::vector<Type> types;
    for (std::size_t i = 0; recursion.is_distinct && i < node.row.size(); ++i) types.push_back(node.row.type(i));
    HW_ASSIGN(const BoundExprs keys, bind_equality_keys(types, context_.rules.expressions));
    return Flow{recurse_rows(std::move(first), std::move(next), recursion.last.rows, {recursion.is_distinct, keys}),
                node.row};
  }

  SqlResult<Flow> build(const RelationNode::Windows& windows, const RelationNode& node, const Exprs& used) {
    const RelationNode& input = *node.inputs[0];
    HW_ASSIGN(Flow flow, build(input, followed_by(used, {windows.window.time})));
    HW_ASSIGN(BoundExpr time, bind_expression(*windows.window.time, scope(flow.row)));
    flow.rows = window_rows(std::move(flow.rows), std::move(time), windows.window);
    for (std::size_t i = input.row.size(); i < node.row.size(); ++i) flow.row.add(node.row.expr(i), node.row.type(i));
    return flow;
  }

  // The first rows in the order of each call, if the table's keys have all those orders. A row may come twice.
  SqlResult<std::optional<Flow>> scan_extremes(const RelationNode::Group& group, const RelationNode& input,
                                               const Exprs& used) {
    if (!group.key.empty() || group.calls.empty() || !is_scan(input)) return std::nullopt;
    Exprs conditions;
    const RelationNode* read = &input;
    for (; std::holds_alternative<RelationNode::Filter>(read->operation); read = read->inputs[0].get())
      conditions.insert(conditions.begin(), std::get<RelationNode::Filter>(read->operation).condition);
    // The number of scans must not depend on a parameter's value.
    if (std::ranges::any_of(conditions, has_outer_value) || !find_all(conditions, is_parameter).empty())
      return std::nullopt;
    const std::size_t first_scan = scans_.size();
    Flow flow;
    std::vector<RowSource> pages;
    for (const ExprPtr& call : group.calls) {
      const auto page = page_of_extreme(call, *std::get<RelationNode::Read>(read->operation).from.source);
      if (!page) break;
      const ExprPtr is_null = make_operator(ExprKind::is_null, {page->order[0].expr});
      const Exprs with_value = followed_by(conditions, {make_operator(ExprKind::logical_not, {is_null})});
      HW_ASSIGN(flow, read_once(*read, with_value, used, page));
      if (const std::optional<KeyRanges>& ranges = scans_.back().ranges; !ranges || !ranges->limit) break;
      pages.push_back(std::move(flow.rows));
    }
    if (pages.size() < group.calls.size()) {
      scans_.resize(first_scan);
      return std::nullopt;
    }
    flow.rows = concatenate_rows(std::move(pages));
    if (repetitions_ > 0) flow.rows = share_rows(std::move(flow.rows), held_id(first_scan));
    return flow;
  }

  SqlResult<Flow> build(const RelationNode::Group& group, const RelationNode& node, const Exprs& /*used*/) {
    if (group.window) return refuse("a WINDOW clause");
    Exprs arguments;
    for (const ExprPtr& call : group.calls) arguments = followed_by(std::move(arguments), call->args);
    const Exprs wanted = followed_by(group.key, arguments);
    const RelationNode& from = *node.inputs[0];
    HW_ASSIGN(std::optional<Flow> extremes, scan_extremes(group, from, entries_of(from, wanted)));
    HW_ASSIGN(Flow input, extremes ? SqlResult<Flow>(std::move(*extremes)) : build(from, wanted));
    HW_ASSIGN(BoundExprs key, bind_all(group.key, input.row));
    std::vector<PullCall> calls;
    for (const ExprPtr& written : group.calls) {
      const AggregateCall parts = split_aggregate(written);
      PullCall& call = calls.emplace_back(PullCall{.is_distinct = parts.is_distinct});
      HW_ASSIGN(call.aggregate, bind_aggregate(*parts.call, scope(input.row)));
      if (parts.is_distinct) {
        HW_ASSIGN(call.distinct_keys, bind_distinct_keys(call.aggregate.arguments, context_.rules.expressions));
      }
      if (!parts.filter) continue;
      HW_ASSIGN(call.filter, bind_predicate(*parts.filter, scope(input.row), "FILTER"));
    }
    return Flow{group_rows(std::move(input.rows), std::move(key), std::move(calls)), node.row,
                input.is_small || group.key.empty()};
  }

  // `scan` is the last one of the input.
  SqlResult<JoinSide> side_of(Flow& flow, const RelationNode& input, std::size_t scan, const Exprs& key,
                              bool keeps_unmatched) const {
    HW_ASSIGN(BoundExprs bound, bind_all(key, flow.row));
    JoinSide side{std::move(flow.rows), std::move(bound), flow.row.size(), keeps_unmatched};
    if (keeps_unmatched || repetitions_ > 0 || !is_scan(input)) return side;
    side.scan = scan;
    for (std::size_t i = 0; i < key.size(); ++i) {
      const Type& type = side.key[i].type();
      const bool has_literals =
          type.is(TypeKind::integer) || type.is(TypeKind::bigint) || (type.is(TypeKind::string) && !type.is_own_type());
      side.columns.push_back(key[i]->kind == ExprKind::column && has_literals ? key[i] : nullptr);
    }
    return side;
  }

  // The right side is held first, unless the left one is known to be small.
  SqlResult<Flow> build(const RelationNode::Join& join, const RelationNode& node, const Exprs& used) {
    if (join.within) return refuse("WITHIN");
    const Exprs wanted = join.condition ? followed_by(used, {join.condition}) : used;
    HW_ASSIGN(Flow left, build(*node.inputs[0], followed_by(wanted, join.left)));
    const std::size_t left_scan = scans_.size() - 1;
    HW_ASSIGN(Flow right, build(*node.inputs[1], followed_by(wanted, join.right)));
    const bool is_full = join.kind == JoinKind::outer;
    HW_ASSIGN(JoinSide streamed,
              side_of(left, *node.inputs[0], left_scan, join.left, is_full || join.kind == JoinKind::left));
    HW_ASSIGN(JoinSide held,
              side_of(right, *node.inputs[1], scans_.size() - 1, join.right, is_full || join.kind == JoinKind::right));
    if (left.is_small && !right.is_small) {
      std::swap(held, streamed);
      std::swap(left, right);
    }
    Flow flow{.row = right.row, .is_small = left.is_small && right.is_small};
    flow.row.add(left.row);
    BoundExpr condition;
    if (join.condition) {
      HW_ASSIGN(condition, bind_predicate(*join.condition, scope(flow.row), "JOIN ON"));
    }
    flow.rows = join_rows(std::move(held), std::move(streamed), std::move(condition));
    return flow;
  }

  const RelationContext& context_;
  const ScanPolicy& policy_;
  Position position_;
  std::vector<PullPlan> scans_;
  std::map<const RelationNode*, Flow> shared_;
  int repetitions_ = 0;  // the enclosing parts that run many times
  mutable bool has_misplaced_parameter_ = false;
};

}  // namespace

SqlResult<PullTree> plan_pull_tree(const Query& query, const Catalog& catalog, const Properties& properties,
                                   const ScanPolicy& policy) {
  if (!query.partition_by.empty())
    return invalid("A pull query cannot have a PARTITION BY clause.", query.partition_by[0]->position);
  HW_ASSIGN(const BoundQuery bound, bind_query(query, catalog, properties, QueryUse::pull));
  const RelationContext context{catalog, properties, QueryUse::pull, nullptr, bound.rules};
  return PullTreeBuilder(context, policy, query.from.position).build_result(bound);
}

}  // namespace highwater::sql
