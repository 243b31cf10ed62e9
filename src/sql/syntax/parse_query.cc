#include <algorithm>
#include <array>
#include <map>
#include <tuple>
#include <utility>

#include "sql/syntax/grammar.h"
#include "sql/syntax/json_rows.h"
#include "sql/syntax/rows.h"
#include "sql/syntax/set_operations.h"

namespace highwater::sql {
namespace {

// Sums of a few durations and a timestamp stay within 64 bits.
constexpr std::int64_t max_duration_ms = std::int64_t{1} << 56;

// Each use copies the window's expressions.
constexpr std::size_t max_window_uses = 100;
constexpr std::size_t max_tested_nesting = 4;
// A subquery that WITH names counts at each use.
constexpr std::size_t max_subqueries = 128;
constexpr std::size_t max_subquery_nesting = 32;
constexpr std::size_t max_unnested_arrays = 100;

bool at_offset(const TokenCursor& in) {
  const Token& next = in.peek(1);
  // After an alias, a parenthesis begins the names of its columns.
  const bool has_count = next.is("(") && in.peek(2).kind != TokenKind::quoted_identifier &&
                         (in.peek(2).kind != TokenKind::word || is_reserved(upper_case(in.peek(2).text)));
  return in.peek().is("OFFSET") && (has_count || (next.kind >= TokenKind::string && next.kind <= TokenKind::floating) ||
                                    next.kind == TokenKind::parameter || next.is("CAST") || next.is("NULL") ||
                                    (next.kind == TokenKind::word && in.peek(2).is("(") &&
                                     !is_reserved(upper_case(next.text)) && !next.is("USING")));
}

// The first words of these clauses are not reserved, so they are aliases unless the next token says otherwise.
bool at_unreserved_clause(const TokenCursor& in) {
  const Token& first = in.peek();
  const Token& next = in.peek(1);
  if (first.is("UNION") || first.is("INTERSECT") || first.is("EXCEPT"))
    return next.is("ALL") || next.is("SELECT") || next.is("DISTINCT") || next.is("(") || next.is("VALUES");
  return (first.is("ORDER") && next.is("BY")) || (first.is("USING") && next.is("(")) ||
         (first.is("FOR") && next.is("SYSTEM_TIME")) || at_offset(in) ||
         (first.is("FETCH") && (next.is("FIRST") || next.is("NEXT"))) || first.is("EMIT") || first.is("PARTITION");
}

// RECURSIVE may also be the name that is defined.
bool at_recursive_with(const TokenCursor& in, std::size_t ahead = 0) {
  return in.peek(ahead).is("WITH") && in.peek(ahead + 1).is("RECURSIVE") && !in.peek(ahead + 2).is("AS") &&
         !in.peek(ahead + 2).is("(");
}

std::string read_alias(TokenCursor& in) {
  if (in.accept("AS")) return in.identifier();
  return in.at_identifier() && !at_unreserved_clause(in) ? in.identifier() : "";
}

std::vector<std::string> read_column_names(TokenCursor& in) {
  std::vector<std::string> names;
  in.expect("(");
  do {
    names.push_back(in.identifier());
  } while (in.accept(","));
  in.expect(")");
  return names;
}

SelectItem read_select_item(TokenCursor& in, EnclosingQuery& query) {
  SelectItem item{.kind = SelectItem::Kind::all_columns, .position = in.position()};
  skip_qualifiers(in);
  if (in.peek(1).is(".") && in.peek(2).is("*")) {
    item.qualifier = in.identifier();
    in.take();
  }
  if (in.accept("*")) return item;
  item.expr = read_expression(in, &query);
  item.kind = in.accept("->", "*") ? SelectItem::Kind::all_fields : SelectItem::Kind::expression;
  if (item.kind == SelectItem::Kind::expression) item.alias = read_alias(in);
  return item;
}

std::optional<JoinKind> read_join_kind(TokenCursor& in) {
  if (in.accept("JOIN") || in.accept("INNER", "JOIN")) return JoinKind::inner;
  for (const JoinKind kind : {JoinKind::left, JoinKind::right, JoinKind::outer}) {
    if (!in.accept(to_sql(kind))) continue;
    in.accept("OUTER");
    in.expect("JOIN");
    return kind;
  }
  return std::nullopt;
}

JoinWindow read_join_window(TokenCursor& in) {
  JoinWindow window;
  const bool asymmetric = in.accept("(");
  window.before = window.after = read_duration(in);
  if (asymmetric) {
    in.expect(",");
    window.after = read_duration(in);
    in.expect(")");
  }
  if (in.accept("GRACE", "PERIOD")) window.grace = read_duration(in);
  return window;
}

WindowClause read_window(TokenCursor& in) {
  WindowClause window{.position = in.position()};
  if (in.peek(2).is("(")) in.identifier();  // a window may have a name, which nothing can refer to
  if (in.accept("HOPPING")) {
    window.kind = WindowKind::hopping;
  } else if (in.accept("SESSION")) {
    window.kind = WindowKind::session;
  } else if (!in.accept("TUMBLING")) {
    in.unexpected();
  }
  in.expect("(");
  if (window.kind != WindowKind::session) in.expect("SIZE");
  window.size = window.advance = read_duration(in);
  if (window.kind == WindowKind::hopping) {
    for (const std::string_view word : {",", "ADVANCE", "BY"}) in.expect(word);
    window.advance = read_duration(in);
  }
  while (in.accept(",")) {
    if (!window.retention && in.accept("RETENTION")) {
      window.retention = read_duration(in);
    } else if (!window.grace && in.accept("GRACE", "PERIOD")) {
      window.grace = read_duration(in);
    } else {
      in.unexpected("RETENTION or GRACE PERIOD, each at most once");
    }
  }
  in.expect(")");
  return window;
}

// Tells `(a, b)` from `(a + b) * c`.
bool at_parenthesized_list(const TokenCursor& in, std::size_t start = 0) {
  if (!in.peek(start).is("(") || (start == 0 && at_query(in))) return false;
  int depth = 1;
  for (std::size_t ahead = start + 1; depth > 0 && in.peek(ahead).kind != TokenKind::end; ++ahead) {
    const Token& token = in.peek(ahead);
    if (token.is("(") || token.is("[")) ++depth;
    if (token.is(")") || token.is("]")) --depth;
    if (token.is(",") && depth == 1) return true;
  }
  return false;
}

// Tells `(a, b)` and `()` from `(a, b) < (1, 2)`.
bool at_grouping_list(const TokenCursor& in) {
  if (in.peek().is("(") && in.peek(1).is(")")) return true;
  if (!at_parenthesized_list(in)) return false;
  std::size_t end = 1;
  for (int depth = 1; depth > 0 && in.peek(end).kind != TokenKind::end; ++end)
    depth += int{in.peek(end).is("(")} - int{in.peek(end).is(")")};
  constexpr std::string_view tests[] = {
      "=", "<>", "!=", "<", "<=", ">", ">=", "IN", "NOT", "IS", "BETWEEN", "OVERLAPS", "::"};
  return std::ranges::none_of(tests, [&](std::string_view test) { return in.peek(end).is(test); });
}

// Without a list among their arguments, ROLLUP and CUBE are read as any call, since a defined function may have their
// names.
bool at_rollup_of_lists(const TokenCursor& in) {
  if (!(in.peek().is("ROLLUP") || in.peek().is("CUBE")) || !in.peek(1).is("(")) return false;
  int depth = 1;
  for (std::size_t ahead = 2; depth > 0 && in.peek(ahead).kind != TokenKind::end; ++ahead) {
    const bool begins_item = depth == 1 && (ahead == 2 || in.peek(ahead - 1).is(","));
    if (begins_item && at_parenthesized_list(in, ahead)) return true;
    if (in.peek(ahead).is("(")) ++depth;
    if (in.peek(ahead).is(")")) --depth;
  }
  return false;
}

// Outside a grouping set, the parentheses of a list mean nothing.
void add_groups(const ExprPtr& item, std::vector<ExprPtr>& groups) {
  const bool is_list = item->kind == ExprKind::call && item->text == grouping_list_call && !item->args.empty();
  if (!is_list) return groups.push_back(item);
  for (const ExprPtr& each : item->args) add_groups(each, groups);
}

Emit read_emit(TokenCursor& in) {
  if (!in.accept("EMIT")) return Emit::none;
  if (in.accept("CHANGES")) return Emit::changes;
  if (!in.accept("FINAL")) in.unexpected();
  return Emit::final;
}

void read_limit_and_offset(TokenCursor& in, EnclosingQuery& enclosing, Query& query) {
  const auto at_rows = [&] { return in.peek().is("ROWS") || in.peek().is("ROW"); };
  const auto read_limit = [&] {
    if (!in.accept("LIMIT")) return false;
    if (!in.accept("ALL")) query.limit = read_row_count(in, enclosing);
    return true;
  };
  const auto read_fetch = [&] {
    if (!in.accept("FETCH")) return false;
    if (!in.accept("FIRST")) in.expect("NEXT");
    query.limit = at_rows() ? 1 : read_row_count(in, enclosing);
    if (!in.accept("ROWS") && !in.accept("ROW")) in.unexpected();
    in.expect("ONLY");
    return true;
  };
  const bool has_limit = read_limit() || read_fetch();
  if (in.accept("OFFSET")) {
    query.offset = read_row_count(in, enclosing);
    if (at_rows()) in.take();
  }
  if (!has_limit && !read_limit()) read_fetch();
}

bool has_result_clauses(const Query& query) {
  return !query.order_by.empty() || query.emit != Emit::none || query.limit || query.offset;
}

// Replaces plain views, and the names that WITH and WINDOW define, by their definitions.
class QueryParser {
 public:
  QueryParser(TokenCursor& in, const ViewLookup& views) : in_(in), views_(views) {
    enclosing_.read_subquery = [this] { return tested_subquery(); };
  }

