#include "sql/plan/text_dependence.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <optional>
#include <ranges>
#include <span>
#include <string_view>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "sql/types/collation.h"

namespace highwater::sql {
namespace {

using TextRule = TextColumn::Rule;
using TextValue = TextDependence::OfValue;

// The result is one of the arguments, or a list of them.
constexpr auto choosing_functions = std::to_array<std::string_view>(
    {"ANY_VALUE", "ARRAY_AGG", "COALESCE", "COLLECT_LIST", "COLLECT_SET", "EARLIEST_BY_OFFSET", "EXPLODE",
     "FIRST_VALUE", "IFNULL", "LAG", "LAST_VALUE", "LATEST_BY_OFFSET", "LEAD", "NTH_VALUE", "NULLIF", "UNNEST"});
constexpr auto ordering_functions = std::to_array<std::string_view>(
    {"ARRAY_MAX", "ARRAY_MIN", "ARRAY_SORT", "GREATEST", "LEAST", "MAX", "MIN", "TOPK", "TOPKDISTINCT"});
constexpr auto case_functions = std::to_array<std::string_view>({"INITCAP", "LCASE", "LOWER", "UCASE", "UPPER"});
constexpr auto editing_functions = std::to_array<std::string_view>(
    {"BTRIM",          "CONCAT",     "CONCAT_WS", "FORMAT",    "LEFT",      "LPAD", "LTRIM",
     "REGEXP_REPLACE", "REPEAT",     "REPLACE",   "REVERSE",   "RIGHT",     "RPAD", "RTRIM",
     "SPLIT_PART",     "STRING_AGG", "SUBSTR",    "SUBSTRING", "TRANSLATE", "TRIM"});
constexpr auto json_part_functions = std::to_array<std::string_view>(
    {"JSONB_ARRAY_ELEMENTS", "JSONB_EXTRACT_PATH", "JSON_ARRAY_ELEMENTS", "JSON_ELEMENT_LIST", "JSON_EXTRACT_PATH",
     "JSON_GET", "JSON_GET_PATH", "JSON_VALUE_LIST"});
constexpr auto text_type_names = std::to_array<std::string_view>({"BPCHAR", "CHAR", "STRING", "TEXT", "VARCHAR"});

bool is_among(std::span<const std::string_view> names, std::string_view name) {
  return std::ranges::find(names, name) != names.end();
}

bool extracts_json_text(std::string_view name) {
  return name.starts_with("JSON") && (name.contains("_TEXT") || name.contains("_KEY"));
}

// Whether it stays with a value through every function and operator.
bool is_carried(const TextColumn& column) { return column.rule == TextRule::any_use; }

void drop_text(TextValue& value) { std::erase_if(value.copied, std::not_fn(is_carried)); }

const Expr& without_casts(const Expr& expr) {
  return expr.kind == ExprKind::cast ? without_casts(*expr.args[0]) : expr;
}

// Also the elements of an array, unless they have quotes.
void add_literals(const Expr& expr, std::set<std::string>& literals) {
  using enum ExprKind;
  const std::string& text = expr.text;
  // An optional filter: $1 = '' OR status = $1::state.
  if (expr.kind == cast && without_casts(expr).text.empty() && is_literal(without_casts(expr))) return;
  if (expr.kind == cast || expr.kind == make_array || (expr.kind == call && (text == "ANY" || text == "ALL")))
    for (const ExprPtr& arg : expr.args) add_literals(*arg, literals);
  if (expr.kind != string_literal) return;
  if (!text.starts_with('{') || !text.ends_with('}')) return void(literals.insert(text));
  if (text.find_first_of("\" \\") != std::string::npos || text.contains("NULL")) return;
  for (const auto element : std::views::split(std::string_view(text).substr(1, text.size() - 2), ','))
    literals.emplace(element.begin(), element.end());
}

void note_labels(TextValue& value, std::span<const ExprPtr> operands) {
  for (const TextColumn& column : value.copied) {
    if (column.rule != TextRule::enum_label) continue;
    std::set<std::string> literals;
    for (const ExprPtr& operand : operands) add_literals(*operand, literals);
    for (const std::string& literal : literals)
      value.compared.insert({column.table, column.topic, column.name, column.rule, {}, literal});
  }
}

void note_order(TextValue& value) {
  for (const TextColumn& column : value.copied)
    if (column.rule != TextRule::document && column.rule != TextRule::enum_label) value.compared.insert(column);
}

void note_equality(TextValue& value) {
  for (const TextColumn& column : value.copied)
    if (column.rule == TextRule::own_equality || is_carried(column)) value.compared.insert(column);
}

template <class Test>
void change_rules(TextValue& value, TextRule to, const Test& is_changed) {
  TextColumns changed;
  for (TextColumn column : value.copied) {
    if (is_changed(column.rule)) column.rule = to;
    changed.insert(std::move(column));
  }
  value.copied = std::move(changed);
}

// The result is plain text, which has the collation's order. An edited citext still ignores case.
void make_plain(TextValue& value, TextRule up_to) {
  std::erase_if(value.copied, [](const TextColumn& it) { return it.rule == TextRule::enum_label; });
  change_rules(value, TextRule::collation, [&](TextRule rule) { return rule <= up_to || rule == TextRule::document; });
}

class TextFollower {
 public:
  explicit TextFollower(const std::function<TextDependencePtr(const std::string&)>& of_source)
      : of_source_(of_source) {}

