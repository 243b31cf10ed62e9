#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "sql/syntax/grammar.h"
#include "sql/syntax/rows.h"

namespace highwater::sql {
namespace {

bool takes_interval_unit(std::string_view function) {
  if (!function.ends_with("ADD") && !function.ends_with("SUB")) return false;
  function.remove_suffix(3);
  return function == "DATE" || function == "TIME" || function == "TIMESTAMP";
}

// Whether PostgreSQL would take `key::type` for the key of an arrow, and not refuse it.
bool is_key_cast(const Expr& key, std::string_view type) {
  constexpr std::string_view integers[] = {"INT", "INTEGER", "INT4", "SMALLINT", "INT2"};
  if (type == "TEXT" || type == "VARCHAR") return true;
  return std::ranges::count(integers, type) > 0 &&
         (key.kind != ExprKind::string_literal || whole_number<int>(key.text).has_value());
}

// Recursive descent, with one function per level of precedence.
class ExpressionParser {
 public:
  ExpressionParser(TokenCursor& in, EnclosingQuery& query) : in_(in), query_(query) {}

  ExprPtr expression() { return nested(&ExpressionParser::disjunction); }

 private:
  using Rule = ExprPtr (ExpressionParser::*)();

  ExprPtr nested(Rule rule) {
    if (query_.nesting >= max_nesting) {
      in_.fail("Expressions may be nested at most " + std::to_string(max_nesting) + " deep.", in_.position());
    }
    if (in_.error()) return make_expr({});
    ++query_.nesting;
    ExprPtr result = (this->*rule)();
    --query_.nesting;
    return result;
  }

  ExprPtr finish(Expr expr) {
    ExprPtr result = make_expr(std::move(expr));
    if (result->depth > max_expression_depth) {
      in_.fail("An expression may chain at most " + std::to_string(max_expression_depth) + " operators.",
               result->position);
    }
    return result;
  }

  ExprPtr node(ExprKind kind, Position position, std::string_view text, std::vector<ExprPtr> args = {}) {
    return finish({.kind = kind, .text = std::string(text), .args = std::move(args), .position = position});
  }

  // Generated queries have thousands of terms; a balanced tree keeps recursion over them shallow.
  ExprPtr balanced(ExprKind kind, std::span<const ExprPtr> terms) {
    if (terms.size() == 1) return terms[0];
    const std::size_t half = (terms.size() + 1) / 2;
    return node(kind, terms[0]->position, {}, {balanced(kind, terms.first(half)), balanced(kind, terms.subspan(half))});
  }

  std::vector<ExprPtr> separated(Rule rule, std::string_view separator) {
    std::vector<ExprPtr> items;
    do {
      items.push_back((this->*rule)());
    } while (in_.accept(separator));
    return items;
  }

  ExprPtr disjunction() { return balanced(ExprKind::logical_or, separated(&ExpressionParser::conjunction, "OR")); }
  ExprPtr conjunction() { return balanced(ExprKind::logical_and, separated(&ExpressionParser::negation, "AND")); }

  ExprPtr negation() {
    const Position at = in_.position();
    if (!in_.accept("NOT")) return predicate();
    return node(ExprKind::logical_not, at, {}, {nested(&ExpressionParser::negation)});
  }

  ExprPtr predicate() {
    ExprPtr left = compared(matched());
    while (true) {
      const Position at = in_.position();
      const bool is_not_null = accept_spelled(in_, "NOTNULL", "IS NOT NULL");
      const bool is_one_word = is_not_null || accept_spelled(in_, "ISNULL", "IS NULL");
      if (!is_one_word && !in_.accept("IS")) return left;
      const bool negated = is_one_word ? is_not_null : in_.accept("NOT");
      const ExprPtr test = is_one_word ? node(ExprKind::is_null, at, {}, {left}) : null_test(left, at);
      if (!test) in_.unexpected();
      if (test) left = compared(negated ? node(ExprKind::logical_not, at, {}, {test}) : test);
    }
  }

  ExprPtr compared(const ExprPtr& left) {
    const Position at = in_.position();
    for (const std::string_view op : {"=", "<>", "!=", "<", "<=", ">", ">="}) {
      if (!in_.accept(op)) continue;
      return comparison(left, op == "!=" ? "<>" : op, at);
    }
    return left;
  }

  ExprPtr matched() {
    ExprPtr left = concatenation();
    const Position at = in_.position();
    if (ExprPtr test = array_as_list(left, at)) return test;
    const bool is_regex = in_.peek().kind == TokenKind::symbol && in_.peek().text.contains('~');
    const bool negated = in_.accept("NOT");
    const ExprPtr test = is_regex ? regex_match(left, at) : range_test(left, at);
    if (negated && !test) in_.unexpected();
    if (!test) return left;
    return negated ? node(ExprKind::logical_not, at, {}, {test}) : test;
  }

  // After the opening parenthesis.
  ExprPtr subquery(Expr expr) {
    if (!query_.read_subquery || !lambda_variables_.empty()) {
      in_.unsupported("A subquery can appear only in a query, outside lambdas.", expr.position);
      return make_expr({});
    }
    expr.query = query_.read_subquery();
    return finish(std::move(expr));
  }

  // The operand stays, so that it is checked.
  ExprPtr comparison_with_nothing(const ExprPtr& left, bool is_all, Position at) {
    return node(
        is_all ? ExprKind::logical_or : ExprKind::logical_and, at, {},
        {node(ExprKind::boolean_literal, at, is_all ? "true" : "false"), node(ExprKind::is_null, at, {}, {left})});
  }

  // At the operator. A list within the list would make this search quadratic, so the engine computes that array.
  bool at_quantified_list() const {
    if (!in_.peek(3).is("ARRAY") || !in_.peek(4).is("[") || in_.peek(5).is("]")) return false;
    std::size_t after = 5;
    for (int depth = 1; depth > 0 && in_.peek(after).kind != TokenKind::end && !in_.peek(after).is_any({"ANY", "ALL"});
         ++after)
      depth += int{in_.peek(after).is("[")} - int{in_.peek(after).is("]")};
    return in_.peek(after - 1).is("]") && in_.peek(after).is(")");
  }

