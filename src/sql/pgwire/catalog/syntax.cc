#include "sql/pgwire/catalog/syntax.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"

namespace highwater::sql::pg {
namespace {

constexpr std::size_t max_parser_nesting = 40;
constexpr std::size_t max_tree_depth = 200;
constexpr std::size_t max_from_items = 100;  // of the statement

template <class... Nodes>
std::vector<Node> nodes(Nodes... all) {
  std::vector<Node> list;
  (list.push_back(std::move(all)), ...);
  return list;
}

Node constant_node(Value value, Oid type) { return {.value = std::move(value), .type = type}; }

std::string name_of_item(const Node& node) {
  if (node.kind == Node::Kind::cast) return name_of_item(node.args[0]);
  if (node.query && node.name.empty()) return node.query->selects[0].names[0];
  return node.kind == Node::Kind::column || (node.name[0] >= 'a' && node.name[0] <= 'z') ? node.name : "?column?";
}

// The first error is kept, and moves to the end of the tokens, where nothing matches. Operators have upper-case names.
class CatalogParser {
 public:
  explicit CatalogParser(PgTokens in) : in_(std::move(in)) {}

  PgResult<std::shared_ptr<const Compound>> run() {
    auto query = compound();
    if (!in_.at_end()) refuse();
    if (error_) return std::unexpected(*error_);
    return query;
  }

 private:
  using Kind = Node::Kind;

  void fail(std::string_view code, std::string text) {
    if (!error_) error_ = {code, std::move(text), in_.peek().offset};
    in_.seek_end();
  }
  void refuse() {
    if (in_.at_end()) return fail(sqlstate::syntax_error, "Syntax error: the statement ends too early.");
    fail(sqlstate::not_supported,
         fmt::format("In a query of the catalog, '{}' is not supported here.", in_.peek().text.substr(0, 60)));
  }
  void check_limit(std::size_t count, std::size_t limit) {
    if (count > limit) fail(sqlstate::program_limit, "The query of the catalog is too complex.");
  }
  void expect(std::string_view text) {
    if (!in_.accept(text)) refuse();
  }

  template <class T>
  T nested(T (CatalogParser::*rule)()) {
    check_limit(++nesting_, max_parser_nesting);
    T result = (this->*rule)();
    --nesting_;
    return result;
  }

  template <class T>
  std::vector<T> list(T (CatalogParser::*rule)()) {
    std::vector<T> items;
    do {
      items.push_back((this->*rule)());
    } while (in_.accept(","));
    return items;
  }

  Node finish(Node node) {
    if (node.query) node.depth = deepest_;
    for (const Node& arg : node.args) node.depth = std::max(node.depth, arg.depth);
    for (const Ordering& item : node.order) node.depth = std::max(node.depth, item.key.depth);
    deepest_ = std::max(deepest_, ++node.depth);
    check_limit(deepest_, max_tree_depth);
    return node;
  }

  template <class... Nodes>
  Node call(std::string function, Nodes... args) {
    return finish({Kind::call, std::move(function), nodes(std::move(args)...)});
  }

  bool at_name() const {
    return in_.peek().is_name() &&
           !in_.peek().is_any({"and",    "as",     "cross", "distinct", "else",   "end",    "except",  "fetch",
                               "filter", "for",    "from",  "full",     "group",  "having", "inner",   "intersect",
                               "into",   "isnull", "join",  "lateral",  "left",   "limit",  "natural", "notnull",
                               "offset", "on",     "or",    "order",    "over",   "right",  "select",  "then",
                               "union",  "using",  "when",  "where",    "window", "with"});
  }

  std::string name() {
    if (!in_.peek().is_name()) refuse();
    return in_.take().value;
  }

  std::string alias_or(std::string fallback) { return in_.accept("as") || at_name() ? name() : std::move(fallback); }

  std::shared_ptr<const Compound> compound() {
    auto query = std::make_shared<Compound>();
    query->selects.push_back(select());
    while (in_.accept("union")) {
      const bool keeps_all = in_.accept("all");
      query->selects.emplace_back(select()).removes_duplicates = !keeps_all;
    }
    query->order = order_by();
    if (in_.accept("limit")) query->limit = expression();
    if (in_.accept("offset")) query->offset = expression();
    return query;
  }

  Select select() {
    Select result;
    expect("select");
    result.is_distinct = in_.accept("distinct");
    do {
      result.items.push_back(in_.accept("*") ? Node{Kind::star} : expression());
      result.names.push_back(alias_or(name_of_item(result.items.back())));
    } while (in_.accept(","));
    if (in_.accept("from")) result.from = from_clause();
    if (in_.accept("where")) result.where = expression();
    if (in_.accept_all({"group", "by"})) result.group_by = list(&CatalogParser::expression);
    if (in_.accept("having")) result.having = expression();
    return result;
  }