  const std::vector<NameUse>& inputs() const { return inputs_; }
  bool expands_views() const { return expands_views_; }

  Query statement(QueryPlace place) {
    const bool is_view = place == QueryPlace::view;
    const Position at = in_.position();
    Query result = query(true);
    // The tree has more subqueries than the text if a row precedes IN.
    if (!in_.error()) count_subqueries(std::max(expanded_subqueries(result), subqueries_) - subqueries_, at);
    if (!in_.error()) check_nesting(subquery_nesting(result), at);
    if (in_.error() || (place == QueryPlace::select && result.emit == Emit::none)) return result;
    if (recursion_ && !is_view) in_.unsupported("Only a pull query or a view can have WITH RECURSIVE.", *recursion_);
    if (constant_rows_ && !is_view)
      in_.unsupported("Only a pull query or a materialized view can have " + std::string(constant_rows_->first) + ".",
                      constant_rows_->second);
    if (is_view && named_sources(result).empty())
      in_.unsupported("A view that reads no stream, table or other view is not supported.", at);
    return result;
  }

 private:
  struct Named {
    Relation relation;
    std::size_t subqueries = 0;  // with itself
    bool is_used = false;
  };
  using Windows = std::map<std::string, OverCall>;

  ExprPtr expression() { return read_expression(in_, &enclosing_); }

