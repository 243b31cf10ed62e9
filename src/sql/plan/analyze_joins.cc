#include <fmt/core.h>

#include <algorithm>

#include "sql/plan/analysis.h"

namespace highwater::sql {
namespace {

KeyExpressions key_of(const AliasedSource& from) {
  KeyExpressions key;
  for (const Column& column : from.source->columns_of(RecordPart::key))
    key.push_back({make_column(from.alias, column.name)});
  return key;
}

SqlResult<std::size_t> referenced_source(const ExprPtr& side, const std::vector<AliasedSource>& sources) {
  std::set<std::string> aliases;
  for (const ExprPtr& column : columns_in({side})) aliases.insert(column->qualifier);
  if (aliases.size() != 1) {
    return invalid(fmt::format("Each side of a join condition must use exactly one source, but {} uses {}.",
                               to_sql(*side), aliases.size()),
                   side->position);
  }
  return static_cast<std::size_t>(std::ranges::find(sources, *aliases.begin(), &AliasedSource::alias) -
                                  sources.begin());
}

SqlResult<AnalyzedJoin> resolve_condition(const Join& join, const NameScope& scope, const Analysis& analysis) {
  HW_ASSIGN(const ExprPtr condition, scope.resolve(join.condition, "JOIN ON"));
  if (condition->kind != ExprKind::comparison || condition->text != "=") {
    return invalid("This join needs exactly one equality. Move other conditions to WHERE, or compare two STRUCTs.",
                   condition->position);
  }
  AnalyzedJoin result{
      .kind = join.kind, .within = join.within, .left = condition->args[0], .right = condition->args[1]};
  HW_ASSIGN(std::size_t left, referenced_source(result.left, analysis.sources));
  HW_ASSIGN(std::size_t right, referenced_source(result.right, analysis.sources));
  if (left > right) {
    std::swap(left, right);
    std::swap(result.left, result.right);
  }
  if (left == right || right != analysis.joins.size() + 1) {
    return invalid(
        fmt::format("The join condition must compare {} with a source before it.", quote_identifier(join.right.alias)),
        condition->position);
  }
  result.left_is_key = is_key(analysis.input_key, {result.left});
  result.right_is_key = is_key(key_of(analysis.sources[right]), {result.right});
  // Tables that were joined by primary key share it, even after an outer join.
  if (analysis.kind == SourceKind::table && right > 1 &&
      (left != 1 || analysis.joins[0].strategy != JoinStrategy::foreign_key)) {
    result.left_is_key = is_key(key_of(analysis.sources[left]), {result.left});
  }
  return result;
}

SqlResult<JoinStrategy> choose_strategy(const AnalyzedJoin& join, const Source& right, const Analysis& analysis,
                                        Position at) {
  if (right.kind == SourceKind::stream) {
    if (analysis.kind == SourceKind::table)
      return invalid("A table cannot be joined to a stream. Name the stream first.", at);
    return JoinStrategy::stream_stream;
  }
  if (join.within) return invalid("WITHIN applies only to a join of two streams.", at);
  const std::string hint =
      analysis.kind == SourceKind::table ? " To join tables on any columns, read one in a subquery." : "";
  if (!join.right_is_key) {
    return invalid(fmt::format("Table {} must be joined on its whole primary key, not on {}.{}",
                               quote_identifier(right.name), to_sql(*join.right), hint),
                   join.right->position);
  }
  if (analysis.kind == SourceKind::table && join.left_is_key) return JoinStrategy::table_table;
  if (join.kind == JoinKind::right || join.kind == JoinKind::outer) {
    return invalid("A stream-table or foreign-key join must be an INNER or a LEFT join." + hint, at);
  }
  if (analysis.kind == SourceKind::stream) return JoinStrategy::stream_table;
  if (!analysis.joins.empty()) return invalid("Only the first join of a query may be on a foreign key." + hint, at);
  return JoinStrategy::foreign_key;
}

SqlResult<void> check_joinable(const AnalyzedJoin& join, const Source& left, const Source& right, Position at) {
  if (left.value_format.kind == FormatKind::kafka || right.value_format.kind == FormatKind::kafka) {
    return invalid("A source with the value format KAFKA cannot be joined. Convert it to another format first.", at);
  }
  if (join.strategy != JoinStrategy::foreign_key && left.partitions != right.partitions) {
    return invalid(
        fmt::format("Joined sources need equal partition counts, but {} has {} and {} has {}.",
                    quote_identifier(left.name), left.partitions, quote_identifier(right.name), right.partitions),
        at);
  }
  if (!left.window && !right.window) return {};
  if (!left.window || !right.window)
    return invalid("A windowed source can be joined only to another windowed source.", at);
  if ((left.window->kind == WindowKind::session) != (right.window->kind == WindowKind::session)) {
    return invalid("Session windows cannot be joined to tumbling or hopping windows.", at);
  }
  if (!join.left_is_key || !join.right_is_key) return invalid("Windowed sources must be joined on their keys.", at);
  // Keys in a registry format are always rewritten, which also aligns their windows.
  if (!uses_registry(left.key_format.kind) && (left.window != right.window || left.key_format != right.key_format)) {
    return invalid("Windowed sources can be joined only if their windows and key formats are equal.", at);
  }
  return {};
}

void advance_key(const AnalyzedJoin& join, KeyExpressions& key) {
  if (join.strategy == JoinStrategy::foreign_key) return;
  if (!is_key(key, {join.left})) key = {std::vector{join.left}};
  key[0].push_back(join.right);
  if (join.kind == JoinKind::outer) key[0].clear();
}

void add_synthetic_key(NameScope& scope, Analysis& analysis) {
  std::string name = "ROWKEY";
  for (int number = 1; scope.count(name) > 0; ++number) name = fmt::format("ROWKEY_{}", number);
  scope.add({}, name);
  analysis.synthetic_key = make_column({}, name);
  analysis.input_key[0].push_back(analysis.synthetic_key);
}

}  // namespace

bool is_key(const KeyExpressions& key, const std::vector<ExprPtr>& expressions) {
  return std::ranges::equal(key, expressions,
                            [](const auto& equal, const ExprPtr& expr) { return contains_expr(equal, *expr); });
}

SqlResult<void> analyze_joins(NameScope& scope, Analysis& analysis) {
  analysis.input_key = key_of(analysis.sources[0]);
  if (analysis.query.joins.empty()) return {};
  for (const Join& written : analysis.query.joins) {
    const Source& right = *analysis.sources[analysis.joins.size() + 1].source;
    HW_ASSIGN(AnalyzedJoin join, resolve_condition(written, scope, analysis));
    HW_ASSIGN(join.strategy, choose_strategy(join, right, analysis, written.right.position));
    HW_TRY(check_joinable(join, *analysis.sources[0].source, right, written.right.position));
    advance_key(join, analysis.input_key);
    analysis.joins.push_back(std::move(join));
  }
  std::erase_if(analysis.input_key[0], [](const ExprPtr& expr) { return expr->kind != ExprKind::column; });
  if (analysis.input_key[0].empty()) add_synthetic_key(scope, analysis);
  return {};
}

}  // namespace highwater::sql