  std::vector<Ordering> order_by() {
    return in_.accept_all({"order", "by"}) ? list(&CatalogParser::ordering) : std::vector<Ordering>();
  }

  Ordering ordering() {
    Ordering item{expression(), !in_.accept("asc") && in_.accept("desc")};
    item.nulls_first = in_.accept_all({"nulls", "first"}) || (!in_.accept_all({"nulls", "last"}) && item.descends);
    return item;
  }

  std::vector<FromItem> from_clause() {
    std::vector<FromItem> items;
    do {
      items.push_back(from_item());
      while (in_.peek().is_any({"left", "inner", "join"})) {
        const bool is_left = in_.accept("left");
        in_.accept(is_left ? "outer" : "inner");
        expect("join");
        items.emplace_back(from_item()).is_optional = is_left;
        expect("on");
        items.back().condition = expression();
      }
    } while (in_.accept(",") || in_.accept_all({"cross", "join"}));
    return items;
  }

  FromItem from_item() {
    check_limit(++from_items_, max_from_items);
    FromItem item;
    if (in_.accept("(")) {
      item.query = subquery("").query;
    } else {
      if (!at_name()) refuse();
      item.table = item.alias = name();
      if (in_.accept(".")) {
        item.alias = name();
        item.table = item.table == "pg_catalog" ? item.alias : item.table + '.' + item.alias;
      }
      if (in_.accept("(")) item.function = function(item.table);
    }
    item.alias = alias_or(item.alias);
    if (!in_.accept("(")) return item;
    item.column_aliases = list(&CatalogParser::name);
    expect(")");
    return item;
  }

  Node expression() { return nested(&CatalogParser::disjunction); }

  Node chain(Node (CatalogParser::*rule)(), std::string_view word) {
    std::vector<Node> terms = nodes((this->*rule)());
    while (in_.accept(word)) terms.push_back((this->*rule)());
    return terms.size() == 1 ? std::move(terms[0]) : finish({Kind::call, upper_case(word), std::move(terms)});
  }
  Node disjunction() { return chain(&CatalogParser::conjunction, "or"); }
  Node conjunction() { return chain(&CatalogParser::negation, "and"); }

  Node negation() {
    if (in_.accept("not")) return call("NOT", nested(&CatalogParser::negation));
    Node operand = comparison();
    if (!in_.accept("is")) return operand;
    const bool is_negated = in_.accept("not");
    if (!in_.peek().is_any({"null", "true", "false"})) refuse();
    Node test = call("IS", std::move(operand), primary());
    return is_negated ? call("NOT", std::move(test)) : std::move(test);
  }

  Node comparison() {
    Node left = membership();
    if (!in_.peek().is_any({"=", "<>", "!=", "<", "<=", ">", ">="})) return left;
    std::string op = in_.accept("!=") ? "<>" : in_.take().value;
    const bool is_any = in_.accept_all({"any", "("});
    if (!is_any && !in_.accept_all({"all", "("})) return call(std::move(op), std::move(left), membership());
    return finish({is_any ? Kind::any : Kind::all, std::move(op),
                   nodes(std::move(left), in_.peek().is("select") ? subquery("array") : closed(expression()))});
  }

  Node membership() {
    Node test = operation();
    const bool is_negated = in_.peek(1).is_any({"in", "like", "ilike"}) && in_.accept("not");
    if (in_.accept_all({"in", "("})) {
      Node values = in_.peek().is("select") ? subquery("array") : closed(array_items());
      test = finish({Kind::any, "=", nodes(std::move(test), std::move(values))});
    } else if (in_.peek().is_any({"like", "ilike"})) {
      std::string op = upper_case(in_.take().value);
      Node pattern = operation();
      test = call(std::move(op), std::move(test), std::move(pattern),
                  in_.accept("escape") ? operation() : constant_node(Value::string("\\"), oids::text));
    }
    return is_negated ? call("NOT", std::move(test)) : std::move(test);
  }

  Node operation() {
    for (Node left = sum();;) {
      const bool is_qualified = in_.accept_all({"operator", "(", "pg_catalog", "."});
      if (!is_qualified && !in_.peek().is_any({"||", "~", "~*", "!~", "!~*"})) return left;
      const std::string op = in_.take().value;
      if (is_qualified) expect(")");
      const bool is_negated = op.starts_with('!');
      left = call(op.substr(is_negated ? 1 : 0), std::move(left), sum());
      if (is_negated) left = call("NOT", std::move(left));
    }
  }

  Node sum() {
    Node left = postfix();
    while (in_.peek().is_any({"+", "-"})) {
      std::string op = in_.take().value;
      left = call(std::move(op), std::move(left), postfix());
    }
    return left;
  }