  Query query(bool is_outermost) {
    const Position at = in_.position();
    const std::size_t outer_names = names_.size();
    std::vector<Relation> with = read_with();
    const bool is_parenthesized = in_.peek().is("(");
    Windows windows;
    Query result = intersection(windows);
    const auto is_complete = [&] { return has_result_clauses(result) || !result.with.empty(); };
    if (is_parenthesized && (is_complete() || !result.union_all.empty()) && in_.peek().is("UNION"))
      result = select_all_from(std::move(result), at);
    for (result = differences(std::move(result)); in_.accept("UNION"); result = differences(std::move(result))) {
      const bool removes_duplicates = !in_.accept("ALL");
      if (removes_duplicates) in_.accept("DISTINCT");
      count_subqueries(removes_duplicates ? 2 : 1, at);
      Windows own;
      result.union_all.push_back(std::make_shared<Query>(intersection(own)));
      if (!removes_duplicates) continue;
      result = select_all_from(std::move(result), at);
      result.is_distinct = result.is_union = true;
    }
    Query clauses;
    read_result_clauses(clauses);
    const bool has_clauses = has_result_clauses(clauses);
    if ((!result.union_all.empty() && (is_outermost || has_clauses)) || (is_complete() && !with.empty()) ||
        (has_clauses && has_result_clauses(result)))
      result = select_all_from(std::move(result), at);
    if (has_clauses) {
      for (SortItem& item : clauses.order_by) item.expr = with_windows(item.expr, windows);
      std::tie(result.order_by, result.emit, result.limit, result.offset) =
          std::tie(clauses.order_by, clauses.emit, clauses.limit, clauses.offset);
    }
    if (!with.empty()) result.with = std::move(with);
    names_.resize(outer_names);
    return result;
  }

  // INTERSECT binds more tightly than UNION and EXCEPT.
  Query intersection(Windows& windows) {
    Query result = operand(windows);
    while (!in_.error() && in_.peek().is("INTERSECT")) {
      const SetOperation operation = read_set_operator(SetOperation::Kind::intersect);
      Windows own;
      result = make_set_operation(std::move(result), operand(own), operation);
    }
    return result;
  }

  Query differences(Query result) {
    while (!in_.error() && in_.peek().is("EXCEPT")) {
      const SetOperation operation = read_set_operator(SetOperation::Kind::except);
      Windows own;
      result = make_set_operation(std::move(result), intersection(own), operation);
    }
    return result;
  }

  SetOperation read_set_operator(SetOperation::Kind kind) {
    const Position at = in_.take().position;
    const bool keeps_duplicates = in_.accept("ALL");
    if (!keeps_duplicates) in_.accept("DISTINCT");
    count_subqueries(set_operation_subqueries, at);
    return {kind, keeps_duplicates, at};
  }

  // Of a set operation.
  Query operand(Windows& windows) {
    if (in_.peek().is("VALUES")) return values();
    if (!in_.peek().is("(")) return select(windows);
    in_.take();
    return *subquery();
  }

  // A union of one SELECT for each row.
  Query values() {
    const Position at = in_.take().position;
    constant_rows_ = {"VALUES", at};
    const auto row = [&] {
      Query query{.from = {.position = in_.position()}};
      in_.expect("(");
      do {
        const Position position = in_.position();
        query.select.push_back(
            {.expr = expression(), .alias = "COLUMN" + std::to_string(query.select.size() + 1), .position = position});
      } while (in_.accept(","));
      in_.expect(")");
      return query;
    };
    Query first = row();
    while (in_.accept(",")) {
      count_subqueries(1, at);
      first.union_all.push_back(std::make_shared<Query>(row()));
    }
    return select_all_from(std::move(first), at);
  }

