#include <algorithm>

#include "sql/syntax/grammar.h"

namespace highwater::sql {
namespace {

std::string in_quotes(std::string_view text, char quote) {
  std::string out(1, quote);
  for (const char c : text) out.append(c == quote ? 2 : 1, c);
  return out + quote;
}

std::string list_sql(std::span<const ExprPtr> items) {
  std::string out;
  for (const ExprPtr& item : items) out += (out.empty() ? "" : ", ") + to_sql(*item);
  return out;
}

// A literal needs parentheses beside a sign, an arrow or a bracket: -(1) is not the literal -1.
std::string operand_sql(const Expr& expr) { return is_literal(expr) ? "(" + to_sql(expr) + ")" : to_sql(expr); }

std::string infix_sql(const Expr& expr, const std::string& op, const std::string& suffix = {}) {
  return "(" + to_sql(*expr.args[0]) + " " + op + " " + to_sql(*expr.args[1]) + suffix + ")";
}

std::string case_sql(const Expr& expr) {
  std::string out = "CASE";
  std::size_t i = 0;
  if (expr.kind == ExprKind::simple_case) out += " " + to_sql(*expr.args[i++]);
  for (; i + 1 < expr.args.size(); i += 2)
    out += " WHEN " + to_sql(*expr.args[i]) + " THEN " + to_sql(*expr.args[i + 1]);
  if (i < expr.args.size()) out += " ELSE " + to_sql(*expr.args[i]);
  return out + " END";
}

std::string entries_sql(const Expr& expr) {
  std::string out;
  for (std::size_t i = 0; i < expr.args.size(); ++i) {
    if (i > 0) out += ", ";
    out += expr.kind == ExprKind::make_map ? to_sql(*expr.args[i++]) : quote_identifier(expr.names[i]);
    out += ":=" + to_sql(*expr.args[i]);
  }
  return out;
}

std::string lambda_sql(const Expr& expr) {
  std::string out;
  for (const std::string& name : expr.names) out += (out.empty() ? "(" : ", ") + quote_identifier(name);
  return out + ") => " + to_sql(*expr.args[0]);
}

std::string prefix_sql(const std::string& qualifier) {
  return qualifier.empty() ? "" : quote_identifier(qualifier) + ".";
}

std::string duration_sql(std::int64_t milliseconds) {
  const DurationUnit* unit = duration_units;
  while (milliseconds % unit->milliseconds != 0) ++unit;
  return std::to_string(milliseconds / unit->milliseconds) + " " + std::string(unit->name);
}

std::string item_sql(const SelectItem& item) {
  if (item.kind == SelectItem::Kind::all_columns) return prefix_sql(item.qualifier) + "*";
  if (item.kind == SelectItem::Kind::all_fields) return to_sql(*item.expr) + "->*";
  return to_sql(*item.expr) + (item.alias.empty() ? "" : " AS " + quote_identifier(item.alias));
}

std::string order_sql(const std::vector<SortItem>& items) {
  std::string out;
  for (const SortItem& item : items) {
    out += (out.empty() ? "ORDER BY " : ", ") + to_sql(*item.expr);
    if (item.descends) out += " DESC";
    if (item.nulls_first != item.descends) out += item.nulls_first ? " NULLS FIRST" : " NULLS LAST";
  }
  return out;
}

std::string aggregate_sql(const Expr& expr) {
  const auto [call, is_distinct, filter] = split_aggregate(make_expr(expr));
  const std::string text =
      is_distinct ? quote_identifier(call->text) + "(DISTINCT " + list_sql(call->args) + ")" : to_sql(*call);
  return filter ? text + " FILTER (WHERE " + to_sql(*filter) + ")" : text;
}

std::string over_sql(const Expr& expr) {
  const auto [call, window, frame] = split_over(expr);
  return to_sql(*call) + " OVER (" + to_sql(window) + (frame == Frame() ? "" : " " + to_sql(frame)) + ")";
}

std::string interval_sql(std::int64_t milliseconds) { return "INTERVAL '" + duration_sql(milliseconds) + "'"; }

// The planner tells expressions apart by their text. See sql/plan/spellings.cc.
std::string distinction_sql(const Expr& expr) { return expr.qualifier.empty() ? "" : " /* " + expr.qualifier + " */"; }

std::string names_sql(const std::vector<std::string>& names) {
  std::string out;
  for (const std::string& name : names) out += (out.empty() ? " (" : ", ") + quote_identifier(name);
  return out.empty() ? out : out + ")";
}

std::string relation_sql(const Relation& relation) {
  if (relation.unnest) {
    std::vector<std::string> names = relation.column_names;
    if (!relation.ordinality.empty()) names.push_back(relation.ordinality);
    return "UNNEST(" + list_sql(relation.unnested_arrays()) +
           (relation.ordinality.empty() ? ")" : ") WITH ORDINALITY") +
           (relation.alias.empty() ? "" : " AS " + quote_identifier(relation.alias) + names_sql(names));
  }
  const std::string alias = relation.alias == relation.name && relation.column_names.empty()
                                ? ""
                                : " AS " + quote_identifier(relation.alias) + names_sql(relation.column_names);
  std::string out = relation.name.empty() ? "(" + to_sql(*relation.query) + ")" : quote_identifier(relation.name);
  if (const auto& window = relation.window) {
    const bool hops = window->slide != window->size;
    out = (hops ? "HOP(" : "TUMBLE(") + out + ", " + to_sql(*window->time) + ", " +
          (hops ? interval_sql(window->slide) + ", " : "") + interval_sql(window->size) +
          (window->offset == 0 ? "" : ", " + interval_sql(window->offset)) + ")";
  }
  if (relation.as_of) out += " FOR SYSTEM_TIME AS OF " + to_sql(*relation.as_of);
  return (relation.is_lateral ? "LATERAL " : "") + out + alias;
}

std::string join_sql(const Join& join) {
  if (!join.condition && join.using_columns.empty()) return ", " + relation_sql(join.right);
  std::string out = "\n" + std::string(to_sql(join.kind)) + " JOIN " + relation_sql(join.right);
  if (join.within) out += " " + to_sql(*join.within);
  return out + (join.condition ? " ON " + to_sql(*join.condition) : " USING" + names_sql(join.using_columns));
}

}  // namespace

std::string quote_identifier(std::string_view name) {
  const bool plain = !name.empty() && name[0] > '9' &&
                     name.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ_0123456789") == std::string_view::npos;
  const bool special = is_reserved(name) || name == "ARRAY" || name == "MAP" || name == "STRUCT" ||
                       find_duration_unit({TokenKind::word, name}) != nullptr;
  return plain && !special ? std::string(name) : in_quotes(name, '`');
}

std::string quote_string(std::string_view text) { return in_quotes(text, '\''); }

std::string did_you_mean(std::string_view name) {
  return name.empty() ? "" : " Did you mean " + quote_identifier(name) + "?";
}

std::string to_sql(const TypeName& type) {
  if (type.parameters.size() == 2) {
    return type.name + "(" + std::to_string(type.parameters[0]) + ", " + std::to_string(type.parameters[1]) + ")";
  }
  if (type.parameters.size() == 1 && type.name.starts_with("TIME"))
    return quote_identifier(type.name) + "(" + std::to_string(type.parameters[0]) + ")";
  if (type.arguments.empty() && type.name != "STRUCT") return quote_identifier(type.name);
  if (type.name == "[]") return to_sql(type.arguments[0]) + type.name;
  std::string out = type.name + "<";
  for (std::size_t i = 0; i < type.arguments.size(); ++i) {
    if (i > 0) out += ", ";
    if (i < type.field_names.size()) out += quote_identifier(type.field_names[i]) + " ";
    out += to_sql(type.arguments[i]);
  }
  return out + ">";
}

std::string to_sql(const Expr& expr) {
  const std::span<const ExprPtr> args = expr.args;
  switch (expr.kind) {
    case ExprKind::null_literal:
      return "NULL";
    case ExprKind::boolean_literal:
    case ExprKind::integer_literal:
    case ExprKind::decimal_literal:
    case ExprKind::double_literal:
      return expr.text;
    case ExprKind::interval_unit:
      return expr.names.empty() ? expr.text : expr.names[0];
    case ExprKind::interval_literal:
      return expr.names.empty() ? interval_sql(*fixed_interval(expr)) + distinction_sql(expr)
                                : "INTERVAL '" + expr.text + " MONTHS'";
    case ExprKind::string_literal:
      return quote_string(expr.text);
    case ExprKind::column:
    case ExprKind::lambda_variable:
      return prefix_sql(expr.qualifier) + quote_identifier(expr.text);
    case ExprKind::field:
      return operand_sql(*args[0]) + "->" + quote_identifier(expr.text);
    case ExprKind::subscript:
      return operand_sql(*args[0]) + "[" + to_sql(*args[1]) + "]";
    case ExprKind::sign:
      return "(" + expr.text + operand_sql(*args[0]) + ")";
    case ExprKind::arithmetic:
    case ExprKind::comparison:
      return infix_sql(expr, expr.text);
    case ExprKind::is_distinct:
      return infix_sql(expr, "IS DISTINCT FROM");
    case ExprKind::is_null:
      return "(" + to_sql(*args[0]) + " IS NULL)";
    case ExprKind::logical_not:
      return "(NOT " + to_sql(*args[0]) + ")";
    case ExprKind::logical_and:
      return infix_sql(expr, "AND");
    case ExprKind::logical_or:
      return infix_sql(expr, "OR");
    case ExprKind::between:
      return infix_sql(expr, "BETWEEN", " AND " + to_sql(*args[2]));
    case ExprKind::like:
      return infix_sql(expr, "LIKE", expr.names.empty() ? "" : " ESCAPE " + quote_string(expr.text));
    case ExprKind::in_list:
      return "(" + to_sql(*args[0]) + " IN (" + list_sql(args.subspan(1)) + "))";
    case ExprKind::searched_case:
    case ExprKind::simple_case:
      return case_sql(expr);
    case ExprKind::cast:
      if (!expr.text.empty()) return "(" + operand_sql(*args[0]) + "::" + to_sql(*expr.type) + ")";
      return "CAST(" + to_sql(*args[0]) + " AS " + to_sql(*expr.type) + ")";
    case ExprKind::call:
      return quote_identifier(expr.text) + "(" + (args.empty() && expr.text == "COUNT" ? "*" : list_sql(args)) + ")" +
             distinction_sql(expr);
    case ExprKind::lambda:
      return lambda_sql(expr);
    case ExprKind::make_array:
      return "ARRAY[" + list_sql(args) + "]";
    case ExprKind::make_map:
      return "MAP(" + entries_sql(expr) + ")";
    case ExprKind::make_struct:
      return "STRUCT(" + entries_sql(expr) + ")";
    case ExprKind::aggregate_call:
      return aggregate_sql(expr);
    case ExprKind::row_number:
    case ExprKind::over_call:
      return over_sql(expr);
    case ExprKind::in_query:
      return "(" + to_sql(*args[0]) + (expr.text.empty() ? " IN (" : " " + expr.text + " ANY (") + to_sql(*expr.query) +
             "))";
    case ExprKind::exists_query:
      return "EXISTS (" + to_sql(*expr.query) + ")";
    case ExprKind::scalar_query:
      return expr.text + "(" + to_sql(*expr.query) + ")";
    case ExprKind::outer_value:
      return "OUTER VALUE(" + expr.text + ")";
    case ExprKind::single_value:
      return "SINGLE VALUE(" + list_sql(args) + ")";
  }
  return {};
}

std::string to_sql(const std::vector<ExprPtr>& list) { return list_sql(list); }

std::string_view to_sql(SourceKind kind) { return kind == SourceKind::stream ? "STREAM" : "TABLE"; }

std::string_view to_sql(WindowKind kind) {
  constexpr std::string_view names[] = {"TUMBLING", "HOPPING", "SESSION"};
  return names[std::to_underlying(kind)];
}

std::string_view to_sql(JoinKind kind) {
  constexpr std::string_view names[] = {"INNER", "LEFT", "RIGHT", "FULL"};
  return names[std::to_underlying(kind)];
}

std::string to_sql(const JoinWindow& window) {
  std::string out = duration_sql(window.before);
  if (window.after != window.before) out = "(" + out + ", " + duration_sql(window.after) + ")";
  return "WITHIN " + out + (window.grace ? " GRACE PERIOD " + duration_sql(*window.grace) : "");
}

std::string to_sql(const Frame& frame) {
  const auto bound = [](std::optional<std::int64_t> distance, const std::string& side) -> std::string {
    if (!distance) return "UNBOUNDED " + side;
    if (*distance == 0) return "CURRENT ROW";
    return *distance < 0 ? std::to_string(-*distance) + " PRECEDING" : std::to_string(*distance) + " FOLLOWING";
  };
  return (frame.is_range ? "RANGE BETWEEN " : "ROWS BETWEEN ") + bound(frame.start, "PRECEDING") + " AND " +
         bound(frame.end, "FOLLOWING");
}

std::string to_sql(const RowNumber& window) {
  if (window.partition_by.empty()) return order_sql(window.order_by);
  return "PARTITION BY " + list_sql(window.partition_by) + (window.order_by.empty() ? "" : " ") +
         order_sql(window.order_by);
}

std::string to_sql(const WindowClause& window) {
  std::string out(to_sql(window.kind));
  out += (window.kind == WindowKind::session ? " (" : " (SIZE ") + duration_sql(window.size);
  if (window.kind == WindowKind::hopping) out += ", ADVANCE BY " + duration_sql(window.advance);
  if (window.retention) out += ", RETENTION " + duration_sql(*window.retention);
  if (window.grace) out += ", GRACE PERIOD " + duration_sql(*window.grace);
  return out + ")";
}

std::string to_sql(const Query& query) {
  std::string out;
  const char* with = std::ranges::any_of(query.with, &Relation::is_recursive) ? "WITH RECURSIVE " : "WITH ";
  for (const Relation& named : query.with)
    out += (out.empty() ? with : ",\n") + quote_identifier(named.name) + names_sql(named.column_names) + " AS (" +
           to_sql(*named.query) + ")";
  if (!out.empty()) out += "\n";
  out += query.is_distinct ? "SELECT DISTINCT " : "SELECT ";
  if (!query.distinct_on.empty()) out += "ON (" + list_sql(query.distinct_on) + ") ";
  for (const SelectItem& item : query.select) out += (&item == query.select.data() ? "" : ", ") + item_sql(item);
  if (query.has_from()) out += "\nFROM " + relation_sql(query.from);
  for (const Join& join : query.joins) out += join_sql(join);
  if (query.window) out += "\nWINDOW " + to_sql(*query.window);
  if (query.where) out += "\nWHERE " + to_sql(*query.where);
  if (!query.group_by.empty()) out += "\nGROUP BY " + list_sql(query.group_by);
  if (!query.partition_by.empty()) out += "\nPARTITION BY " + list_sql(query.partition_by);
  if (query.having) out += "\nHAVING " + to_sql(*query.having);
  for (const auto& branch : query.union_all) out += "\nUNION ALL (" + to_sql(*branch) + ")";
  if (!query.order_by.empty()) out += "\n" + order_sql(query.order_by);
  if (query.emit != Emit::none) out += query.emit == Emit::final ? "\nEMIT FINAL" : "\nEMIT CHANGES";
  if (query.limit) out += "\nLIMIT " + std::to_string(*query.limit);
  if (query.offset) out += "\nOFFSET " + std::to_string(*query.offset);
  return out;
}

}  // namespace highwater::sql