  // PostgreSQL's `= ANY (array)` and `<> ALL (array)` become IN and NOT IN, which look up keys. Takes nothing and
  // returns null unless the array is a list or a constant.
  ExprPtr array_as_list(const ExprPtr& left, Position at) {
    if (in_.postgres() == nullptr || !in_.peek(2).is("(")) return nullptr;
    const bool is_all = in_.peek().is_any({"<>", "!="}) && in_.peek(1).is("ALL");
    if (!is_all && !(in_.peek().is("=") && in_.peek(1).is("ANY"))) return nullptr;
    TokenList& tokens = in_.tokens();
    const std::size_t first = tokens.position();
    const char* start = is_all ? "NOT IN (" : "IN (";
    std::vector<ExprPtr> args;
    if (at_quantified_list()) {
      tokens.seek(first + 5);
      in_.postgres()->spell(tokens, first, start);
      args = listed();
      if (!accept_spelled(in_, "]", "")) in_.unexpected("']'");
    } else {
      tokens.seek(first + 3);
      std::optional<std::vector<ExprPtr>> elements = in_.postgres()->values().elements(in_);
      if (!elements) {
        tokens.seek(first);
        return nullptr;
      }
      args = std::move(*elements);
      in_.postgres()->spell(tokens, first, !args.empty() ? start : is_all ? "<> ALL(ARRAY[]" : "= ANY(ARRAY[]", args);
    }
    in_.expect(")");
    if (args.empty()) return comparison_with_nothing(left, is_all, at);
    args.insert(args.begin(), left);
    const ExprPtr test = node(ExprKind::in_list, at, {}, std::move(args));
    return is_all ? node(ExprKind::logical_not, at, {}, {test}) : test;
  }

  ValuePlace value_place() const { return query_.nesting == listed_nesting_ ? ValuePlace::in_list : ValuePlace::other; }

  std::vector<ExprPtr> listed() {
    const std::uint32_t outer = std::exchange(listed_nesting_, query_.nesting + 1);
    std::vector<ExprPtr> items = separated(&ExpressionParser::expression, ",");
    listed_nesting_ = outer;
    return items;
  }

  // `x < ALL (...)` is `NOT x >= ANY (...)`.
  ExprPtr comparison(const ExprPtr& left, std::string_view op, Position at) {
    const bool is_all = in_.peek().is("ALL");
    const bool is_quantified = (is_all || in_.peek().is("ANY") || in_.peek().is("SOME")) && in_.peek(1).is("(");
    // Drivers send an empty list without a type.
    if (is_quantified && in_.peek(2).is("ARRAY") && in_.peek(3).is("[") && in_.peek(4).is("]")) {
      in_.take();
      for (const char* token : {"(", "ARRAY", "[", "]", ")"}) in_.expect(token);
      return comparison_with_nothing(left, is_all, at);
    }
    if (!is_quantified || !at_select(2))
      return node(ExprKind::comparison, at, op, {left, in_.peek().is("NOT") ? negation() : matched()});
    in_.take();
    in_.take();
    if (is_all) op = opposite_comparison(op);
    ExprPtr any = subquery(
        {.kind = ExprKind::in_query, .text = std::string(op == "=" ? "" : op), .args = {left}, .position = at});
    return is_all ? node(ExprKind::logical_not, at, {}, {any}) : any;
  }

  // Unlike the function, the operator sees the padding of a char(n).
  ExprPtr operator_call(const char* written, const char* function, std::vector<ExprPtr> args, Position at) {
    return finish(
        {.kind = ExprKind::call, .text = function, .args = std::move(args), .names = {written}, .position = at});
  }

  ExprPtr regex_match(const ExprPtr& text, Position at) {
    const std::string_view op = in_.take().text;
    const ExprPtr flags = node(ExprKind::string_literal, at, op.ends_with('*') ? "(?si)" : "(?s)");
    const ExprPtr pattern = node(ExprKind::arithmetic, at, "+", {flags, concatenation()});
    ExprPtr match = operator_call("~", "REGEXP_LIKE", {text, pattern}, at);
    return op.starts_with('!') ? node(ExprKind::logical_not, at, {}, {match}) : match;
  }

  ExprPtr null_test(const ExprPtr& left, Position at) {
    if (in_.peek().is("TRUE") || in_.peek().is("FALSE"))
      return node(ExprKind::logical_not, at, {}, {node(ExprKind::is_distinct, at, {}, {left, primary()})});
    if (in_.accept("NULL") || in_.accept("UNKNOWN")) return node(ExprKind::is_null, at, {}, {left});
    if (in_.accept("DISTINCT", "FROM")) return node(ExprKind::is_distinct, at, {}, {left, concatenation()});
    return nullptr;
  }

  ExprPtr range_test(const ExprPtr& left, Position at) {
    if (in_.accept("BETWEEN")) {
      const ExprPtr low = concatenation();
      in_.expect("AND");
      return node(ExprKind::between, at, {}, {left, low, concatenation()});
    }
    if (in_.accept("LIKE")) {
      const ExprPtr pattern = concatenation();
      return like({left, pattern}, at);
    }
    if (in_.peek(1).is("TO") && in_.accept("SIMILAR", "TO")) return similar(left, at);
    if (in_.peek().is("ILIKE") && is_before_operand()) return like_in_any_case(left, at);
    // Without a parenthesis, it belongs to POSITION(a IN b).
    if ((query_.nesting == position_nesting_ && !in_.peek(1).is("(")) || !in_.accept("IN", "(")) return nullptr;
    if (at_rows()) return finish({.kind = ExprKind::in_query, .args = {left}, .position = at, .query = rows()});
    std::vector<ExprPtr> args = listed();
    in_.expect(")");
    args.insert(args.begin(), left);
    return node(ExprKind::in_list, at, {}, std::move(args));
  }