  Query select(Windows& windows) {
    Query query{.from = {.position = in_.position()}};
    in_.expect("SELECT");
    // EXISTS needs no column.
    if (in_.tokens().behind(3).is("EXISTS") && in_.peek().is("FROM") && in_.postgres() != nullptr) {
      in_.postgres()->spell(in_.tokens(), in_.tokens().position() - 1, "SELECT 1");
      query.select.push_back({.expr = make_literal(ExprKind::integer_literal, "1"), .position = query.from.position});
    }
    skip_all(in_);
    query.is_distinct = in_.peek().is("DISTINCT") && in_.accept("DISTINCT");
    if (query.is_distinct && in_.peek().is("ON")) {
      in_.take();
      in_.expect("(");
      query.distinct_on = read_expressions();
      in_.expect(")");
    }
    for (bool more = query.select.empty(); more; more = in_.accept(","))
      query.select.push_back(read_select_item(in_, enclosing_));
    if (ends_without_from()) {
      constant_rows_ = {"a SELECT without FROM", query.from.position};
    } else {
      read_from(query);
    }
    read_clauses(query, windows);
    for (SelectItem& item : query.select) item.expr = with_windows(item.expr, windows);
    for (ExprPtr& key : query.distinct_on) key = with_windows(key, windows);
    if (const auto rest = find_all(own_expressions(query), names_window); !rest.empty())
      in_.fail("OVER can be used only in SELECT and ORDER BY.", rest[0]->position);
    return query;
  }

  bool at_parenthesized_join() const {
    std::size_t first = 0;
    while (first < max_nesting && in_.peek(first).is("(")) ++first;
    const Token& token = in_.peek(first);
    return first > 0 && !token.is("(") && !token.is("SELECT") && !token.is("WITH") && !token.is("VALUES") &&
           !(token.is("TABLE") && in_.peek(first + 2).is(")"));
  }

  bool has_join_ahead() const {
    for (std::size_t ahead = 1; in_.peek(ahead).kind != TokenKind::end && !in_.peek(ahead).is(")"); ++ahead)
      if (in_.peek(ahead).is("JOIN")) return true;
    return false;
  }

  // Parentheses around the first joins change nothing.
  void read_from(Query& query) {
    in_.expect("FROM");
    std::size_t open = 0;
    for (; at_parenthesized_join(); ++open) in_.take();
    query.from = relation();
    if (query.from.as_of || query.from.is_lateral)
      in_.unsupported("FOR SYSTEM_TIME and LATERAL can appear only on the right side of a join.", query.from.position);
    if (query.from.unnest) constant_rows_ = {"UNNEST or another function at the start of FROM", query.from.position};
    for (;; --open) {
      while (read_join(query)) {
      }
      if (open == 0) return;
      in_.expect(")");
      const auto is_next = [&](std::string_view word) { return in_.peek().is(word); };
      const bool continues = std::ranges::any_of(std::array{"CROSS", "NATURAL", "EXCEPT", "INTERSECT", "FOR"}, is_next);
      if (const Position at = in_.position(); !continues && !read_alias(in_).empty())
        in_.unsupported("An alias of a join in parentheses is not supported. Write a subquery.", at);
    }
  }

  bool ends_without_from() const {
    const Token& next = in_.peek();
    return next.kind == TokenKind::end || next.is(";") || next.is(")") || next.is("WHERE") || next.is("LIMIT") ||
           next.is("GROUP") || next.is("HAVING") || at_unreserved_clause(in_);
  }

  static bool names_window(const Expr& expr) { return expr.kind == ExprKind::call && !expr.qualifier.empty(); }

  ExprPtr with_windows(const ExprPtr& expr, const Windows& windows) {
    return rewrite(expr, [&](const ExprPtr& call) -> ExprPtr {
      if (!names_window(*call)) return nullptr;
      const auto found = windows.find(call->qualifier);
      if (found == windows.end()) {
        in_.fail("No WINDOW clause defines " + quote_identifier(call->qualifier) + ".", call->position);
      } else if (++window_uses_ > max_window_uses) {
        in_.unsupported("Named windows may be used at most " + std::to_string(max_window_uses) + " times.",
                        call->position);
      }
      return in_.error() ? call : make_over({call, found->second.window, found->second.frame});
    });
  }

  std::string limit_advice() const {
    return expands_views_ ? " Those of the views that it reads count too. Make one of them a MATERIALIZED VIEW." : "";
  }

  void count_subqueries(std::size_t count, Position at) {
    subqueries_ += count;
    if (subqueries_ > max_subqueries)
      in_.unsupported("A query may have at most " + std::to_string(max_subqueries) + " subqueries." + limit_advice(),
                      at);
  }

  void check_nesting(std::size_t nesting, Position at) {
    if (nesting > max_subquery_nesting)
      in_.unsupported(
          "Subqueries may be nested at most " + std::to_string(max_subquery_nesting) + " deep." + limit_advice(), at);
  }

