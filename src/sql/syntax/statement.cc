#include "sql/syntax/statement.h"

#include <algorithm>
#include <iterator>

#include "common/foundation/base/whole_number.h"

namespace highwater::sql {
namespace {

// The `names` of a call with OVER are these, followed by those of its window as in a row_number.
enum OverName : std::uint8_t { argument_count, frame_unit, frame_start, frame_end, over_name_count };

std::vector<const Query*> unions_and_tests(const Query& query) {
  std::vector<const Query*> found;
  for (const auto& branch : query.union_all) found.push_back(branch.get());
  for (const ExprPtr& expr : own_expressions(query)) {
    rewrite(expr, [&](const ExprPtr& node) {
      if (node->query) found.push_back(node->query.get());
      return nullptr;
    });
  }
  return found;
}

// A reference to an entry of WITH is visited where it is defined, so the walk is linear in the text.
template <class Visit>
void for_each_query(const Query& query, const Visit& visit) {
  visit(query);
  for (const Relation& named : query.with) for_each_query(*named.query, visit);
  if (query.from.name.empty() && query.from.query) for_each_query(*query.from.query, visit);
  for (const Join& join : query.joins)
    if (join.right.name.empty() && join.right.query) for_each_query(*join.right.query, visit);
  for (const Query* other : unions_and_tests(query)) for_each_query(*other, visit);
}

}  // namespace

ExprPtr make_row_number(const RowNumber& over, Position position) {
  Expr expr{.kind = ExprKind::row_number, .args = over.partition_by, .position = position};
  for (const SortItem& item : over.order_by) {
    expr.args.push_back(item.expr);
    expr.names.push_back(std::string(item.descends ? "DESC" : "ASC") + (item.nulls_first ? " FIRST" : " LAST"));
  }
  return make_expr(std::move(expr));
}

RowNumber split_row_number(const Expr& expr) {
  const std::size_t count = expr.args.size() - expr.names.size();
  RowNumber over{.partition_by = {expr.args.begin(), expr.args.end() - std::ssize(expr.names)}};
  for (std::size_t i = 0; i < expr.names.size(); ++i)
    over.order_by.push_back(
        {expr.args[count + i], expr.names[i].starts_with("DESC"), expr.names[i].ends_with("FIRST")});
  return over;
}

ExprPtr make_over(const OverCall& parts) {
  const Expr& call = *parts.call;
  ExprPtr window = make_row_number(parts.window, call.position);
  if (call.text == "ROW_NUMBER" && call.args.empty() && !parts.window.order_by.empty()) return window;
  const auto bound = [](std::optional<std::int64_t> distance) { return distance ? std::to_string(*distance) : ""; };
  Expr expr{.kind = ExprKind::over_call,
            .text = call.text,
            .args = call.args,
            .names = {std::to_string(call.args.size()), parts.frame.is_range ? "RANGE" : "ROWS",
                      bound(parts.frame.start), bound(parts.frame.end)},
            .position = call.position};
  std::ranges::copy(window->args, std::back_inserter(expr.args));
  std::ranges::copy(window->names, std::back_inserter(expr.names));
  return make_expr(std::move(expr));
}

OverCall split_over(const Expr& expr) {
  if (expr.kind == ExprKind::row_number) return {make_call("ROW_NUMBER", {}, expr.position), split_row_number(expr)};
  const auto number = [&](OverName name) { return whole_number<std::int64_t>(expr.names[name]); };
  const auto window = expr.args.begin() + number(argument_count).value_or(0);
  return {make_call(expr.text, {expr.args.begin(), window}, expr.position),
          split_row_number(
              {.args = {window, expr.args.end()}, .names = {expr.names.begin() + over_name_count, expr.names.end()}}),
          {expr.names[frame_unit] == "RANGE", number(frame_start), number(frame_end)}};
}

namespace {

// As in PostgreSQL's catalog.
std::string catalog_name_of(const TypeName& type) {
  constexpr std::pair<std::string_view, std::string_view> names[] = {{"SMALLINT", "INT2"},
                                                                     {"INT", "INT4"},
                                                                     {"INTEGER", "INT4"},
                                                                     {"BIGINT", "INT8"},
                                                                     {"REAL", "FLOAT4"},
                                                                     {"FLOAT", "FLOAT8"},
                                                                     {"DOUBLE", "FLOAT8"},
                                                                     {"DOUBLE PRECISION", "FLOAT8"},
                                                                     {"DECIMAL", "NUMERIC"},
                                                                     {"BOOLEAN", "BOOL"},
                                                                     {"BYTES", "BYTEA"},
                                                                     {"STRING", "TEXT"},
                                                                     {"TIMESTAMP WITH TIME ZONE", "TIMESTAMPTZ"}};
  if (type.name == "[]" || type.name == "ARRAY") return catalog_name_of(type.arguments[0]);
  for (const auto& [written, name] : names)
    if (type.name == written) return std::string(name);
  return type.name;
}

// As in PostgreSQL, the name of a column or function outlasts the casts around it and a CASE that ends with it.
struct ImplicitName {
  std::string text = "?COLUMN?";
  bool lasts = false;
};

ImplicitName implicit_name_of(const ExprPtr& expr);

ImplicitName lasting_name_or(const ExprPtr& expr, std::string otherwise) {
  const ImplicitName name = implicit_name_of(expr);
  return name.lasts ? name : ImplicitName{std::move(otherwise)};
}

// The parser and the values of a command make calls of much else.
ImplicitName name_of_call(const Expr& call) {
  if (call.text == collate_function && !call.args.empty()) return implicit_name_of(call.args[0]);
  if (std::ranges::count(call.names, "CAST") > 0) return lasting_name_or(call.args[0], "VARCHAR");
  if (std::ranges::count(call.names, "EXTRACT") > 0) return {"EXTRACT", true};
  if (!call.names.empty() || call.text.starts_with("JSON_GET") || call.text == "TO_BYTES" || call.text == "FILTER")
    return {};
  if (!call.keyword.empty()) return {std::string(call.keyword), true};
  return {call.text == "TRIM" ? "BTRIM" : call.text, call.text != "TIMESTAMPTZ"};
}

ImplicitName implicit_name_of(const ExprPtr& expr) {
  using enum ExprKind;
  const ExprKind kind = expr->kind;
  if (!expr->value_name.empty()) return {upper_case(expr->value_name)};
  if (is_over(*expr)) return implicit_name_of(split_over(*expr).call);
  if (kind == aggregate_call) return implicit_name_of(split_aggregate(expr).call);
  if (kind == call) return name_of_call(*expr);
  if (kind == column || kind == field) return {expr->text, true};
  if (kind == subscript) return implicit_name_of(expr->args[0]);
  if (kind == cast) return lasting_name_or(expr->args[0], catalog_name_of(*expr->type));
  if (kind == interval_literal) return {"INTERVAL"};
  if (kind == searched_case || kind == simple_case) {
    const bool has_else = (expr->args.size() % 2 == 1) == (kind == searched_case);
    return has_else ? lasting_name_or(expr->args.back(), "CASE") : ImplicitName{"CASE"};
  }
  if (kind == exists_query) return {"EXISTS", true};
  if (kind == make_array || (kind == scalar_query && !expr->text.empty())) return {"ARRAY", true};
  if (kind != scalar_query || !expr->query->select[0].expr) return {};
  const SelectItem& item = expr->query->select[0];
  return {item.alias.empty() ? implicit_name(item.expr) : item.alias, true};
}

}  // namespace

std::string implicit_name(const ExprPtr& expr) { return implicit_name_of(expr).text; }

std::vector<ExprPtr> own_expressions(const Query& query) {
  std::vector<ExprPtr> all{query.where, query.having};
  for (const SelectItem& item : query.select) all.push_back(item.expr);
  const auto add = [&](const Relation& relation) {
    all.insert(all.end(), {relation.as_of, relation.unnest, relation.window ? relation.window->time : nullptr});
  };
  add(query.from);
  for (const Join& join : query.joins) {
    add(join.right);
    all.push_back(join.condition);
  }
  all.insert(all.end(), query.distinct_on.begin(), query.distinct_on.end());
  all.insert(all.end(), query.group_by.begin(), query.group_by.end());
  all.insert(all.end(), query.partition_by.begin(), query.partition_by.end());
  for (const SortItem& item : query.order_by) all.push_back(item.expr);
  std::erase(all, nullptr);
  return all;
}

std::vector<const Query*> inputs_of(const Query& query) {
  std::vector<const Query*> inputs = unions_and_tests(query);
  if (query.from.query) inputs.push_back(query.from.query.get());
  for (const Join& join : query.joins)
    if (join.right.query) inputs.push_back(join.right.query.get());
  return inputs;
}

bool has_subquery(const Query& query) { return !query.with.empty() || !inputs_of(query).empty(); }

std::vector<Relation> named_sources(const Query& query) {
  std::vector<Relation> sources;
  for_each_query(query, [&](const Query& part) {
    if (part.from.is_source()) sources.push_back(part.from);
    for (const Join& join : part.joins)
      if (join.right.is_source()) sources.push_back(join.right);
  });
  return sources;
}

std::vector<ExprPtr> expressions_of(const Query& query) {
  std::vector<ExprPtr> all;
  for_each_query(query, [&](const Query& part) { std::ranges::move(own_expressions(part), std::back_inserter(all)); });
  return all;
}

}  // namespace highwater::sql