  bool at_select(std::size_t ahead = 0) const { return in_.peek(ahead).is("SELECT") || in_.peek(ahead).is("WITH"); }

  // After the parenthesis of IN.
  bool at_rows() const {
    return query_.read_subquery &&
           (at_select() || (in_.peek().is("VALUES") && in_.peek(1).is("(")) || at_doubled_subquery(in_));
  }

  std::shared_ptr<const Query> rows() {
    const bool is_doubled = accept_spelled(in_, "(", "");
    auto query = query_.read_subquery();
    if (is_doubled) accept_spelled(in_, ")", "");
    return query;
  }

  // After a word that could also be an alias.
  bool is_before_operand() const {
    const Token& next = in_.peek(1);
    if (next.kind == TokenKind::word)
      return !is_reserved(upper_case(next.text)) || next.is("CAST") || next.is("CASE") || next.is("NULL");
    return next.kind == TokenKind::string || next.kind == TokenKind::quoted_identifier ||
           next.kind == TokenKind::parameter || next.is("(");
  }

  // The name tells ESCAPE '' from the default.
  ExprPtr like(std::vector<ExprPtr> args, Position at) {
    Expr expr{.kind = ExprKind::like, .args = std::move(args), .position = at};
    if (in_.accept("ESCAPE")) {
      expr.text = read_text(in_);
      expr.names = {"ESCAPE"};
    }
    return finish(std::move(expr));
  }

  ExprPtr like_in_any_case(const ExprPtr& text, Position at) {
    in_.take();
    std::vector<ExprPtr> args{text, concatenation()};
    args = {operator_call("ILIKE", "LCASE", {args[0]}, at), node(ExprKind::call, at, "LCASE", {args[1]})};
    return like(std::move(args), at);
  }

  ExprPtr similar(const ExprPtr& text, Position at) {
    const std::string pattern = read_text(in_);
    const ExprPtr regex =
        node(ExprKind::string_literal, at, similar_regex(pattern, in_.accept("ESCAPE") ? read_text(in_) : "\\"));
    return operator_call("SIMILAR", "REGEXP_LIKE", {text, regex}, at);
  }

  // The operators that have the precedence of `||` in PostgreSQL.
  ExprPtr concatenation() {
    constexpr std::pair<const char*, const char*> json_operators[] = {
        {"@>", "JSONB_CONTAINS"},   {"<@", "JSONB_CONTAINED"},   {"?", "JSONB_EXISTS"},   {"?|", "JSONB_EXISTS_ANY"},
        {"?&", "JSONB_EXISTS_ALL"}, {"#-", "JSONB_DELETE_PATH"}, {"&&", "ARRAYS_OVERLAP"}};
    ExprPtr left = concatenated(bitwise_and());
    while (true) {
      const auto* found = std::ranges::find_if(json_operators, [&](const auto& it) { return in_.peek().is(it.first); });
      if (found == std::end(json_operators)) return left;
      const Position at = in_.take().position;
      left = concatenated(operator_call(found->first, found->second, {left, bitwise_and()}, at));
    }
  }

  ExprPtr concatenated(const ExprPtr& first) {
    // The name tells the binder that a NULL makes the result NULL under the standard rules.
    Expr call{.kind = ExprKind::call, .text = "CONCAT", .args = {first}, .names = {"||"}, .position = first->position};
    while (in_.accept("||")) {
      const bool is_parenthesized = in_.peek().is("(");
      const Expr& part = *call.args.emplace_back(bitwise_and());
      // PostgreSQL would apply the arrow to the whole concatenation.
      if (!is_parenthesized && part.kind == ExprKind::call && part.text.starts_with("JSON_GET"))
        call.names = {"||", "->"};
    }
    return call.args.size() == 1 ? first : finish(std::move(call));
  }

  ExprPtr bitwise_and() {
    ExprPtr left = sum();
    while (in_.peek().is("&")) {
      const Position at = in_.take().position;
      left = operator_call("&", "BITWISE_AND", {left, sum()}, at);
    }
    return left;
  }

  ExprPtr arithmetic(Rule operand, std::string_view operators) {
    ExprPtr left = (this->*operand)();
    while (in_.peek().text.size() == 1 && operators.contains(in_.peek().text)) {
      const Token& op = in_.take();
      left = node(ExprKind::arithmetic, op.position, op.text, {left, (this->*operand)()});
    }
    return left;
  }

  ExprPtr sum() { return arithmetic(&ExpressionParser::product, "+-"); }
  ExprPtr product() { return arithmetic(&ExpressionParser::power, "*/%"); }

  // As in PostgreSQL, a sign binds more tightly, and 2 ^ 3 ^ 2 is 64.
  ExprPtr power() {
    ExprPtr left = unary();
    while (in_.peek().is("^")) {
      const Position at = in_.take().position;
      left = operator_call("^", "POWER", {left, unary()}, at);
    }
    return left;
  }

  ExprPtr unary() {
    if (!in_.peek().is("-") && !in_.peek().is("+")) return postfix();
    const Token& op = in_.take();
    if (op.is("-") && in_.peek().is_number()) return casts(number("-", op.position));
    return node(ExprKind::sign, op.position, op.text, {nested(&ExpressionParser::unary)});
  }

  static bool is_cut_text(const TypeName& type) { return type.name == "VARCHAR" && type.parameters.size() == 1; }

  static bool has_text_length(const TypeName& type) {
    return is_cut_text(type) || std::ranges::any_of(type.arguments, has_text_length);
  }

  // A cast to VARCHAR(n) keeps the first n characters.
  ExprPtr with_cast_type(Expr cast) {
    TypeName type = read_cast_type(in_);
    if (type.name == "INTERVAL" && at_interval_field(in_)) type.field_names = {upper_case(in_.peek().text)};
    if (type.name == "[]" && is_cut_text(type.arguments[0])) return cut_elements(std::move(cast), type);
    if (std::ranges::any_of(type.arguments, has_text_length))
      in_.unsupported("A cast to VARCHAR(n) inside another type is not supported. Leave out the length.",
                      type.position);
    const bool is_cut = is_cut_text(type);
    cast.type = std::make_shared<TypeName>(is_cut ? TypeName{.name = "TEXT", .position = type.position} : type);
    ExprPtr whole = finish(std::move(cast));
    return is_cut ? cut_text(whole, type.parameters[0]) : whole;
  }

