#include "sql/plan/grouping_sets.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "sql/plan/subqueries.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_grouping_sets = 256;
constexpr std::size_t max_grouping_arguments = 31;

ExprPtr set_number_column() { return make_column("$GROUPING", "SET"); }
ExprPtr counted_literal(std::size_t number) { return make_literal(ExprKind::integer_literal, std::to_string(number)); }

bool is_call_of(const Expr& expr, std::string_view name, const Catalog& catalog) {
  return expr.kind == ExprKind::call && expr.text == name && !catalog.functions.contains(name);
}

bool lists_sets(const Expr& expr, const Catalog& catalog) {
  constexpr std::string_view names[] = {"ROLLUP", "CUBE", grouping_sets_call, grouping_list_call};
  return std::ranges::any_of(names, [&](std::string_view name) { return is_call_of(expr, name, catalog); });
}

SqlResult<void> check_set_count(std::size_t count, Position at) {
  if (count <= max_grouping_sets) return {};
  return invalid(fmt::format("GROUP BY may have at most {} grouping sets.", max_grouping_sets), at);
}

// Each set of the first, united with each of the second.
SqlResult<GroupingSets> combined_sets(const GroupingSets& first, const GroupingSets& second, Position at) {
  HW_TRY(check_set_count(first.size() * second.size(), at));
  GroupingSets all;
  for (const auto& left : first)
    for (const auto& right : second) std::ranges::copy(right, std::back_inserter(all.emplace_back(left)));
  return all;
}

// Adds the keys that it meets.
SqlResult<GroupingSets> sets_of(const ExprPtr& item, Exprs& keys, const Catalog& catalog) {
  if (!lists_sets(*item, catalog)) {
    auto found = std::ranges::find_if(keys, [&](const ExprPtr& it) { return same_expr(*it, *item); });
    if (found == keys.end()) found = keys.insert(found, item);
    HW_TRY(check_key_terms(keys, "GROUP BY"));
    return GroupingSets(1, {static_cast<std::size_t>(found - keys.begin())});
  }
  if (item->args.empty() && item->text != grouping_list_call)
    return invalid(item->text + " needs an expression.", item->position);
  GroupingSets all(item->text == grouping_sets_call ? 0 : 1);
  for (const ExprPtr& arg : item->args) {
    HW_ASSIGN(GroupingSets own, sets_of(arg, keys, catalog));
    if (item->text == "ROLLUP") {
      HW_ASSIGN(own, combined_sets(GroupingSets(1, all.back()), own, item->position));
    }
    if (item->text == "CUBE") own.emplace_back();
    if (item->text == "CUBE" || item->text == grouping_list_call) {
      HW_ASSIGN(all, combined_sets(all, own, item->position));
    } else {
      all.insert(all.end(), own.begin(), own.end());
    }
    HW_TRY(check_set_count(all.size(), item->position));
  }
  return all;
}

// Different spellings may have led to the same key.
bool set_has(const std::vector<std::size_t>& set, const Expr& key, const Exprs& keys) {
  return std::ranges::any_of(set, [&](std::size_t index) { return same_expr(*keys[index], key); });
}

ExprPtr each_set_number(const Exprs& numbers) {
  return make_call("EXPLODE", {make_operator(ExprKind::make_array, numbers)});
}

}  // namespace

bool has_grouping_sets(const Query& query, const Catalog& catalog) {
  return std::ranges::any_of(query.group_by, [&](const ExprPtr& item) { return lists_sets(*item, catalog); });
}

SqlResult<GroupingSets> take_grouping_sets(Exprs& group_by, const Catalog& catalog) {
  const Position at = group_by[0]->position;
  const ExprPtr all = make_call(grouping_list_call, std::exchange(group_by, {}), at);
  return sets_of(all, group_by, catalog);
}