  enum class Order : bool { ignored, shown };
  struct Scope {
    const Scope* outer = nullptr;
    std::vector<std::pair<std::string, TextDependencePtr>> inputs = {};  // by alias in upper case
    const TextDependence* selected = nullptr;
  };

  TextDependence follow(const Query& query, const Scope* outer, Order order) {
    TextDependence result;
    Scope scope{outer};
    const auto decides_rows = [&](const TextValue& value) {
      result.of_rows.insert(value.compared.begin(), value.compared.end());
      std::ranges::copy_if(value.copied, std::inserter(result.of_rows, result.of_rows.end()), is_carried);
    };
    if (query.has_from()) add_input(query.from, scope, result);
    for (const Join& join : query.joins) {
      add_input(join.right, scope, result);
      decides_rows(value_of(join.condition, scope));
      for (const std::string& name : join.using_columns) decides_rows(equated(find_column("", name, scope)));
    }
    for (const SelectItem& item : query.select) add_selected(item, scope, result);
    scope.selected = &result;
    decides_rows(value_of(query.where, scope));
    decides_rows(value_of(query.having, scope));
    for (const ExprPtr& key : query.group_by) decides_rows(equated(key_value(key, scope, result)));
    for (const ExprPtr& key : query.distinct_on) decides_rows(equated(key_value(key, scope, result)));
    if (order == Order::shown || query.limit || query.offset || !query.distinct_on.empty())
      for (const SortItem& item : query.order_by) decides_rows(ordered(key_value(item.expr, scope, result)));
    if (query.is_distinct && query.distinct_on.empty())
      for (const TextDependence::Output& column : result.columns) decides_rows(equated(column.value));
    for (const auto& next : query.union_all) {
      const TextDependence other = follow(*next, outer, Order::ignored);
      result.of_rows.insert(other.of_rows.begin(), other.of_rows.end());
      for (std::size_t i = 0; i < std::min(result.columns.size(), other.columns.size()); ++i)
        result.columns[i].value += other.columns[i].value;
    }
    return result;
  }

 private:
  // These return what the comparison depends on; it has no text of its own.
  static TextValue ordered(TextValue value) {
    note_order(value);
    return {{}, std::move(value.compared)};
  }
  static TextValue equated(TextValue value) {
    note_equality(value);
    return {{}, std::move(value.compared)};
  }

  void add_input(const Relation& from, Scope& scope, TextDependence& result) {
    TextDependencePtr input;
    if (from.unnest) {
      const TextValue elements = value_of(from.unnested_arrays(), scope);
      input = std::make_shared<TextDependence>(
          TextDependence{std::vector(from.column_names.size(), TextDependence::Output{"", elements})});
    } else if (from.query) {
      input =
          std::make_shared<TextDependence>(follow(*from.query, from.is_lateral ? &scope : scope.outer, Order::ignored));
    } else if (from.is_source()) {
      input = of_source_(from.name);
    }
    if (input && !from.column_names.empty()) {
      TextDependence renamed = *input;
      for (std::size_t i = 0; i < std::min(renamed.columns.size(), from.column_names.size()); ++i)
        renamed.columns[i].name = upper_case(from.column_names[i]);
      input = std::make_shared<TextDependence>(std::move(renamed));
    }
    if (input) result.of_rows.insert(input->of_rows.begin(), input->of_rows.end());
    scope.inputs.emplace_back(upper_case(from.alias), std::move(input));
  }