  ExprPtr cut_text(const ExprPtr& text, std::int64_t length) {
    const auto number = [](std::int64_t value) {
      return make_literal(ExprKind::integer_literal, std::to_string(value));
    };
    return operator_call("CAST", "SUBSTRING", {text, number(1), number(length)}, text->position);
  }

  // A cast to VARCHAR(n)[].
  ExprPtr cut_elements(Expr cast, TypeName type) {
    const Position at = cast.position;
    const ExprPtr element = cut_text(node(ExprKind::lambda_variable, at, "X"), type.arguments[0].parameters[0]);
    type.arguments[0] = {.name = "TEXT", .position = type.position};
    cast.type = std::make_shared<TypeName>(std::move(type));
    const ExprPtr cut = finish({.kind = ExprKind::lambda, .args = {element}, .names = {"X"}, .position = at});
    return operator_call("CAST", "TRANSFORM", {finish(std::move(cast)), cut}, at);
  }

  ExprPtr casts(ExprPtr operand) {
    while (in_.peek().is("::")) {
      Expr expr{.kind = ExprKind::cast, .text = "::", .args = {operand}, .position = in_.take().position};
      operand = with_cast_type(std::move(expr));
    }
    return operand;
  }

  bool at_json_member() const {
    const Token& next = in_.peek(1);
    const bool is_value = next.kind == TokenKind::string || next.kind == TokenKind::integer ||
                          next.kind == TokenKind::parameter || next.is("(") || next.is("-") || next.is("CAST") ||
                          next.is("NULL");
    return in_.peek().is("->>") || (in_.peek().is("->") && is_value);
  }

  ExprPtr json_key() {
    const Position at = in_.position();
    // Drivers write this cast, and the key must stay a literal.
    if (in_.postgres() != nullptr && in_.peek().kind == TokenKind::string && in_.peek(1).is("::") &&
        in_.peek(2).is("TEXT")) {
      ExprPtr key = node(ExprKind::string_literal, at, in_.string());
      for (const char* token : {"::", "TEXT"}) accept_spelled(in_, token, "");
      return key;
    }
    return in_.peek().is("-") && in_.peek(1).is_number() && in_.accept("-") ? number("-", at) : primary();
  }

  // With the casts that follow. As in PostgreSQL, one that the key can take applies to the key; any other applies to
  // the member. Where PostgreSQL would compute more of the key, the call gets a type, for which the binder refuses it.
  ExprPtr json_member(const ExprPtr& document, Position at) {
    const bool as_text = in_.take().is("->>");
    const ExprPtr key = json_key();
    const ExprPtr member = node(ExprKind::call, at, as_text ? "JSON_GET_TEXT" : "JSON_GET", {document, key});
    ExprPtr result = casts(member);
    const bool is_cast = result != member && result->kind == ExprKind::cast;
    const bool casts_key = result != member && is_key_cast(*key, is_cast ? result->type->name : "TEXT");
    const bool has_arithmetic =
        in_.peek().text.size() == 1 && std::string_view("+-*/%").contains(in_.peek().text) && is_key_cast(*key, "INT");
    if (in_.error() || (!casts_key && !has_arithmetic)) return result;
    if (!has_arithmetic && is_cast && result->args[0] == member) {
      Expr cast = *result;
      cast.args = {key};
      return node(ExprKind::call, at, member->text, {document, finish(std::move(cast))});
    }
    Expr marked = *member;
    marked.type = std::make_shared<TypeName>();
    return rewrite(result, [&](const ExprPtr& it) { return it == member ? make_expr(marked) : nullptr; });
  }

  // The word may also be an alias.
  bool at_collation() const {
    const Token& name = in_.peek(1);
    return in_.peek().is("COLLATE") &&
           (name.kind == TokenKind::string || name.kind == TokenKind::quoted_identifier ||
            (name.kind == TokenKind::word && (in_.postgres() != nullptr || name.text.contains('_'))));
  }

  // psql writes the default collation after its patterns, which must stay literals.
  void skip_default_collation() {
    TokenList& tokens = in_.tokens();
    const std::size_t first = tokens.position();
    if (in_.postgres() == nullptr || !tokens.accept("COLLATE")) return;
    tokens.accept_all({"pg_catalog", "."});
    if (!tokens.peek().is_name() || tokens.take().value() != "default") return tokens.seek(first);
    in_.postgres()->spell(tokens, first, "");
  }

  ExprPtr string_literal(Position at) {
    if (in_.postgres() != nullptr && in_.peek(1).is("::"))
      if (ExprPtr constant = in_.postgres()->values().typed_string(in_, value_place())) return constant;
    ExprPtr literal = node(ExprKind::string_literal, at, in_.string());
    skip_default_collation();
    return literal;
  }

  ExprPtr postfix() {
    const bool is_parenthesized = in_.peek().is("(");
    ExprPtr base = primary();
    while (true) {
      base = casts(base);
      const Position at = in_.position();
      if (at_json_member()) {
        base = json_member(base, at);
      } else if (in_.peek().is("#>") || in_.peek().is("#>>")) {
        const bool as_text = in_.take().is("#>>");
        base = operator_call(as_text ? "#>>" : "#>", as_text ? "JSON_GET_PATH_TEXT" : "JSON_GET_PATH",
                             {base, casts(primary())}, at);
      } else if (is_parenthesized && in_.accept(".")) {
        base = node(ExprKind::field, at, in_.identifier(), {base});
      } else if (in_.accept("[")) {
        base = node(ExprKind::subscript, at, {}, {base, expression()});
        in_.expect("]");
      } else if (!in_.peek(1).is("*") && in_.accept("->")) {
        base = node(ExprKind::field, at, in_.identifier(), {base});
      } else if (at_collation() && in_.accept("COLLATE")) {
        base = node(ExprKind::call, at, collate_function,
                    {base, node(ExprKind::string_literal, at, read_collation_name(in_))});
      } else if (in_.peek(1).is("TIME") && in_.accept("AT", "TIME")) {
        in_.expect("ZONE");
        base = node(ExprKind::call, at, "TIMEZONE", {casts(primary()), base});
      } else {
        return base;
      }
    }
  }

