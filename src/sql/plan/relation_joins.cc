// Divides the condition of a join into equalities and the rest, chooses its kind, and derives the keys of its result.
#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "sql/plan/event_time.h"
#include "sql/plan/join_order.h"
#include "sql/plan/standard_relations.h"
#include "sql/types/collation.h"
#include "sql/types/database_type.h"
#include "sql/types/padding.h"
#include "sql/types/planner_casts.h"

namespace highwater::sql {
namespace {

// Each join could multiply their number.
constexpr std::size_t max_candidate_keys = 8;
// A row without a partner waits this long beyond the time bounds of its join.
constexpr std::int64_t outer_join_grace = 60'000;

bool reads_only(const ExprPtr& expr, const RelationNode& side) {
  return !columns_in({expr}).empty() && side.row.missing_column(*expr) == nullptr;
}

void add_equal(Exprs& equal, const ExprPtr& first, const ExprPtr& second) {
  const bool has_first = contains_expr(equal, *first);
  if (has_first != contains_expr(equal, *second)) equal.push_back(has_first ? second : first);
}

// Turns -0 into 0.
ExprPtr plus_zero(const ExprPtr& number) {
  const ExprPtr zero = make_expr({.kind = ExprKind::double_literal, .text = "0E0"});
  return make_expr({.kind = ExprKind::arithmetic, .text = "+", .args = {number, zero}, .position = number->position});
}

// Null unless the rows come straight from a table.
RelationPtr without_times(const RelationPtr& table) {
  RelationNode node = *table;
  if (auto* read = std::get_if<RelationNode::Read>(&node.operation)) {
    read->ignores_time = true;
    return read->from.source->window ? nullptr : share(std::move(node));
  }
  if (!std::holds_alternative<RelationNode::Filter>(node.operation) &&
      !std::holds_alternative<RelationNode::Project>(node.operation))
    return nullptr;
  node.inputs[0] = without_times(node.inputs[0]);
  return node.inputs[0] ? share(std::move(node)) : nullptr;
}

// As far as the key of a table shows it.
bool excludes_null(const RelationNode& node, const Expr& expr) {
  const std::optional<Slot> slot = node.row.find(expr);
  if (!slot) return false;
  if (const auto* project = std::get_if<RelationNode::Project>(&node.operation))
    return project->columns[slot->index] && excludes_null(*node.inputs[0], *project->columns[slot->index]);
  const auto* read = std::get_if<RelationNode::Read>(&node.operation);
  if (read == nullptr) return node.inputs.size() == 1 && excludes_null(*node.inputs[0], expr);
  const Source& source = *read->from.source;
  const Columns key = source.columns_of(RecordPart::key);
  return source.kind == SourceKind::table && std::ranges::count(key, expr.text, &Column::name) > 0 &&
         (source.has_envelope || (key.size() == 1 && !source.holds_null_key()));
}

class JoinBuilder {
 public:
  JoinBuilder(RelationPtr left, RelationPtr right, const Join& written, const RelationContext& context)
      : left_(std::move(left)),
        right_(std::move(right)),
        written_(written),
        context_(context),
        join_{.kind = written.kind, .within = written.within} {}

  SqlResult<RelationPtr> build(const Exprs& terms) {
    HW_TRY(divide(terms));
    HW_TRY(match_windows(terms));
    const bool is_snapshot = context_.use == QueryUse::pull;
    if (join_.left.empty()) lift_equalities();
    const bool is_cross = join_.left.empty() && !is_snapshot;
    if (is_cross) HW_TRY(join_in_one_task());
    HW_TRY(check_key_terms(join_.left, "The key of a join"));
    if (is_snapshot && written_.right.as_of && !is_clock_call(written_.right.as_of))
      return refuse("A pull query reads only the current rows. Remove FOR SYSTEM_TIME, or join a stream.");
    if (!is_snapshot) HW_TRY(choose_kind());
    node_.row = left_->row;
    node_.row.add(right_->row);
    if (join_.condition) {
      HW_TRY(bind_predicate(*join_.condition, context_.scope(node_.row), "JOIN ON"));
      HW_TRY(context_.bind(join_.condition, node_));
    }
    if (!is_snapshot) {
      derive_window();
      derive_keys();
      if (join_.kind == JoinKind::inner) record_equalities();
    }
    if (is_cross) {
      std::erase_if(node_.keys, [](const RowKey& key) { return !key.is_unique; });
      node_.placement.reset();
    }
    HW_TRY(unify_types());
    node_.inputs = {left_, right_};
    node_.operation = std::move(join_);
    return filter_relation(share(std::move(node_)), afterwards_, "JOIN ON", context_);
  }

