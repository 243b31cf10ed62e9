#include "services/sql/syntax/grammar.h"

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

Relation read_relation(TokenCursor& in) {
  Relation relation{.position = in.position()};
  relation.name = in.identifier();
  relation.alias = read_alias(in);
  if (relation.alias.empty()) relation.alias = relation.name;
  return relation;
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
    SortItem item{.expr = read_expression(in)};
    item.nulls_first = item.descends = !in.accept("ASC") && in.accept("DESC");
    if (in.accept("NULLS")) {
      item.nulls_first = in.accept("FIRST");
      if (!item.nulls_first) in.expect("LAST");
    }
    items.push_back(std::move(item));
  } while (in.accept(","));
  return items;
}

Emit read_emit(TokenCursor& in) {
  if (!in.accept("EMIT")) return Emit::none;
  if (in.accept("CHANGES")) return Emit::changes;
  if (!in.accept("FINAL")) in.unexpected();
  return Emit::final;
}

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

Query read_query(TokenCursor& in) {
  Query query;
  in.expect("SELECT");
  do {
    query.select.push_back(read_select_item(in));
  } while (in.accept(","));
  in.expect("FROM");
  query.from = read_relation(in);
  while (const auto kind = read_join_kind(in)) {
    Join join{.kind = *kind, .right = read_relation(in)};
    if (in.accept("WITHIN")) join.within = read_join_window(in);
    in.expect("ON");
    join.condition = read_expression(in);
    query.joins.push_back(std::move(join));
  }
  if (in.accept("WINDOW")) query.window = read_window(in);
  if (in.accept("WHERE")) query.where = read_expression(in);
  if (in.accept("GROUP", "BY")) query.group_by = read_key_expressions(in);
  if (in.accept("PARTITION", "BY")) query.partition_by = read_key_expressions(in);
  if (in.accept("HAVING")) query.having = read_expression(in);
  query.order_by = read_order_by(in);
  query.emit = read_emit(in);
  if (query.order_by.empty()) query.order_by = read_order_by(in);  // after EMIT: the analysis explains the refusal
  if (in.accept("LIMIT")) query.limit = in.integer();
  return query;
}

}  // namespace highwater::sql