  ExprPtr number(std::string text, Position at) {
    const Token& token = in_.take();
    text += token.text;
    if (token.kind == TokenKind::decimal) return node(ExprKind::decimal_literal, at, text);
    if (token.kind == TokenKind::integer) {
      if (!whole_number<std::int64_t>(text)) in_.unsupported("The number does not fit in a BIGINT.", at);
      return node(ExprKind::integer_literal, at, text);
    }
    if (std::isinf(std::strtod(text.c_str(), nullptr))) in_.unsupported("The number does not fit in a DOUBLE.", at);
    return node(ExprKind::double_literal, at, text);
  }

  bool accept_constructor(std::string_view name, std::string_view bracket) {
    return in_.peek(1).is(bracket) && in_.accept(name, bracket);
  }

  ExprPtr primary() {
    const Position at = in_.position();
    if (in_.peek().is_number()) return number("", at);
    if (in_.peek().kind == TokenKind::parameter)
      return in_.postgres()->values().parameter(in_, query_.clause, value_place());
    skip_qualifiers(in_);
    if (at_interval(in_)) return read_interval(in_);
    if (in_.peek().kind == TokenKind::string) return string_literal(at);
    if (in_.accept("NULL")) return node(ExprKind::null_literal, at, {});
    if (in_.accept("TRUE")) return node(ExprKind::boolean_literal, at, "true");
    if (in_.accept("FALSE")) return node(ExprKind::boolean_literal, at, "false");
    if (in_.peek(1).kind == TokenKind::string && at_time_type()) return typed_literal(at);
    if (at_instant_literal()) return instant_literal(at);
    if ((in_.peek(2).kind == TokenKind::word || in_.peek(2).kind == TokenKind::string) && in_.peek(3).is("FROM") &&
        accept_constructor("EXTRACT", "("))
      return extract(at);
    if (in_.accept("CASE")) return case_expression(at);
    if (in_.accept("CAST", "(")) return cast(at);
    if (accept_constructor("ARRAY", "[")) return constructor(ExprKind::make_array, at, "]");
    if (at_select(2) && accept_constructor("ARRAY", "("))
      return subquery({.kind = ExprKind::scalar_query, .text = "ARRAY", .position = at});
    if (accept_constructor("MAP", "(")) return constructor(ExprKind::make_map, at, ")");
    if (accept_constructor("STRUCT", "(")) return constructor(ExprKind::make_struct, at, ")");
    if (accept_constructor("EXISTS", "(")) return subquery({.kind = ExprKind::exists_query, .position = at});
    for (const std::string_view reserved : {"LEFT", "RIGHT"})
      if (accept_constructor(reserved, "(")) return call(reserved, at);
    if (!in_.accept("(")) return named(at);
    if (at_select()) return subquery({.kind = ExprKind::scalar_query, .position = at});
    ExprPtr inner = expression();
    if (in_.peek().is(",")) return row_test(inner, at);
    in_.expect(")");
    return inner;
  }

  // After the opening parenthesis.
  std::vector<ExprPtr> row_values() {
    std::vector<ExprPtr> values = separated(&ExpressionParser::expression, ",");
    in_.expect(")");
    return values;
  }

  // The rest of `(a, b) < (c, d)`, of IN or OVERLAPS after a row, or of the row in COUNT(DISTINCT (a, b)).
  ExprPtr row_test(const ExprPtr& first, Position at) {
    in_.take();
    std::vector<ExprPtr> left = row_values();
    left.insert(left.begin(), first);
    if (left.size() == 2 && in_.peek().is("OVERLAPS")) return overlaps(std::move(left), at);
    for (const std::string_view op : {"=", "<>", "!=", "<", "<=", ">", ">="})
      if (in_.peek(1).is("(") && !at_select(2) && in_.accept(op, "("))
        return row_comparison(left, op == "!=" ? "<>" : op, row_values(), at);
    if (in_.accept("IN")) return row_membership(left, at);
    if (in_.accept("NOT", "IN")) return node(ExprKind::logical_not, at, {}, {row_membership(left, at)});
    if (query_.nesting == counted_nesting_ && in_.peek().is(")")) {
      Expr row{.kind = ExprKind::make_struct, .args = left, .position = at};
      while (row.names.size() < left.size()) row.names.push_back(row_field_name(row.names.size()));
      return finish(std::move(row));
    }
    in_.unsupported(
        "A row constructor, such as (a, b), can only be compared with another, or precede IN. Name the columns one by "
        "one.",
        at);
    return first;
  }

  // Each alternative copies the row, so that must be small.
  ExprPtr row_membership(const std::vector<ExprPtr>& row, Position at) {
    constexpr std::size_t max_terms = 64;
    std::size_t terms = 0;
    if (!find_all(row, [&](const Expr& it) { return ++terms > max_terms || it.query != nullptr; }).empty())
      in_.unsupported("The row before IN may have at most 64 terms, and no subquery.", at);
    in_.expect("(");
    if (at_rows()) {
      // The subquery has these columns too.
      const auto is_hidden = [](const Expr& it) {
        return it.kind == ExprKind::column && it.qualifier.empty() &&
               (it.text == "ROWTIME" || it.text == "WINDOWSTART" || it.text == "WINDOWEND");
      };
      for (const ExprPtr& column : find_all(row, is_hidden))
        in_.unsupported("In the row before IN, write the name of the source before " + column->text + ".",
                        column->position);
      if (!lambda_variables_.empty()) return subquery({.position = at});
      const std::shared_ptr<const Query> query = rows();
      return in_.error() ? make_expr({}) : make_row_membership(row, query, at);
    }
    std::vector<ExprPtr> tests;
    do {
      in_.expect("(");
      tests.push_back(row_comparison(row, "=", row_values(), at));
    } while (in_.accept(","));
    in_.expect(")");
    return balanced(ExprKind::logical_or, tests);
  }