 private:
  std::unexpected<Error> refuse(std::string text) const { return invalid(std::move(text), written_.right.position); }
  bool keeps_left() const { return join_.kind == JoinKind::left || join_.kind == JoinKind::outer; }
  bool keeps_right() const { return join_.kind == JoinKind::right || join_.kind == JoinKind::outer; }

  bool add_equality(const ExprPtr& term) {
    if (term->kind != ExprKind::comparison || term->text != "=") return false;
    for (const std::size_t first : {0U, 1U}) {
      if (!reads_only(term->args[first], *left_) || !reads_only(term->args[1 - first], *right_)) continue;
      join_.left.push_back(term->args[first]);
      join_.right.push_back(term->args[1 - first]);
      return true;
    }
    return false;
  }

  // The condition keeps them, so one whose sides cannot be keys is left out.
  void lift_equalities() {
    for (const ExprPtr& term : equalities_under_or(and_terms(join_.condition))) {
      if (!add_equality(term)) continue;
      const auto left = context_.bind(join_.left.back(), *left_);
      const auto right = context_.bind(join_.right.back(), *right_);
      const auto is_exact = [](const Type& type) { return type.is_numeric() && !type.is(TypeKind::float64); };
      if (left && right && !left->type().is_nested() &&
          (left->type().has_form_of(right->type()) || (is_exact(left->type()) && is_exact(right->type()))))
        continue;
      join_.left.pop_back();
      join_.right.pop_back();
    }
  }

  // Between two growing inputs, the work would be quadratic.
  SqlResult<void> join_in_one_task() {
    const bool has_single_row = left_->key_within({}) != nullptr || right_->key_within({}) != nullptr;
    const bool joins_table = context_.rules.expressions.is_postgres && (left_->changes || right_->changes);
    if (join_.kind == JoinKind::outer || !(has_single_row || joins_table || context_.allows_cross_join)) {
      return refuse(fmt::format("A join needs an equality between {} and a source before it.",
                                quote_identifier(written_.right.alias)));
    }
    join_.left = join_.right = {make_literal(ExprKind::integer_literal, "1")};
    return {};
  }

  // A term of one side filters that side before it is stored, unless the join keeps its rows without a partner.
  SqlResult<void> divide(const Exprs& terms) {
    Exprs of_left;
    Exprs of_right;
    Exprs timed;
    Exprs rest;
    const bool follows_clock = conditions_follow_clock(*left_, context_) && conditions_follow_clock(*right_, context_);
    for (const ExprPtr& term : terms) {
      if (!keeps_left() && reads_only(term, *left_)) {
        of_left.push_back(term);
      } else if (!keeps_right() && reads_only(term, *right_)) {
        of_right.push_back(term);
      } else if (follows_clock && reads_clock(term, context_.catalog)) {
        timed.push_back(term);
      } else if (!add_equality(term)) {
        rest.push_back(term);
      }
    }
    HW_ASSIGN(left_, filter_relation(left_, of_left, "JOIN ON", context_));
    HW_ASSIGN(right_, filter_relation(right_, of_right, "JOIN ON", context_));
    for (const ExprPtr& term : timed) HW_TRY(add_timed_term(term, rest));
    join_.condition = conjunction(rest);
    return {};
  }