  // After the opening parenthesis.
  std::shared_ptr<const Query> subquery() {
    count_subqueries(1, in_.position());
    check_nesting(nesting_ + 1, in_.position());
    if (in_.error()) return std::make_shared<Query>();
    ++nesting_;
    const Clause outer = std::exchange(enclosing_.clause, Clause::other);
    auto result = std::make_shared<Query>(query(false));
    enclosing_.clause = outer;
    --nesting_;
    in_.expect(")");
    return result;
  }

  // It counts towards the limits of the statement, but sees none of its names.
  std::shared_ptr<const Query> view_query(const std::string& text, Position at) {
    expands_views_ = true;
    count_subqueries(1, at);
    check_nesting(nesting_ + 1, at);
    if (in_.error()) return std::make_shared<Query>();
    TokenCursor in(text);
    in.place_at(at);
    QueryParser view(in, views_);
    view.expands_views_ = true;
    view.subqueries_ = subqueries_;
    view.nesting_ = nesting_ + 1;
    view.tested_nesting_ = tested_nesting_;
    auto result = std::make_shared<Query>(view.query(false));
    in.expect_end();
    if (const auto& error = in.error()) in_.fail(*error);
    subqueries_ = view.subqueries_;
    if (view.constant_rows_) constant_rows_ = view.constant_rows_;
    if (view.recursion_) recursion_ = view.recursion_;
    return result;
  }

  // Each level adds the depth of its expressions to a walk of the tree.
  std::shared_ptr<const Query> tested_subquery() {
    if (++tested_nesting_ > max_tested_nesting)
      in_.unsupported(
          "Subqueries in expressions may be nested at most " + std::to_string(max_tested_nesting) + " deep.",
          in_.position());
    auto result = subquery();
    --tested_nesting_;
    return result;
  }

  std::vector<Relation> read_with() {
    std::vector<Relation> with;
    if (!in_.peek().is("WITH")) return with;
    const bool may_recurse = at_recursive_with(in_);
    in_.take();
    if (may_recurse) in_.take();
    do {
      Relation named{.position = in_.position()};
      named.name = in_.identifier();
      if (std::ranges::count(with, named.name, &Relation::name) > 0)
        in_.fail("WITH defines " + quote_identifier(named.name) + " twice.", named.position);
      if (in_.peek().is("(")) named.column_names = read_column_names(in_);
      in_.expect("AS");
      if (!in_.accept("NOT", "MATERIALIZED")) in_.accept("MATERIALIZED");  // neither changes the rows
      in_.expect("(");
      if (may_recurse) names_.push_back({{.name = named.name, .is_recursive = true}});
      named.query = subquery();
      if (may_recurse) {
        named.is_recursive = names_.back().is_used;
        names_.pop_back();
      }
      if (named.is_recursive) recursion_ = named.position;
      names_.push_back({named, in_.error() ? 0 : 1 + expanded_subqueries(*named.query)});
      with.push_back(std::move(named));
    } while (in_.accept(","));
    return with;
  }

  // The count so far limits the cost of this walk.
  static std::size_t expanded_subqueries(const Query& query) {
    std::size_t count = 0;
    for (const Query* input : inputs_of(query)) count += 1 + expanded_subqueries(*input);
    return count;
  }

  static std::size_t subquery_nesting(const Query& query) {
    std::size_t deepest = 0;
    for (const Query* input : inputs_of(query)) deepest = std::max(deepest, 1 + subquery_nesting(*input));
    return deepest;
  }

  bool accept_function(std::string_view name) {
    return in_.peek().is(name) && in_.peek(1).is("(") && in_.accept(name, "(");
  }

  void skip_argument_name(std::string_view name) {
    if (!in_.peek(1).is("=>")) return;
    in_.expect(name);
    in_.expect("=>");
  }

  Relation source_or_subquery() {
    Relation relation{.position = in_.position()};
    if (at_parenthesized_join() && has_join_ahead())
      in_.unsupported("Parentheses around a join are supported only at the start of FROM. Write a subquery.",
                      relation.position);
    if (in_.peek().is("(")) {
      in_.take();
      relation.query = subquery();
      return relation;
    }
    const std::size_t begin = in_.offset();
    const QualifiedName name = read_qualified_name(in_);
    if (!name.is_bare && in_.peek().is("("))
      in_.unsupported("A function with a schema other than public is not supported.", relation.position);
    relation.name = name.full();
    relation.alias = name.name;
    const auto named = std::find_if(names_.rbegin(), names_.rend(),
                                    [&](const Named& it) { return name.is_bare && it.relation.name == name.name; });
    if (named != names_.rend()) {
      if (named->is_used && !named->relation.query)
        in_.unsupported("A recursive query can read itself only once.", relation.position);
      if (std::exchange(named->is_used, true)) count_subqueries(named->subqueries, relation.position);
      relation.query = named->relation.query;
      relation.is_recursive = named->relation.is_recursive;
      relation.column_names = named->relation.column_names;
      return relation;
    }
    inputs_.push_back({.name = relation.name, .span = {begin, in_.end_offset()}, .is_within_with = !names_.empty()});
    if (const std::string* text = views_ && !in_.error() ? views_(relation.name) : nullptr) {
      relation.query = view_query(*text, relation.position);
      relation.name.clear();
    }
    return relation;
  }