  // The first pair that is not equal decides. An order copies its operands, so they must be shallow.
  ExprPtr row_comparison(const std::vector<ExprPtr>& left, std::string_view op, const std::vector<ExprPtr>& right,
                         Position at) {
    constexpr std::size_t max_width = 16;
    constexpr std::uint32_t max_operand_depth = 10;
    const auto is_deep = [](const ExprPtr& operand) { return operand->depth > max_operand_depth; };
    if (left.size() != right.size()) in_.fail("The compared rows have different numbers of values.", at);
    if (left.size() > max_width || std::ranges::any_of(left, is_deep) || std::ranges::any_of(right, is_deep))
      in_.unsupported("A compared row may have at most 16 values, each nested at most 10 deep.", at);
    if (in_.error()) return left[0];
    const auto pair = [&](std::size_t i, std::string_view sign) {
      return node(ExprKind::comparison, at, sign, {left[i], right[i]});
    };
    ExprPtr result = pair(left.size() - 1, op);
    for (std::size_t i = left.size() - 1; i-- > 0;) {
      if (op != "<>") result = node(ExprKind::logical_and, at, {}, {pair(i, "="), result});
      if (op != "=") result = node(ExprKind::logical_or, at, {}, {pair(i, op == "<>" ? op : op.substr(0, 1)), result});
    }
    return result;
  }

  // After the first two times of `(start, end) OVERLAPS (start, end)`. The array gives the four times one type.
  ExprPtr overlaps(std::vector<ExprPtr> times, Position at) {
    for (const char* token : {"OVERLAPS", "("}) in_.expect(token);
    for (const char* after : {",", ")"}) {
      times.push_back(expression());
      in_.expect(after);
    }
    if (times[1]->kind == ExprKind::interval_literal || times[3]->kind == ExprKind::interval_literal)
      in_.unsupported("OVERLAPS with a length is not supported. Write (start, start + length).", at);
    return node(ExprKind::call, at, "OVERLAPS", {node(ExprKind::make_array, at, {}, std::move(times))});
  }

  bool at_time_type() const { return in_.peek().is("TIMESTAMP") || in_.peek().is("DATE") || in_.peek().is("TIME"); }

  ExprPtr typed_literal(Position at) {
    Expr expr{.kind = ExprKind::cast, .type = std::make_shared<TypeName>(read_type(in_)), .position = at};
    const Position text_at = in_.position();
    expr.args.push_back(node(ExprKind::string_literal, text_at, in_.string()));
    return finish(std::move(expr));
  }

  bool at_instant_literal() const {
    if (in_.peek().is("TIMESTAMPTZ")) return in_.peek(1).kind == TokenKind::string;
    return in_.peek().is("TIMESTAMP") && in_.peek(1).is("WITH") && in_.peek(2).is("TIME") && in_.peek(3).is("ZONE");
  }

  ExprPtr instant_literal(Position at) {
    read_cast_type(in_);
    const Position text_at = in_.position();
    return node(ExprKind::call, at, "TIMESTAMPTZ", {node(ExprKind::string_literal, text_at, in_.string())});
  }

  // In PostgreSQL, its result has another type than that of DATE_PART.
  ExprPtr extract(Position at) {
    const ExprPtr part =
        node(ExprKind::string_literal, at, in_.peek().kind == TokenKind::string ? in_.string() : in_.identifier());
    in_.expect("FROM");
    ExprPtr result = operator_call("EXTRACT", "DATE_PART", {part, expression()}, at);
    in_.expect(")");
    return result;
  }

  ExprPtr named(Position at) {
    if (at_select() && at_query(in_)) in_.fail("A subquery needs parentheses of its own.", at);
    if (!in_.at_identifier()) in_.unexpected("an expression");
    const std::string name = in_.identifier();
    if (in_.accept("(")) return call(upper_case(name), at);
    if (in_.accept(".")) return make_column(name, in_.identifier(), at);
    const bool bound = std::ranges::find(lambda_variables_, name) != lambda_variables_.end();
    return node(bound ? ExprKind::lambda_variable : ExprKind::column, at, name);
  }

  ExprPtr case_expression(Position at) {
    std::vector<ExprPtr> args;
    const bool searched = in_.peek().is("WHEN");
    if (!searched) args.push_back(expression());
    in_.expect("WHEN");
    do {
      args.push_back(expression());
      in_.expect("THEN");
      args.push_back(expression());
    } while (in_.accept("WHEN"));
    if (in_.accept("ELSE")) args.push_back(expression());
    in_.expect("END");
    return node(searched ? ExprKind::searched_case : ExprKind::simple_case, at, {}, std::move(args));
  }

  ExprPtr cast(Position at) {
    Expr expr{.kind = ExprKind::cast, .args = {expression()}, .position = at};
    in_.expect("AS");
    ExprPtr result = with_cast_type(std::move(expr));
    in_.expect(")");
    return result;
  }

  ExprPtr constructor(ExprKind kind, Position at, std::string_view close) {
    Expr expr{.kind = kind, .position = at};
    for (bool more = !in_.peek().is(close); more; more = in_.accept(",")) {
      if (kind == ExprKind::make_struct) expr.names.push_back(in_.identifier());
      if (kind == ExprKind::make_map) expr.args.push_back(expression());
      if (kind != ExprKind::make_array) in_.expect(":=");
      expr.args.push_back(expression());
    }
    in_.expect(close);
    return finish(std::move(expr));
  }

  // TRIM(LEADING 'x' FROM text). A column may have the name of a side.
  bool at_trim_side() const {
    const Token& next = in_.peek(1);
    const bool has_side = in_.peek().is("BOTH") || in_.peek().is("LEADING") || in_.peek().is("TRAILING");
    return has_side && (next.is("FROM") || is_before_operand()) && !next.is("(");
  }