  Node postfix() {
    if (in_.accept("-")) return call("-", constant_node(Value::int32(0), oids::int4), nested(&CatalogParser::postfix));
    for (Node base = primary();;) {
      if (in_.accept("::")) {
        base = cast(std::move(base));
      } else if (in_.accept("[")) {
        base = closed(call("[]", std::move(base), expression()), "]");
      } else if (in_.accept(".")) {
        base = call(".", std::move(base), constant_node(Value::string(name()), oids::text));
      } else if (!in_.accept_all({"collate", "pg_catalog", ".", "default"})) {
        return base;
      }
    }
  }

  Node closed(Node node, std::string_view bracket = ")") {
    expect(bracket);
    return node;
  }

  Node cast(Node operand) {
    const std::optional<Oid> type = take_type_name(in_);
    if (!type) refuse();
    return finish({.kind = Kind::cast, .args = nodes(std::move(operand)), .type = type.value_or(oids::text)});
  }

  // After the opening parenthesis.
  Node subquery(std::string use) {
    return closed(finish({.kind = Kind::subquery, .name = std::move(use), .query = nested(&CatalogParser::compound)}));
  }

  Node array_items() { return finish({Kind::array, "array", list(&CatalogParser::expression)}); }

  Node primary() {
    const PgToken& token = in_.peek();
    if (token.kind == PgToken::Kind::string) return constant_node(Value::string(in_.take().value), oids::unknown);
    if (token.kind == PgToken::Kind::parameter)
      return {.kind = Kind::parameter, .value = Value::int64(static_cast<std::int64_t>(in_.take().parameter_index()))};
    if (const auto number = whole_number<std::int64_t>(token.text)) {
      in_.take();
      return constant_node(Value::int64(*number), *number > INT32_MAX ? oids::int8 : oids::int4);
    }
    if (in_.accept("null")) return {};
    if (token.is_any({"true", "false"})) return constant_node(Value::boolean(in_.take().is("true")), oids::boolean);
    if (in_.accept("case")) return case_expression();
    if (in_.accept_all({"cast", "("})) return closed(cast(closed(expression(), "as")));
    if (in_.accept_all({"array", "["})) return closed(array_items(), "]");
    if (in_.accept_all({"array", "("}) || in_.accept_all({"exists", "("})) return subquery(token.value);
    if (in_.accept("(")) return in_.peek().is("select") ? subquery("") : closed(expression());
    if (token.is_any({"current_catalog", "current_schema", "current_user", "session_user"}) && !in_.peek(1).is("("))
      return call(name());
    return named();
  }

  Node named() {
    if (!in_.accept_all({"pg_catalog", "."})) in_.accept_all({"information_schema", "."});
    if (!at_name()) refuse();
    std::string first = name();
    if (in_.accept("(")) return function(std::move(first));
    if (!in_.accept(".")) return {Kind::column, std::move(first)};
    if (in_.accept("*")) return {.kind = Kind::star, .qualifier = std::move(first)};
    return {.kind = Kind::column, .name = name(), .qualifier = std::move(first)};
  }

  // After the opening parenthesis.
  Node function(std::string called) {
    if (called == "trim" && in_.accept("trailing")) {
      Node characters = closed(expression(), "from");
      return closed(call("rtrim", expression(), std::move(characters)));
    }
    Node node{Kind::call, std::move(called)};
    if (node.name == "count" && in_.accept("*")) {
      node.args = nodes(constant_node(Value::boolean(true), oids::boolean));
    } else if (node.name == "row_number" && in_.accept_all({")", "over", "("})) {
      node.kind = Kind::row_number;
      if (in_.accept_all({"partition", "by"})) node.args = list(&CatalogParser::expression);
    } else if (!in_.peek().is(")")) {
      node.args = list(&CatalogParser::expression);
    }
    node.order = order_by();
    return closed(finish(std::move(node)));
  }

  Node case_expression() {
    Node node{in_.peek().is("when") ? Kind::searched_case : Kind::simple_case, "case"};
    if (node.kind == Kind::simple_case) node.args.push_back(expression());
    while (in_.accept("when")) {
      node.args.push_back(closed(expression(), "then"));
      node.args.push_back(expression());
    }
    node.args.push_back(in_.accept("else") ? expression() : Node());
    return closed(finish(std::move(node)), "end");
  }

  PgTokens in_;
  std::optional<PgError> error_;
  std::size_t nesting_ = 0;
  std::size_t deepest_ = 0;
  std::size_t from_items_ = 0;
};

}  // namespace

PgResult<std::shared_ptr<const Compound>> parse_catalog_query(PgTokens in) {
  return CatalogParser(std::move(in)).run();
}

}  // namespace highwater::sql::pg