  // An inner join tests its result, unless the term can be part of its key.
  SqlResult<void> add_timed_term(const ExprPtr& term, Exprs& rest) {
    const SqlResult<ClockedSides> sides = clock_sides({left_, right_, term}, context_);
    const auto has_sides = [&](const ExprPtr& first, const ExprPtr& second) {
      return reads_only(first, *left_) && reads_only(second, *right_);
    };
    const bool is_key = term->kind == ExprKind::comparison && term->text == "=" &&
                        (has_sides(term->args[0], term->args[1]) || has_sides(term->args[1], term->args[0]));
    if (join_.kind == JoinKind::inner && !(sides && is_key)) {
      afterwards_.push_back(term);
      return {};
    }
    if (!sides) {
      RelationNode pairs{.row = left_->row};
      pairs.row.add(right_->row);
      Exprs terms{term};
      HW_TRY(clock_relation(share(std::move(pairs)), terms, context_));
      return invalid(
          "In the ON of an outer join, the current time can be compared with the values of one side only. Truncate it, "
          "as in DATE_TRUNC('minute', NOW()).",
          term->position);
    }
    left_ = sides->left;
    right_ = sides->right;
    if (!add_equality(sides->term)) rest.push_back(sides->term);
    return {};
  }

  // As for windowed streams, rows match within their window, unless the condition relates the windows itself.
  SqlResult<void> match_windows(const Exprs& terms) {
    if (!left_->window || !right_->window) return {};
    for (const ExprPtr& term : terms) {
      const auto is_bound = [&](const ExprPtr& column) { return right_->window->is_bound(*column); };
      if (!reads_only(term, *right_) && std::ranges::any_of(columns_in({term}), is_bound)) return {};
    }
    if (!has_equal_shapes())
      return refuse("The two sides have different windows. Compare WINDOWSTART or WINDOWEND in the join condition.");
    join_.left.insert(join_.left.end(), {left_->window->starts[0], left_->window->ends[0]});
    join_.right.insert(join_.right.end(), {right_->window->starts[0], right_->window->ends[0]});
    return {};
  }

  bool has_equal_shapes() const {
    return left_->window && right_->window && left_->window->shape.size == right_->window->shape.size;
  }

  bool is_clock_call(const ExprPtr& time) const { return time->args.empty() && reads_clock(time, context_.catalog); }

  SqlResult<void> choose_version() {
    const ExprPtr& time = written_.right.as_of;
    if (left_->changes || !right_->changes || join_.within)
      return refuse("FOR SYSTEM_TIME AS OF applies only to a table that a stream joins.");
    if (is_event_time(*left_, *time)) return {};
    if (!is_clock_call(time)) {
      return invalid(
          "FOR SYSTEM_TIME AS OF needs PROCTIME(), or the event time of the stream: ROWTIME, or the column "
          "that WITH (TIMESTAMP=...) names.",
          time->position);
    }
    join_.is_current = true;
    right_ = without_times(right_);
    if (right_) return {};
    return refuse(
        "AS OF PROCTIME() needs a table without windows. Create a table from the subquery, and join that table.");
  }

  // Rows that have a unique key, such as final windows, are also a table.
  static bool is_table(const RelationNode& side) {
    return side.changes || std::ranges::any_of(side.keys, &RowKey::is_unique);
  }

  void apply_time_bounds() {
    Exprs terms = and_terms(join_.condition);
    for (std::size_t i = 0; i < join_.left.size(); ++i)
      if (is_event_time(*left_, *join_.left[i]) && is_event_time(*right_, *join_.right[i]))
        terms.push_back(
            make_expr({.kind = ExprKind::comparison, .text = "=", .args = {join_.left[i], join_.right[i]}}));
    const std::optional<TimeBounds> bounds = find_time_bounds(terms, *left_, *right_);
    if (!bounds || (is_table(*left_) && is_table(*right_))) return;
    if (join_.kind == JoinKind::inner) {
      join_.within = {bounds->window.before, bounds->window.after, state_grace};
    } else if (context_.needs_stream && bounds->is_exact) {
      join_.within = {bounds->window.before, bounds->window.after, outer_join_grace};
      join_.condition = nullptr;
    } else {
      join_.time_distance = std::max(bounds->window.before, bounds->window.after);
    }
  }

  // Where a lookup is not possible or not meant, the result changes with the table.
  bool follows_table() const {
    if (context_.rules.layout.has_lookup_joins || context_.needs_stream || written_.right.as_of) return false;
    return context_.rules.is_view || written_.right.is_lateral || keeps_right() ||
           right_->key_within(join_.right) == nullptr;
  }