SqlResult<RelationPtr> grouping_sets_relation(const RelationPtr& input, const Exprs& keys, const GroupingSets& sets,
                                              const Exprs& calls, const RelationContext& context) {
  Exprs filled, empty;
  for (std::size_t i = 0; i < sets.size(); ++i) (sets[i].empty() ? empty : filled).push_back(counted_literal(i));
  Exprs names{set_number_column()};
  for (const ExprPtr& key : keys) {
    if (is_literal(*key)) return invalid("A grouping set cannot have a constant.", key->position);
    if (!contains_expr(names, *key)) names.push_back(key);
  }
  const Exprs distinct_keys(names.begin() + 1, names.end());
  names.insert(names.end(), calls.begin(), calls.end());
  HW_ASSIGN(const RelationPtr rows, shared_relation(without_window(input), context));
  RelationNode all{.operation = RelationNode::Union{}};
  if (!filled.empty()) {
    Exprs columns{each_set_number(filled)};
    HW_ASSIGN(RelationPtr groups, explode_relation(rows, columns, context));
    for (const ExprPtr& key : distinct_keys) {
      Exprs test{columns[0]};
      for (std::size_t i = 0; i < sets.size(); ++i)
        if (set_has(sets[i], *key, keys)) test.push_back(counted_literal(i));
      columns.push_back(make_operator(ExprKind::searched_case, {make_operator(ExprKind::in_list, test), key}));
    }
    HW_ASSIGN(groups, group_relation(groups, {.group_by = columns}, nullptr, calls, context));
    columns.insert(columns.end(), calls.begin(), calls.end());
    HW_ASSIGN(all.inputs.emplace_back(), project_relation(groups, columns, names, context));
  }
  // An empty set has its row also without input.
  if (!empty.empty()) {
    Exprs columns{each_set_number(empty)};
    HW_ASSIGN(RelationPtr total,
              group_relation(rows, {}, nullptr, calls.empty() ? Exprs{make_call("COUNT", {})} : calls, context));
    HW_ASSIGN(total, explode_relation(total, columns, context));
    // A cast of NULL could not name every type.
    for (std::size_t i = 1; i <= distinct_keys.size(); ++i)
      columns.push_back(make_expr({.kind = ExprKind::outer_value,
                                   .text = "0",
                                   .outer = std::make_shared<OuterValue>(all.inputs[0]->row.type(i))}));
    columns.insert(columns.end(), calls.begin(), calls.end());
    HW_ASSIGN(all.inputs.emplace_back(), project_relation(total, columns, names, context));
  }
  all.row = all.inputs[0]->row;
  all.changes = all.inputs[0]->changes;
  return share(std::move(all));
}

SqlResult<ExprPtr> without_grouping_calls(const ExprPtr& expr, const Exprs& keys, const GroupingSets& sets,
                                          const Catalog& catalog) {
  const auto is_grouping = [&](const Expr& it) { return is_call_of(it, "GROUPING", catalog); };
  for (const ExprPtr& call : find_all({expr}, is_grouping))
    if (call->args.empty() || call->args.size() > max_grouping_arguments ||
        !std::ranges::all_of(call->args, [&](const ExprPtr& it) { return contains_expr(keys, *it); }))
      return invalid(fmt::format("GROUPING takes from 1 to {} expressions of GROUP BY.", max_grouping_arguments),
                     call->position);
  return rewrite(expr, [&](const ExprPtr& call) -> ExprPtr {
    if (!is_grouping(*call)) return nullptr;
    Exprs cases{set_number_column()};
    for (std::size_t i = 0; i < sets.size(); ++i) {
      std::size_t missing = 0;
      for (const ExprPtr& key : call->args) missing = (2 * missing) + (set_has(sets[i], *key, keys) ? 0 : 1);
      cases.insert(cases.end(), {counted_literal(i), counted_literal(missing)});
    }
    return make_operator(ExprKind::simple_case, cases);
  });
}

}  // namespace highwater::sql
