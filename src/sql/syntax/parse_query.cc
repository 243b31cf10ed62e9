#include <algorithm>
#include <utility>

#include "sql/syntax/grammar.h"

namespace highwater::sql {
namespace {

// Sums of a few durations and a timestamp stay within 64 bits.
constexpr std::int64_t max_duration_ms = std::int64_t{1} << 56;

std::string read_alias(TokenCursor& in) {
  if (in.accept("AS")) return in.identifier();
  if (in.peek().is("ORDER") && in.peek(1).is("BY")) return "";
  return in.at_identifier() && !in.peek().is("EMIT") && !in.peek().is("PARTITION") ? in.identifier() : "";
}

SelectItem read_select_item(TokenCursor& in) {
  SelectItem item{.kind = SelectItem::Kind::all_columns, .position = in.position()};
  if (in.peek(1).is(".") && in.peek(2).is("*")) {
    item.qualifier = in.identifier();
    in.take();
  }
  if (in.accept("*")) return item;
  item.expr = read_expression(in);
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
bool at_parenthesized_list(const TokenCursor& in) {
  if (!in.peek().is("(")) return false;
  int depth = 1;
  for (std::size_t ahead = 1; depth > 0 && in.peek(ahead).kind != TokenKind::end; ++ahead) {
    const Token& token = in.peek(ahead);
    if (token.is("(") || token.is("[")) ++depth;
    if (token.is(")") || token.is("]")) --depth;
    if (token.is(",") && depth == 1) return true;
  }
  return false;
}

std::vector<ExprPtr> read_key_expressions(TokenCursor& in) {
  const bool parenthesized = at_parenthesized_list(in) && in.accept("(");
  std::vector<ExprPtr> expressions;
  do {
    expressions.push_back(read_expression(in));
  } while (in.accept(","));
  if (parenthesized) in.expect(")");
  return expressions;
}

std::vector<SortItem> read_order_by(TokenCursor& in) {
  std::vector<SortItem> items;
  if (!in.accept("ORDER", "BY")) return items;
  do {
    items.push_back(read_sort_item(in, read_expression(in)));
  } while (in.accept(","));
  return items;
}

Emit read_emit(TokenCursor& in) {
  if (!in.accept("EMIT")) return Emit::none;
  if (in.accept("CHANGES")) return Emit::changes;
  if (!in.accept("FINAL")) in.unexpected();
  return Emit::final;
}

// Replaces the names that WITH defines by their queries.
class QueryParser {
 public:
  explicit QueryParser(TokenCursor& in) : in_(in) {}

  Query query() {
    Query query;
    const std::size_t outer_names = names_.size();
    if (in_.peek().is("WITH")) read_with(query);
    in_.expect("SELECT");
    do {
      query.select.push_back(read_select_item(in_));
    } while (in_.accept(","));
    in_.expect("FROM");
    query.from = relation();
    while (read_join(query)) {
    }
    read_clauses(query);
    names_.resize(outer_names);
    return query;
  }

 private:
  struct Named {
    Relation relation;
    std::size_t subqueries = 0;  // with itself
    bool is_used = false;
  };

  void count_subqueries(std::size_t count, Position at) {
    subqueries_ += count;
    if (subqueries_ > max_subqueries)
      in_.fail("A query may have at most " + std::to_string(max_subqueries) + " subqueries.", at);
  }

  // After the opening parenthesis.
  std::shared_ptr<const Query> subquery() {
    count_subqueries(1, in_.position());
    if (in_.error()) return std::make_shared<Query>();
    auto result = std::make_shared<Query>(query());
    in_.expect(")");
    return result;
  }

  void read_with(Query& query) {
    in_.take();
    do {
      Relation named{.position = in_.position()};
      named.name = in_.identifier();
      if (std::ranges::count(query.with, named.name, &Relation::name) > 0)
        in_.fail("WITH defines " + quote_identifier(named.name) + " twice.", named.position);
      in_.expect("AS");
      in_.expect("(");
      named.query = subquery();
      names_.push_back({named, 1 + expanded_subqueries(*named.query)});
      query.with.push_back(std::move(named));
    } while (in_.accept(","));
  }

  // The count so far limits the cost of this walk.
  static std::size_t expanded_subqueries(const Query& query) {
    const auto in = [](const Relation& it) { return it.query ? 1 + expanded_subqueries(*it.query) : 0; };
    std::size_t count = in(query.from);
    for (const Join& join : query.joins) count += in(join.right);
    return count;
  }

  Relation relation() {
    Relation relation{.position = in_.position()};
    if (in_.peek().is("(")) {
      in_.take();
      relation.query = subquery();
    } else {
      relation.name = in_.identifier();
      const auto named = std::find_if(names_.rbegin(), names_.rend(),
                                      [&](const Named& it) { return it.relation.name == relation.name; });
      if (named != names_.rend()) {
        if (std::exchange(named->is_used, true)) count_subqueries(named->subqueries, relation.position);
        relation.query = named->relation.query;
      }
    }
    relation.alias = read_alias(in_);
    if (relation.alias.empty()) relation.alias = relation.name;
    return relation;
  }

  bool read_join(Query& query) {
    if (in_.peek().is(",")) {
      in_.take();
      query.joins.push_back({.right = relation()});
      return true;
    }
    const auto kind = read_join_kind(in_);
    if (!kind) return false;
    Join join{.kind = *kind, .right = relation()};
    if (in_.accept("WITHIN")) join.within = read_join_window(in_);
    in_.expect("ON");
    join.condition = read_expression(in_);
    query.joins.push_back(std::move(join));
    return true;
  }

  void read_clauses(Query& query) {
    if (in_.accept("WINDOW")) query.window = read_window(in_);
    if (in_.accept("WHERE")) query.where = read_expression(in_);
    if (in_.accept("GROUP", "BY")) query.group_by = read_key_expressions(in_);
    if (in_.accept("PARTITION", "BY")) query.partition_by = read_key_expressions(in_);
    if (in_.accept("HAVING")) query.having = read_expression(in_);
    query.order_by = read_order_by(in_);
    query.emit = read_emit(in_);
    if (query.order_by.empty()) query.order_by = read_order_by(in_);  // after EMIT: the analysis explains the refusal
    if (in_.accept("LIMIT")) query.limit = in_.integer();
  }

  TokenCursor& in_;
  std::vector<Named> names_;  // the innermost last
  std::size_t subqueries_ = 0;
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

bool at_query(const TokenCursor& in) { return in.peek().is("SELECT") || (in.peek().is("WITH") && in.peek(2).is("AS")); }

Query read_query(TokenCursor& in) { return QueryParser(in).query(); }

}  // namespace highwater::sql