  SqlResult<void> choose_kind() {
    if (written_.right.as_of) HW_TRY(choose_version());
    if (!join_.within && context_.rules.knows_event_time()) apply_time_bounds();
    if (join_.within) {
      if (left_->changes || right_->changes) return refuse("WITHIN applies only to a join of two streams.");
      if (join_.condition && join_.kind != JoinKind::inner)
        return refuse("The condition of an outer join with WITHIN may compare the two sides only for equality.");
      // Without a grace period, it would emit each row that has no partner yet.
      if (join_.kind != JoinKind::inner && !join_.within->grace && !context_.rules.layout.has_lookup_joins)
        join_.within->grace = 0;
      return {};
    }
    if (left_->changes && !is_table(*right_) && context_.needs_stream)
      return refuse("A table cannot be joined to a stream. Name the stream first.");
    const bool joins_windows = is_table(*left_) && left_->window && right_->window && !written_.right.as_of;
    join_.is_lookup = !left_->changes && right_->changes && !joins_windows && !follows_table();
    node_.changes = !join_.is_lookup && (left_->changes || right_->changes || join_.kind != JoinKind::inner);
    if (!join_.is_lookup) return {};
    if (keeps_right()) return refuse("A stream-table join must be an INNER or a LEFT join.");
    const RowKey* key = right_->key_within(join_.right);
    if (key == nullptr) {
      return refuse(fmt::format(
          "A stream must join the table {} on its whole key{}.", quote_identifier(written_.right.alias),
          right_->window
              ? " and window. To join on other columns, join a subquery that computes the windows with EMIT FINAL"
              : ""));
    }
    join_.is_stable = key->is_stable;
    return {};
  }

  void derive_window() {
    if (left_->window && !keeps_right()) {
      node_.window = left_->window;
    } else if (!keeps_left()) {
      node_.window = right_->window;
    }
    for (std::size_t i = 0; i < join_.left.size() && !join_.expiry; ++i) {
      const auto left = expiry_of({join_.left[i]}, *left_);
      const auto right = expiry_of({join_.right[i]}, *right_);
      if (!left || !right) continue;
      // The start of one window may be compared with the end of another.
      const auto size_of = [](const RelationNode& side) { return side.window ? side.window->shape.size : 0; };
      const std::int64_t sizes = size_of(*left_) + size_of(*right_);
      join_.expiry = {i, std::min(std::max(left->lifetime, right->lifetime) + sizes, max_window_lifetime)};
    }
    if (!node_.window || (join_.is_lookup && left_->window)) return;
    node_.window->lifetime = join_.expiry.transform([](const Expiry& expiry) { return expiry.lifetime; });
  }

  // Without the columns that the other side's row determines through the equalities.
  static RowKey combined(const RowKey& left, const Exprs& left_joined, const RowKey& right, const Exprs& right_joined) {
    RowKey key{.is_stable = false};
    for (const Exprs& column : left.columns)
      if (!determines(left_joined, {column})) key.columns.push_back(column);
    for (const Exprs& column : right.columns)
      if (!determines(right_joined, {column})) key.columns.push_back(column);
    return key;
  }

  // A left and a right row without partners have the same key if all their key columns are NULL, or they have none.
  // Outside views, the key is the author's choice, which only the second case overrules.
  bool tells_sides_apart(const RowKey& left, const RowKey& right) const {
    const auto has_value = [](const RowKey& key, const RelationNode& side) {
      return std::ranges::any_of(key.columns, [&](const Exprs& it) { return excludes_null(side, *it[0]); });
    };
    if (context_.rules.layout.has_shared_outer_keys || has_value(left, *left_) || has_value(right, *right_))
      return true;
    return !context_.has_postgres_columns() && !(left.columns.empty() && right.columns.empty());
  }

  // Tables that are joined on nothing but their keys have one row for each value.
  void add_coalesced_key() {
    const ExprPtr either =
        make_expr({.kind = ExprKind::call, .text = "COALESCE", .args = {join_.left[0], join_.right[0]}});
    const RowKey* left = left_->key_within(join_.left);
    const RowKey* right = right_->key_within(join_.right);
    const bool is_unique = !join_.within && !join_.condition && join_.left.size() == 1 && left != nullptr &&
                           right != nullptr && tells_sides_apart({{join_.left}}, {{join_.right}});
    node_.keys.push_back({{Exprs{either}}, is_unique, false});
  }