  ExprPtr trim_side(Position at) {
    const std::string_view name = in_.peek().is("BOTH") ? "BTRIM" : in_.peek().is("LEADING") ? "LTRIM" : "RTRIM";
    in_.take();
    std::vector<ExprPtr> args;
    if (!in_.peek().is("FROM")) args.push_back(expression());
    if (in_.accept("FROM")) args.insert(args.begin(), expression());
    in_.expect(")");
    return node(ExprKind::call, at, name, std::move(args));
  }

  // Reads the arguments that keywords separate from the first one, and returns the function that takes them.
  std::string_view keyword_arguments(std::string_view name, std::vector<ExprPtr>& args) {
    if (name == "SUBSTRING" && (in_.peek().is("FROM") || in_.peek().is("FOR"))) {
      args.push_back(in_.accept("FROM") ? expression() : make_literal(ExprKind::integer_literal, "1"));
      if (in_.accept("FOR")) args.push_back(expression());
      return "SUBSTR";
    }
    if (!(name == "POSITION" && in_.accept("IN")) && !(name == "TRIM" && in_.accept("FROM"))) return name;
    args.insert(args.begin(), expression());
    return name == "TRIM" ? "BTRIM" : "STRPOS";
  }

  ExprPtr aggregate_order() {
    Expr order{.kind = ExprKind::make_struct, .position = in_.position()};
    in_.expect("ORDER");
    in_.expect("BY");
    do {
      const SortItem item = read_sort_item(in_, expression());
      order.args.push_back(item.expr);
      order.names.push_back(std::to_string(order.args.size()) + (item.descends ? " DESC" : " ASC") +
                            (item.nulls_first ? " FIRST" : " LAST"));
    } while (in_.accept(","));
    return finish(std::move(order));
  }

  // Reads the closing parenthesis, with an ORDER BY before it or WITHIN GROUP after it.
  void end_arguments(std::string_view name, bool is_distinct, std::vector<ExprPtr>& args) {
    if (in_.peek().is("ORDER") && !args.empty()) {
      const ExprPtr order = args.emplace_back(aggregate_order());
      if (name != "STRING_AGG" && name != "ARRAY_AGG" && !(name.starts_with("JSON") && name.ends_with("_AGG")))
        in_.unsupported("Only STRING_AGG, ARRAY_AGG and the JSON aggregates take ORDER BY.", order->position);
      if (is_distinct && (order->args.size() > 1 || !same_expr(*order->args[0], *args[0])))
        in_.unsupported("With DISTINCT, ORDER BY can have only the aggregated value.", order->position);
    }
    in_.expect(")");
    if (!accept_constructor("WITHIN", "GROUP")) return;
    in_.expect("(");
    const ExprPtr order = aggregate_order();
    in_.expect(")");
    if (order->args.size() > 1 || (name != "MODE" && !name.starts_with("PERCENTILE_")))
      in_.unsupported("WITHIN GROUP takes one value, after PERCENTILE_CONT, PERCENTILE_DISC or MODE.", order->position);
    // Only the direction is needed, and a copy of the value would double the tree at each level.
    Expr direction = *order;
    direction.args = {make_literal(ExprKind::boolean_literal, "true")};
    args.insert(args.begin(), {order->args[0], finish(std::move(direction))});
  }

  // Reads `days => 3` as that positional argument, after zeros for those before it. Otherwise returns false.
  bool named_interval_field(std::vector<ExprPtr>& args) {
    constexpr std::string_view fields[] = {"YEARS", "MONTHS", "WEEKS", "DAYS", "HOURS", "MINS", "SECS"};
    if (!in_.peek(1).is("=>") && !in_.peek(1).is(":=")) return false;
    static const ExprPtr omitted = make_literal(ExprKind::integer_literal, "0");
    const Position at = in_.position();
    const auto index = static_cast<std::size_t>(std::ranges::find(fields, upper_case(in_.take().text)) - fields);
    in_.take();
    args.resize(std::max(args.size(), index + 1), omitted);
    if (index == std::size(fields) || args[index] != omitted)
      in_.fail("MAKE_INTERVAL takes each of years, months, weeks, days, hours, mins and secs at most once.", at);
    args[index] = expression();
    if (in_.peek().is(",") && !in_.peek(2).is("=>") && !in_.peek(2).is(":="))
      in_.fail("An argument after a named one needs a name too.", in_.position());
    return true;
  }

  ExprPtr call(std::string_view name, Position at) {
    if (name == "TRIM" && at_trim_side()) return trim_side(at);
    const std::uint32_t outer_position = std::exchange(position_nesting_, name == "POSITION" ? query_.nesting + 1 : 0);
    const bool is_distinct = in_.peek().is("DISTINCT") && in_.accept("DISTINCT");
    const std::uint32_t outer_count =
        std::exchange(counted_nesting_, name == "COUNT" && is_distinct ? query_.nesting + 1 : 0);
    skip_all(in_);
    std::vector<ExprPtr> args;
    for (bool more = !in_.accept("*") && !in_.peek().is(")"); more; more = in_.accept(",")) {
      skip_qualifiers(in_);
      if (name == "MAKE_INTERVAL" && named_interval_field(args)) continue;
      const DurationUnit* unit = args.empty() ? find_duration_unit(in_.peek()) : nullptr;
      if (unit != nullptr && name == "TIMESTAMPDIFF" && in_.peek(1).is(",") &&
          std::ranges::count(lambda_variables_, upper_case(in_.peek().text)) == 0) {
        const Position word = in_.position();
        args.push_back(finish({.kind = ExprKind::interval_unit,
                               .text = std::string(unit->name),
                               .names = {in_.identifier()},
                               .position = word}));
      } else if (unit != nullptr && takes_interval_unit(name)) {
        args.push_back(node(ExprKind::interval_unit, in_.take().position, unit->name));
      } else if (in_.peek(1).is(".") && in_.peek(2).is("*") && (name == "COUNT" || name.contains("JSON"))) {
        const Position word = in_.position();
        args.push_back(make_column(in_.identifier(), whole_row, word));
        in_.accept(".", "*");
      } else {
        args.push_back(at_lambda() ? lambda() : expression());
      }
    }
    position_nesting_ = outer_position;
    counted_nesting_ = outer_count;
    const std::string_view keyword = name == "SUBSTRING" ? "SUBSTRING" : name == "POSITION" ? "POSITION" : "";
    if (args.size() == 1) name = keyword_arguments(name, args);
    end_arguments(name, is_distinct, args);
    AggregateCall parts{finish({.kind = ExprKind::call,
                                .text = std::string(name),
                                .args = std::move(args),
                                .position = at,
                                .keyword = keyword}),
                        is_distinct};
    if (accept_constructor("FILTER", "(")) {
      in_.expect("WHERE");
      parts.filter = expression();
      in_.expect(")");
    }
    const ExprPtr result = make_aggregate(parts);
    if (!in_.peek().is("OVER") || !is_before_operand()) return result == parts.call ? result : finish(*result);
    if (is_distinct) in_.unsupported("DISTINCT is not supported with OVER. Use a subquery.", at);
    return over(parts.filter ? with_filter_as_null(*parts.call, parts.filter) : parts.call);
  }