  // TUMBLE(t, time, size [, offset]) or HOP(t, time, slide, size [, offset]), also with TABLE t and DESCRIPTOR(time).
  // The arguments may have Flink's names, in this order.
  Relation table_window() {
    const bool hops = accept_function("HOP");
    if (!hops && !accept_function("TUMBLE")) {
      in_.fail(
          "The table functions are TUMBLE, HOP and UNNEST. For sessions, write GROUP BY SESSION(time, gap). For "
          "running totals, use an aggregate with OVER.",
          in_.position());
    }
    skip_argument_name("DATA");
    if (in_.peek().is("TABLE") && !in_.peek(1).is(",")) in_.take();
    Relation relation = source_or_subquery();
    in_.expect(",");
    skip_argument_name("TIMECOL");
    const bool has_descriptor = accept_function("DESCRIPTOR");
    TableWindow window{rewrite(expression(), [&](const ExprPtr& expr) {
      const bool is_own = expr->kind == ExprKind::column && expr->qualifier == relation.alias;
      return is_own ? make_column("", expr->text, expr->position) : nullptr;
    })};
    if (has_descriptor) in_.expect(")");
    in_.expect(",");
    skip_argument_name(hops ? "SLIDE" : "SIZE");
    window.size = window.slide = read_fixed_interval(in_);
    if (hops) {
      in_.expect(",");
      skip_argument_name("SIZE");
      window.size = read_fixed_interval(in_);
    }
    if (in_.accept(",")) {
      skip_argument_name("OFFSET");
      window.offset = read_fixed_interval(in_);
    }
    in_.expect(")");
    relation.window = std::move(window);
    return relation;
  }

  // The alias is the default one.
  Relation function_relation() {
    const Position at = in_.position();
    const std::string name = upper_case(in_.peek().text);
    if (accept_function("PG_GET_KEYWORDS")) {
      in_.expect(")");
      return {.name = name, .position = at};
    }
    ExprPtr call = expression();
    if (const auto [arrays, columns] = json_rows_of(*call); !arrays.empty()) {
      call = make_expr({.kind = ExprKind::make_struct, .args = arrays, .names = columns, .position = at});
      return {.alias = name, .position = at, .unnest = arrays.size() > 1 ? call : arrays[0], .column_names = columns};
    }
    if (name == "GENERATE_SERIES" && call->kind == ExprKind::call) {
      call = make_call("SERIES_ARRAY", call->args, at);
    } else if (name == "GENERATE_SUBSCRIPTS" && call->kind == ExprKind::call) {
      call = make_call("SUBSCRIPT_ARRAY", call->args, at);
    } else if (name == "REGEXP_MATCHES") {
      in_.unsupported("REGEXP_MATCHES cannot appear in FROM. Write UNNEST(REGEXP_MATCHES(...)).", at);
    } else {
      call = make_operator(ExprKind::make_array, {call});
    }
    return {.alias = name, .position = at, .unnest = call, .column_names = {""}};
  }

  bool at_table_window() const {
    constexpr std::string_view names[] = {"TABLE", "TUMBLE", "HOP", "SESSION", "CUMULATE", "EXPLODE"};
    return std::ranges::any_of(names, [&](std::string_view name) { return in_.peek().is(name); });
  }

  Relation unaliased_relation() {
    // A function may read the sources before it anyway.
    if (in_.peek(2).is(".")) accept_spelled(in_, "LATERAL", "");
    if (in_.peek().is("LATERAL") && in_.peek(1).kind == TokenKind::word && in_.peek(2).is("(") &&
        !is_reserved(upper_case(in_.peek(1).text)) && !in_.peek(1).is("TABLE"))
      in_.take();
    skip_only(in_);
    skip_qualifiers(in_);
    const Position at = in_.position();
    if (!in_.at_identifier() || !in_.peek(1).is("(") || in_.peek().is("LATERAL")) {
      const bool is_lateral = in_.peek(1).is("(") && in_.peek().is("LATERAL") && in_.accept("LATERAL");
      Relation relation = source_or_subquery();
      relation.is_lateral = is_lateral;
      return relation;
    }
    if (accept_function("UNNEST")) {
      const std::vector<ExprPtr> arrays = read_expressions();
      in_.expect(")");
      if (arrays.size() > max_unnested_arrays)
        in_.unsupported("UNNEST takes at most " + std::to_string(max_unnested_arrays) + " arrays.", at);
      Relation relation{.position = at, .unnest = arrays[0]};
      for (std::size_t i = 1; i <= arrays.size(); ++i) relation.column_names.push_back("UNNEST_" + std::to_string(i));
      if (arrays.size() > 1)
        relation.unnest =
            make_expr({.kind = ExprKind::make_struct, .args = arrays, .names = relation.column_names, .position = at});
      return relation;
    }
    if (!at_table_window()) return function_relation();
    const bool is_wrapped = accept_function("TABLE");
    Relation relation = table_window();
    if (is_wrapped) in_.expect(")");
    return relation;
  }