  void derive_keys() {
    if (join_.kind != JoinKind::outer) {
      const Exprs& kept = keeps_right() ? join_.right : join_.left;
      node_.placement.emplace();
      for (const ExprPtr& expr : kept) node_.placement->push_back({expr});
      const auto is_plain = [&](const ExprPtr& expr) { return !node_.window || !node_.window->is_bound(*expr); };
      if (const auto first = std::ranges::find_if(kept, is_plain); first != kept.end())
        node_.keys.push_back({.columns = {Exprs{*first}}, .is_unique = false});
    } else {
      add_coalesced_key();
    }
    if (join_.within || join_.is_lookup) return;
    std::multimap<std::size_t, RowKey> unique;  // the narrowest first
    const auto add = [&](const RowKey& key) { unique.emplace(key.columns.size(), key); };
    for (const RowKey& left : left_->keys) {
      for (const RowKey& right : right_->keys) {
        if (!left.is_unique || !right.is_unique) continue;
        if (!keeps_right()) add(combined(left, {}, right, join_.right));
        if (!keeps_left()) add(combined(left, join_.left, right, {}));
        if (join_.kind == JoinKind::outer && tells_sides_apart(left, right)) add(combined(left, {}, right, {}));
      }
    }
    for (const auto& [width, key] : unique)
      if (node_.keys.size() < max_candidate_keys) node_.keys.push_back(key);
  }

  void record_equality(const ExprPtr& left, const ExprPtr& right) {
    for (RowKey& key : node_.keys)
      for (Exprs& column : key.columns) add_equal(column, left, right);
    for (Exprs& column : *node_.placement) add_equal(column, left, right);
    if (!node_.window) return;
    add_equal(node_.window->starts, left, right);
    add_equal(node_.window->ends, left, right);
  }

  void record_equalities() {
    for (std::size_t i = 0; i < join_.left.size(); ++i) {
      record_equality(join_.left[i], join_.right[i]);
      if (!has_equal_shapes() || left_->window->shape.kind == WindowKind::session) continue;
      const RowWindow& left = *left_->window;
      const RowWindow& right = *right_->window;
      const auto equates = [&](Exprs RowWindow::* bound) {
        return contains_expr(left.*bound, *join_.left[i]) && contains_expr(right.*bound, *join_.right[i]);
      };
      if (!equates(&RowWindow::starts) && !equates(&RowWindow::ends)) continue;
      for (const ExprPtr& start : right.starts) record_equality(left.starts[0], start);
      for (const ExprPtr& end : right.ends) record_equality(left.ends[0], end);
    }
  }

  // Intervals match by their length, and a date as its midnight. A precise time is rounded for a side that is none.
  SqlResult<void> unify_times(ExprPtr& left, ExprPtr& right) const {
    HW_ASSIGN(const BoundExpr first, context_.bind(left, *left_));
    HW_ASSIGN(const BoundExpr second, context_.bind(right, *right_));
    const auto adapt = [&](ExprPtr& key, const Type& own, const Type& other) {
      const Type rounded = is_precise_time(other) ? with_milliseconds(other) : other;
      if (is_interval_type(own) && is_interval_type(other) &&
          (is_calendar_interval(own) || is_calendar_interval(other))) {
        key = cast_by_name(key, interval_length_cast);
      } else if (is_precise_time(own) && rounded.is_temporal() && own.database_type() != other.database_type()) {
        key = cast_to_time_type(key, with_milliseconds(own));
      } else if (own.is(TypeKind::date) && rounded.is(TypeKind::timestamp) &&
                 context_.rules.expressions.calendar_intervals) {
        key = cast_to_time_type(key, rounded);
      } else if (own.kind() == other.kind() && other.has_microseconds() && !own.has_microseconds()) {
        key = cast_to_time_type(key, with_microseconds(own));
      }
    };
    adapt(left, first.type(), second.type());
    adapt(right, second.type(), first.type());
    return {};
  }