  // For the aggregates that skip NULL.
  ExprPtr with_filter_as_null(Expr call, const ExprPtr& filter) {
    constexpr std::string_view names[] = {"COUNT", "SUM", "AVG", "MIN", "MAX", "BOOL_AND", "BOOL_OR"};
    if (std::ranges::count(names, call.text) == 0 || call.args.size() > 1)
      in_.unsupported("With OVER, only COUNT, SUM, AVG, MIN, MAX, BOOL_AND and BOOL_OR take FILTER.", call.position);
    const ExprPtr value = call.args.empty() ? make_literal(ExprKind::integer_literal, "1") : call.args[0];
    call.args = {finish({.kind = ExprKind::searched_case, .args = {filter, value}, .position = call.position})};
    return finish(std::move(call));
  }

  ExprPtr over(const ExprPtr& call) {
    in_.take();
    if (in_.at_identifier()) {
      Expr named = *call;
      named.qualifier = in_.identifier();
      if (!query_.read_subquery) in_.fail("A named window can be used only in a query.", call->position);
      return finish(std::move(named));
    }
    OverCall parts = read_window_definition(in_, &query_);
    parts.call = call;
    return finish(*make_over(parts));
  }

  bool at_lambda() const {
    if (!in_.peek().is("(")) return in_.peek(1).is("=>");
    constexpr std::size_t max_parameters = 8;
    std::size_t ahead = 2;
    while (in_.peek(ahead).is(",") && ahead < 2 * max_parameters) ahead += 2;
    return in_.peek(ahead).is(")") && in_.peek(ahead + 1).is("=>");
  }

  ExprPtr lambda() {
    Expr expr{.kind = ExprKind::lambda, .position = in_.position()};
    const bool parenthesized = in_.accept("(");
    do {
      expr.names.push_back(in_.identifier());
      lambda_variables_.push_back(expr.names.back());
    } while (in_.accept(","));
    if (parenthesized) in_.expect(")");
    in_.expect("=>");
    expr.args.push_back(expression());
    lambda_variables_.resize(lambda_variables_.size() - expr.names.size());
    return finish(std::move(expr));
  }

  TokenCursor& in_;
  EnclosingQuery& query_;
  std::vector<std::string> lambda_variables_;
  std::uint32_t position_nesting_ = 0;  // of the first argument of POSITION, while that is read
  std::uint32_t counted_nesting_ = 0;   // the same for COUNT(DISTINCT ...)
  std::uint32_t listed_nesting_ = 0;    // and for the list of IN
};

}  // namespace

ExprPtr read_expression(TokenCursor& in, EnclosingQuery* query) {
  EnclosingQuery none;
  return ExpressionParser(in, query != nullptr ? *query : none).expression();
}

TypeName read_type(TokenCursor& in, std::uint32_t nesting) {
  TypeName type{.position = in.position()};
  if (nesting >= max_nesting)
    in.fail("Types may be nested at most " + std::to_string(max_nesting) + " deep.", type.position);
  if (!in.at_identifier()) in.unexpected("a type");
  type.name = in.identifier();
  if (type.name == "ARRAY" || type.name == "MAP") {
    in.expect("<");
    type.arguments.push_back(read_type(in, nesting + 1));
    if (type.name == "MAP") {
      in.expect(",");
      type.arguments.push_back(read_type(in, nesting + 1));
    }
    in.expect(">");
  } else if (type.name == "STRUCT" && !in.accept("<>")) {
    in.expect("<");
    for (bool more = !in.peek().is(">"); more; more = in.accept(",")) {
      type.field_names.push_back(in.identifier());
      type.arguments.push_back(read_type(in, nesting + 1));
    }
    in.expect(">");
  } else if (type.name == "DECIMAL" || (type.name == "NUMERIC" && in.peek().is("("))) {
    type.name = "DECIMAL";
    in.expect("(");
    type.parameters = {in.integer(), in.accept(",") ? in.integer() : 0};
    in.expect(")");
  } else if (type.name == "VARCHAR" && in.peek(1).is("STRING") && in.accept("(", "STRING")) {  // as DESCRIBE prints it
    in.expect(")");
  } else if (type.name == "VARCHAR" && in.peek().is("(")) {
    type.parameters = {read_text_length(in)};
  } else if ((type.name == "TIME" || type.name.starts_with("TIMESTAMP")) && in.peek().is("(") && in.accept("(")) {
    type.parameters = {in.integer()};
    if (type.parameters[0] < 3)
      in.unsupported(
          "A time has milliseconds or microseconds, so a precision below 3 is not supported. To truncate a value, use "
          "DATE_TRUNC.",
          type.position);
    in.expect(")");
  }
  return type;
}

}  // namespace highwater::sql