  void add_selected(const SelectItem& item, const Scope& scope, TextDependence& result) {
    if (item.kind == SelectItem::Kind::expression)
      result.columns.push_back(
          {upper_case(item.alias.empty() ? implicit_name(item.expr) : item.alias), value_of(item.expr, scope)});
    if (item.kind != SelectItem::Kind::all_columns) return;
    for (const auto& [alias, input] : scope.inputs)
      if (input && (item.qualifier.empty() || alias == upper_case(item.qualifier)))
        result.columns.insert(result.columns.end(), input->columns.begin(), input->columns.end());
  }

  static bool add_named(const TextDependence* input, const std::string& name, TextValue& value) {
    if (input == nullptr) return false;
    const auto found = std::ranges::find(input->columns, name, &TextDependence::Output::name);
    if (found != input->columns.end()) value += found->value;
    return found != input->columns.end();
  }

  static TextValue find_column(const std::string& qualifier, const std::string& written, const Scope& innermost) {
    const std::string name = upper_case(written), table = upper_case(qualifier);
    TextValue value;
    bool is_found = false;
    for (const Scope* scope = &innermost; scope != nullptr && !is_found; scope = scope->outer) {
      for (const auto& [alias, input] : scope->inputs)
        if (table.empty() || alias == table)
          is_found = add_named(input.get(), name, value) || alias == table || is_found;
      if (!is_found && table.empty())
        is_found = add_whole_row(*scope, name, value) || add_named(scope->selected, name, value);
    }
    return value;
  }

  static bool add_whole_row(const Scope& scope, const std::string& name, TextValue& value) {
    for (const auto& [alias, input] : scope.inputs) {
      if (!input || alias != name) continue;
      for (const TextDependence::Output& output : input->columns) value += output.value;
      drop_text(value);
      return true;
    }
    return false;
  }

  // Of GROUP BY or ORDER BY, which may name a selected column or its position.
  TextValue key_value(const ExprPtr& key, const Scope& scope, const TextDependence& selected) {
    if (key->kind == ExprKind::integer_literal) {
      const std::size_t place = whole_number<std::size_t>(key->text).value_or(0);
      return place >= 1 && place <= selected.columns.size() ? selected.columns[place - 1].value : TextValue();
    }
    TextValue value;
    if (key->kind == ExprKind::column && key->qualifier.empty() && add_named(&selected, upper_case(key->text), value))
      return value;
    return value_of(key, scope);
  }

  TextValue value_of(std::span<const ExprPtr> expressions, const Scope& scope) {
    TextValue value;
    for (const ExprPtr& expr : expressions) value += value_of(expr, scope);
    return value;
  }

  TextValue value_of(const ExprPtr& expr, const Scope& scope) {
    using enum ExprKind;
    if (!expr) return {};
    if (expr->kind == column) return find_column(expr->qualifier, expr->text, scope);
    if (expr->kind == call || expr->kind == aggregate_call) return call_value(split_aggregate(expr), scope);
    if (is_over(*expr)) return over_value(split_over(*expr), scope);
    if (expr->kind == simple_case) return case_value(*expr, scope);
    TextValue value = value_of(expr->args, scope);
    if (expr->query) {
      const TextDependence inner = follow(*expr->query, &scope, Order{expr->text == "ARRAY"});
      value.compared.insert(inner.of_rows.begin(), inner.of_rows.end());
      if (expr->kind != exists_query)
        for (const TextDependence::Output& output : inner.columns) value += output.value;
    }
    const bool has_operator = expr->kind == comparison || expr->kind == in_query;
    const bool needs_order =
        expr->kind == between || (has_operator && expr->text != "<>" && expr->text.find_first_of("<>") == 0);
    if (needs_order) return ordered(std::move(value));
    if (expr->kind == comparison || expr->kind == in_list || expr->kind == is_distinct) note_labels(value, expr->args);
    if (has_operator || expr->kind == in_list || expr->kind == is_distinct || expr->kind == like)
      return equated(std::move(value));
    if (expr->kind == cast && is_among(text_type_names, expr->type->name)) {
      make_plain(value, TextRule::own_equality);
    } else if (expr->kind == cast && (expr->type->name == "JSON" || expr->type->name == "JSONB")) {
      change_rules(value, TextRule::document, [](TextRule rule) { return rule < TextRule::any_use; });
    } else if (expr->kind != searched_case && expr->kind != scalar_query && expr->kind != subscript &&
               expr->kind != make_array) {
      drop_text(value);
    }
    return value;
  }