  // Replaces the sides of an equality by keys, if different values may match. A stream from elsewhere looks a table's
  // key up as it is.
  void use_equality_keys(std::size_t index, const Type& left, const Type& right) {
    if (context_.rules.layout.has_utf16_order && !is_json_text(left)) return;
    std::string collation = prevailing(left.collation(), right.collation()).name;
    const bool looks_up = context_.use != QueryUse::pull && !left_->changes && left.collation().name.empty();
    const bool has_texts = is_text(left) && is_text(right);
    const bool is_loose = has_texts && ignores_spelling(collation) && !looks_up;
    const bool has_addresses = is_address(left) && is_address(right);
    if (has_texts && !is_loose) {
      const bool is_unknown = (lacks_collation(left) || lacks_collation(right)) && collation.empty() && !looks_up;
      if (!is_unknown && !(is_citext(left) && is_citext(right))) return;
      collation = is_unknown ? "" : byte_collation;
    } else if (!is_loose && !has_addresses && !(has_spellings(left) && has_spellings(right))) {
      return;
    }
    for (const auto& [key, side] : {std::pair{&join_.left[index], left_}, {&join_.right[index], right_}}) {
      if (has_texts && !collation.empty()) *key = collated(*key, collation);
      *key = has_addresses && left != right ? cast_by_name(*key, "INET") : equality_key(*key, *side, context_);
    }
  }

  // Keys match by their bytes.
  SqlResult<void> unify_types() {
    for (std::size_t i = 0; i < join_.left.size(); ++i) {
      HW_TRY(unify_times(join_.left[i], join_.right[i]));
      HW_ASSIGN(const BoundExpr left, context_.bind(join_.left[i], *left_));
      HW_ASSIGN(const BoundExpr right, context_.bind(join_.right[i], *right_));
      HW_TRY(check_key_type(left.type(), *join_.left[i]));
      if (left.type().is(TypeKind::float64) && right.type().is(TypeKind::float64)) {
        join_.left[i] = plus_zero(join_.left[i]);
        join_.right[i] = plus_zero(join_.right[i]);
      }
      if (context_.rules.expressions.zone.id() != "UTC" && is_instant(left.type()) != is_instant(right.type()) &&
          left.type() == right.type()) {
        ExprPtr& other = is_instant(left.type()) ? join_.right[i] : join_.left[i];
        const auto instant = std::make_shared<TypeName>(TypeName{.name = "TIMESTAMP WITH TIME ZONE"});
        other = make_expr({.kind = ExprKind::cast, .args = {other}, .type = instant, .position = other->position});
      }
      if (has_own_padding(left.type())) join_.left[i] = cast_by_name(join_.left[i], "TEXT");
      if (has_own_padding(right.type())) join_.right[i] = cast_by_name(join_.right[i], "TEXT");
      use_equality_keys(i, left.type(), right.type());
      if (left.type().has_form_of(right.type())) continue;
      const auto type = common_type(left.type(), right.type());
      // As doubles, different keys could become equal. PostgreSQL accepts that.
      if (!type || !type->is_numeric() || (type->is(TypeKind::float64) && !context_.rules.expressions.is_postgres)) {
        return invalid(
            fmt::format("Both sides of a join need the same type, but {} is {} and {} is {}. Use CAST.",
                        to_sql(*join_.left[i]), left.type().text(), to_sql(*join_.right[i]), right.type().text()),
            join_.left[i]->position);
      }
      HW_ASSIGN(join_.left[i], cast_to(join_.left[i], *type));
      HW_ASSIGN(join_.right[i], cast_to(join_.right[i], *type));
      if (!type->is(TypeKind::float64)) continue;
      join_.left[i] = plus_zero(join_.left[i]);
      join_.right[i] = plus_zero(join_.right[i]);
    }
    return {};
  }

  RelationPtr left_;
  RelationPtr right_;
  const Join& written_;
  const RelationContext& context_;
  RelationNode::Join join_;
  RelationNode node_;
  Exprs afterwards_;  // terms that are tested on the result
};

}  // namespace

SqlResult<RelationPtr> join_relations(RelationPtr left, RelationPtr right, const Join& join, const Exprs& terms,
                                      const RelationContext& context) {
  return JoinBuilder(std::move(left), std::move(right), join, context).build(terms);
}

}  // namespace highwater::sql