  void read_as_of(Relation& relation) {
    if (relation.as_of || !in_.peek(1).is("SYSTEM_TIME") || !in_.accept("FOR")) return;
    for (const std::string_view word : {"SYSTEM_TIME", "AS", "OF"}) in_.expect(word);
    relation.as_of = expression();
  }

  bool at_names() const {
    return in_.peek(1).kind <= TokenKind::quoted_identifier && (in_.peek(2).is(",") || in_.peek(2).is(")")) &&
           !in_.peek(3).is("(");
  }

  void name_elements(Relation& relation) {
    std::vector<std::string>& columns = relation.column_names;
    if (columns.size() == 1 && columns[0] != "VALUE")
      columns[0] = relation.alias.empty() || has_cross_as_alias_ ? "UNNEST" : relation.alias;
    if (!in_.peek().is("(")) return;
    const Position at = in_.position();
    std::vector<std::string> names = read_column_names(in_);
    if (names.size() == columns.size() + 1 && !relation.ordinality.empty()) {
      relation.ordinality = names.back();
      names.pop_back();
    }
    if (names.size() > columns.size())
      return in_.unsupported("A function in FROM has one column, and UNNEST one for each array. Name no more.", at);
    std::ranges::copy(names, columns.begin());
  }

  Relation relation() {
    const std::size_t input = inputs_.size();
    Relation relation = unaliased_relation();
    const bool has_name = !relation.unnest && !relation.alias.empty();
    const std::size_t end = in_.end_offset();
    default_alias_ = has_name ? relation.alias : relation.name;
    if (relation.unnest && in_.peek(1).is("ORDINALITY") && in_.accept("WITH", "ORDINALITY"))
      relation.ordinality = "ORDINALITY";
    read_as_of(relation);
    has_cross_as_alias_ = in_.peek().is("CROSS") && in_.peek(1).is("JOIN");
    const std::string alias = read_alias(in_);
    if (!alias.empty()) relation.alias = alias;
    if (has_name && input < inputs_.size() && (alias.empty() || has_cross_as_alias_ || relation.window))
      inputs_[input].alias_offset = end;
    if (relation.alias.empty()) relation.alias = relation.name;
    if (relation.query && !relation.alias.empty() && in_.peek().is("(")) {
      relation.column_names = read_column_names(in_);
    } else if (relation.unnest) {
      name_elements(relation);
    } else if (in_.peek().is("(") && relation.alias != relation.name && relation.alias != "TABLESAMPLE" && at_names()) {
      in_.unsupported("A list of column names after the alias of a table is not supported. Rename them in a subquery.",
                      in_.position());
    }
    read_as_of(relation);
    return relation;
  }

  bool read_join(Query& query) {
    if (in_.peek().is(",") || (in_.peek().is("CROSS") && in_.peek(1).is("JOIN"))) {
      if (in_.take().is("CROSS")) in_.take();
      query.joins.push_back({.right = relation()});
      return true;
    }
    const bool follows_cross = std::exchange(has_cross_as_alias_, false);
    const auto kind = read_join_kind(in_);
    if (!kind) return false;
    const std::string left_alias = default_alias_;
    Join join{.kind = *kind, .right = relation()};
    // In `a CROSS JOIN b ON ...`, CROSS is the alias of a, as it is in ksqlDB.
    if (follows_cross && !in_.peek().is("ON") && !in_.peek().is("WITHIN")) {
      (query.joins.empty() ? query.from : query.joins.back().right).alias = left_alias;
    } else if (in_.peek().is("USING")) {
      in_.take();
      join.using_columns = read_column_names(in_);
      has_cross_as_alias_ = false;
    } else {
      if (in_.accept("WITHIN")) join.within = read_join_window(in_);
      in_.expect("ON");
      join.condition = as_condition(expression());
      has_cross_as_alias_ = false;
    }
    query.joins.push_back(std::move(join));
    return true;
  }

  std::vector<ExprPtr> read_expressions() {
    std::vector<ExprPtr> expressions;
    do {
      expressions.push_back(expression());
    } while (in_.accept(","));
    return expressions;
  }

  std::vector<ExprPtr> read_key_expressions() {
    const bool parenthesized = at_parenthesized_list(in_) && in_.accept("(");
    std::vector<ExprPtr> expressions = read_expressions();
    if (parenthesized) in_.expect(")");
    return expressions;
  }

  std::vector<ExprPtr> read_groups() {
    std::vector<ExprPtr> groups;
    do {
      add_groups(grouping_item(0), groups);
    } while (in_.accept(","));
    return groups;
  }