  TextValue case_value(const Expr& expr, const Scope& scope) {
    TextValue value;
    std::vector<ExprPtr> tests;
    for (std::size_t i = 0; i < expr.args.size(); ++i) {
      const bool is_result = i > 0 && (i % 2 == 0 || i + 1 == expr.args.size());
      if (!is_result) tests.push_back(expr.args[i]);
      if (is_result) value += value_of(expr.args[i], scope);
    }
    TextValue tested = value_of(tests, scope);
    note_labels(tested, tests);
    value += equated(std::move(tested));
    return value;
  }

  TextValue call_value(const AggregateCall& parts, const Scope& scope) {
    const std::string& name = parts.call->text;
    std::span<const ExprPtr> arguments = parts.call->args;
    TextValue value = equated(value_of(parts.filter, scope));
    if (!arguments.empty() && arguments.back()->kind == ExprKind::make_struct && !arguments.back()->names.empty() &&
        arguments.back()->names[0].starts_with("1 ")) {
      value += ordered(value_of(arguments.back()->args, scope));
      arguments = arguments.first(arguments.size() - 1);
    }
    value += value_of(arguments, scope);
    if (parts.is_distinct) name.ends_with("_AGG") ? note_order(value) : note_equality(value);
    if (is_among(ordering_functions, name)) {
      value += ordered({value.copied, {}});
    } else if (is_among(case_functions, name) || is_among(editing_functions, name) || extracts_json_text(name)) {
      make_plain(value, is_among(case_functions, name) ? TextRule::own_equality : TextRule::own_order);
    } else if (!is_among(choosing_functions, name) && !is_among(json_part_functions, name)) {
      drop_text(value);
    }
    return value;
  }

  TextValue over_value(const OverCall& parts, const Scope& scope) {
    TextValue value = value_of(parts.call, scope);
    value += equated(value_of(parts.window.partition_by, scope));
    for (const SortItem& item : parts.window.order_by) value += ordered(value_of(item.expr, scope));
    return value;
  }

  const std::function<TextDependencePtr(const std::string&)>& of_source_;
};

std::optional<TextRule> text_rule_of(const Type& type) {
  using enum DatabaseType::Kind;
  const DatabaseType::Kind kind = type.database_type().kind;
  if (!type.contains(TypeKind::string)) return std::nullopt;
  if (kind == mysql_text && !type.collation().name.empty() && !ignores_spelling(type.collation().name))
    return std::nullopt;
  if (kind == caseless || kind == mysql_text) return TextRule::own_equality;
  if (kind == json || kind == jsonb) return TextRule::document;
  if (kind == ordered_enum && type.is(TypeKind::string)) return TextRule::enum_label;
  if (kind == enumeration || kind == opaque) return TextRule::own_order;
  if (kind == none || kind == unknown || kind == padded) return TextRule::collation;
  return std::nullopt;
}

}  // namespace

void TextDependence::OfValue::operator+=(const OfValue& other) {
  copied.insert(other.copied.begin(), other.copied.end());
  compared.insert(other.compared.begin(), other.compared.end());
}

TextColumns TextDependence::all_compared() const {
  TextColumns all = of_rows;
  for (const Output& column : columns) {
    all.insert(column.value.compared.begin(), column.value.compared.end());
    std::ranges::copy_if(column.value.copied, std::inserter(all, all.end()), is_carried);
  }
  return all;
}

TextDependence text_dependence(const Source& table) {
  TextDependence result;
  for (const Column& column : table.columns) {
    TextValue value;
    const auto add = [&](TextRule rule) {
      value.copied.insert({table.name, table.topic, column.name, rule, column.type.collation().name});
    };
    if (const auto rule = text_rule_of(column.type)) add(*rule);
    add(TextRule::any_use);
    result.columns.push_back({upper_case(column.name), std::move(value)});
  }
  return result;
}

TextDependence with_documents_as_text(TextDependence source) {
  for (TextDependence::Output& output : source.columns) {
    change_rules(output.value, TextRule::own_order, [](TextRule rule) { return rule == TextRule::document; });
    for (TextColumn column : std::exchange(output.value.copied, {})) {
      if (ignores_spelling(column.collation)) column.collation.clear();
      output.value.copied.insert(std::move(column));
    }
  }
  return source;
}

TextDependence text_dependence(const Query& query,
                               const std::function<TextDependencePtr(const std::string&)>& of_source) {
  return TextFollower(of_source).follow(query, nullptr, TextFollower::Order::shown);
}

}  // namespace highwater::sql