  ExprPtr grouping_item(std::size_t depth) {
    constexpr std::size_t max_depth = 4;
    const Position at = in_.position();
    std::string name = grouping_list_call;
    if (depth == max_depth) return expression();
    if (in_.peek(1).is("SETS") && in_.accept("GROUPING", "SETS")) {
      name = grouping_sets_call;
    } else if (at_rollup_of_lists(in_)) {
      name = upper_case(in_.take().text);
    } else if (!at_grouping_list(in_)) {
      return expression();
    }
    in_.expect("(");
    std::vector<ExprPtr> items;
    for (bool more = !in_.peek().is(")"); more; more = in_.accept(",")) items.push_back(grouping_item(depth + 1));
    in_.expect(")");
    return make_call(std::move(name), std::move(items), at);
  }

  void read_clauses(Query& query, Windows& windows) {
    if (!in_.peek(2).is("AS") && in_.accept("WINDOW")) query.window = read_window(in_);
    enclosing_.clause = Clause::where;
    if (in_.accept("WHERE")) query.where = as_condition(expression());
    enclosing_.clause = Clause::other;
    if (in_.accept("GROUP", "BY")) query.group_by = read_groups();
    if (in_.accept("PARTITION", "BY")) query.partition_by = read_key_expressions();
    if (in_.accept("HAVING")) query.having = as_condition(expression());
    for (bool more = in_.peek(2).is("AS") && in_.accept("WINDOW"); more; more = in_.accept(",")) {
      const Position at = in_.position();
      const std::string name = in_.identifier();
      in_.expect("AS");
      if (!windows.emplace(name, read_window_definition(in_, &enclosing_)).second)
        in_.fail("WINDOW defines " + quote_identifier(name) + " twice.", at);
    }
  }

  std::vector<SortItem> read_order_by() {
    std::vector<SortItem> items;
    for (bool more = in_.accept("ORDER", "BY"); more; more = in_.accept(","))
      items.push_back(read_sort_item(in_, expression()));
    return items;
  }

  void read_result_clauses(Query& query) {
    query.order_by = read_order_by();
    query.emit = read_emit(in_);
    if (query.order_by.empty()) query.order_by = read_order_by();  // after EMIT: the analysis explains the refusal
    read_limit_and_offset(in_, enclosing_, query);
  }

  TokenCursor& in_;
  const ViewLookup& views_;
  EnclosingQuery enclosing_;
  std::vector<NameUse> inputs_;
  bool expands_views_ = false;
  std::string default_alias_;  // of the last relation
  std::vector<Named> names_;   // the innermost last
  std::size_t subqueries_ = 0;
  std::size_t nesting_ = 0;
  std::size_t window_uses_ = 0;
  std::size_t tested_nesting_ = 0;
  bool has_cross_as_alias_ = false;                                     // the last relation
  std::optional<std::pair<std::string_view, Position>> constant_rows_;  // a part that reads no source
  std::optional<Position> recursion_;
};

}  // namespace

const DurationUnit* find_duration_unit(const Token& token) {
  for (const DurationUnit& unit : duration_units) {
    if (token.is(unit.name) || token.is(unit.name.substr(0, unit.name.size() - 1))) return &unit;
  }
  return nullptr;
}

std::int64_t read_duration(TokenCursor& in) {
  const Position at = in.position();
  const std::int64_t count = in.integer();
  const DurationUnit* unit = find_duration_unit(in.peek());
  if (unit == nullptr) {
    in.unexpected("DAYS, HOURS, MINUTES, SECONDS or MILLISECONDS");
    return 0;
  }
  in.take();
  if (count <= max_duration_ms / unit->milliseconds) return count * unit->milliseconds;
  in.fail("A duration may be at most 2^56 milliseconds.", at);
  return 0;
}

SortItem read_sort_item(TokenCursor& in, ExprPtr expr) {
  SortItem item{.expr = std::move(expr)};
  item.nulls_first = item.descends = !in.accept("ASC") && in.accept("DESC");
  if (in.accept("NULLS")) {
    item.nulls_first = in.accept("FIRST");
    if (!item.nulls_first) in.expect("LAST");
  }
  return item;
}

bool at_query(const TokenCursor& in) {
  const std::size_t first = in.peek().is("(") ? 1 : 0;
  return in.peek(first).is("SELECT") || at_recursive_with(in, first) ||
         (in.peek(first).is("WITH") && !in.peek(first + 1).is("(") &&
          (in.peek(first + 2).is("AS") || in.peek(first + 2).is("(")));
}

void read_query(TokenCursor& in, QueryPlace place, const ViewLookup& views, Statement& out) {
  QueryParser parser(in, views);
  const std::size_t begin = in.offset();
  out.query = std::make_shared<Query>(parser.statement(place));
  out.query_span = {begin, in.end_offset()};
  out.inputs = parser.inputs();
  out.expands_views = parser.expands_views();
}

QualifiedName read_qualified_name(TokenCursor& in) {
  skip_qualifiers(in);
  QualifiedName result{.name = in.identifier()};
  for (int parts = 1; parts < 3 && in.peek().is("."); ++parts) {
    in.take();
    result.schema = std::exchange(result.name, in.identifier());
    result.is_bare = false;
  }
  if (result.schema == "PUBLIC") result.schema.clear();
  return result;
}

}  // namespace highwater::sql
