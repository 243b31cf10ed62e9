// ksqlDB's joins compare the keys of records. This chooses the strategy of each, and follows the key through them.
#include <fmt/core.h>

#include <algorithm>

#include "sql/plan/ksql_rules.h"

namespace highwater::sql {
namespace {

// The joins so far.
struct JoinChain {
  std::span<const RelationPtr> inputs;
  RelationPtr joined;
  std::size_t length = 0;
  bool starts_with_foreign_key = false;
};

SqlResult<std::size_t> referenced_source(const ExprPtr& side, std::span<const RelationPtr> inputs) {
  std::set<std::string> aliases;
  for (const ExprPtr& column : columns_in({side})) aliases.insert(column->qualifier);
  if (aliases.size() != 1) {
    return invalid(fmt::format("Each side of a join condition must use exactly one source, but {} uses {} sources.",
                               to_sql(*side), aliases.size()),
                   side->position);
  }
  const auto is_named = [&](const RelationPtr& input) { return aliases.contains(source_read_by(*input).alias); };
  return static_cast<std::size_t>(std::ranges::find_if(inputs, is_named) - inputs.begin());
}

SqlResult<AnalyzedJoin> resolve_condition(const Join& join, const NameScope& scope, const JoinChain& chain) {
  HW_ASSIGN(const ExprPtr condition, scope.resolve(join.condition, "JOIN ON"));
  if (condition->kind != ExprKind::comparison || condition->text != "=") {
    return invalid("This join needs exactly one equality. Move other conditions to WHERE, or compare two STRUCTs.",
                   condition->position);
  }
  AnalyzedJoin result{
      .kind = join.kind, .within = join.within, .left = condition->args[0], .right = condition->args[1]};
  HW_ASSIGN(std::size_t left, referenced_source(result.left, chain.inputs));
  HW_ASSIGN(std::size_t right, referenced_source(result.right, chain.inputs));
  if (left > right) {
    std::swap(left, right);
    std::swap(result.left, result.right);
  }
  if (left == right || right != chain.length + 1) {
    return invalid(
        fmt::format("The join condition must compare {} with a source before it.", quote_identifier(join.right.alias)),
        condition->position);
  }
  result.left_is_key = is_record_key(*chain.joined, {result.left});
  result.right_is_key = is_record_key(*chain.inputs[right], {result.right});
  // Tables that were joined by primary key share it, even after an outer join.
  if (chain.joined->changes && right > 1 && (left != 1 || !chain.starts_with_foreign_key)) {
    result.left_is_key = is_record_key(*chain.inputs[left], {result.left});
  }
  return result;
}

SqlResult<JoinStrategy> choose_strategy(const AnalyzedJoin& join, const Source& right, const JoinChain& chain,
                                        Position at) {
  if (right.kind == SourceKind::stream) {
    if (chain.joined->changes) return invalid("A table cannot be joined to a stream. Name the stream first.", at);
    return JoinStrategy::stream_stream;
  }
  if (join.within) return invalid("WITHIN applies only to a join of two streams.", at);
  const std::string hint =
      chain.joined->changes ? " To join tables on any columns, use CREATE MATERIALIZED VIEW or a subquery." : "";
  if (!join.right_is_key) {
    return invalid(fmt::format("Table {} must be joined on its whole primary key, not on {}.{}",
                               quote_identifier(right.name), to_sql(*join.right), hint),
                   join.right->position);
  }
  if (chain.joined->changes && join.left_is_key) return JoinStrategy::table_table;
  if (join.kind == JoinKind::right || join.kind == JoinKind::outer) {
    return invalid("A stream-table or foreign-key join must be an INNER or a LEFT join." + hint, at);
  }
  if (!chain.joined->changes) return JoinStrategy::stream_table;
  if (chain.length > 0) return invalid("Only the first join of a query may be on a foreign key." + hint, at);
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

RelationNode keyed_join(const RelationPtr& left, const RelationPtr& right, const AnalyzedJoin& join) {
  RelationNode node{.operation = RelationNode::Join{.kind = join.kind,
                                                    .within = join.within,
                                                    .is_lookup = join.strategy == JoinStrategy::stream_table,
                                                    .left = {join.left},
                                                    .right = {join.right},
                                                    .keyed = join},
                    .inputs = {left, right},
                    .row = left->row,
                    .changes = left->changes,
                    .keys = left->keys};
  node.row.add(right->row);
  if (join.strategy == JoinStrategy::foreign_key) return node;
  if (!is_record_key(node, {join.left})) node.keys = {{{Exprs{join.left}}, node.changes}};
  Exprs& equal = node.keys[0].columns[0];
  equal.push_back(join.right);
  if (join.kind == JoinKind::outer) equal.clear();
  return node;
}

// Only a column can name the key of the result.
SqlResult<void> name_key(RelationNode& node, const AnalyzedJoin& join, NameScope& names,
                         const RelationContext& context) {
  Exprs& equal = node.keys[0].columns[0];
  std::erase_if(equal, [](const ExprPtr& expr) { return expr->kind != ExprKind::column; });
  if (!equal.empty()) return {};
  std::string name = "ROWKEY";
  for (int number = 1; names.count(name) > 0; ++number) name = fmt::format("ROWKEY_{}", number);
  names.add({}, name);
  HW_ASSIGN(const BoundExpr key, context.bind(join.left, node));
  node.row.add(equal.emplace_back(make_column({}, name)), key.type());
  return {};
}

}  // namespace

bool is_record_key(const RelationNode& node, const Exprs& expressions) {
  return !node.keys.empty() &&
         std::ranges::equal(node.keys[0].columns, expressions,
                            [](const Exprs& equal, const ExprPtr& expr) { return contains_expr(equal, *expr); });
}

SqlResult<RelationPtr> join_by_keys(std::span<const RelationPtr> inputs, const Query& query, NameScope& names,
                                    const RelationContext& context) {
  JoinChain chain{inputs, inputs[0]};
  for (const Join& written : query.joins) {
    const RelationPtr& right = inputs[chain.length + 1];
    const Source& source = *source_read_by(*right).source;
    HW_ASSIGN(AnalyzedJoin join, resolve_condition(written, names, chain));
    HW_ASSIGN(join.strategy, choose_strategy(join, source, chain, written.right.position));
    HW_TRY(check_joinable(join, *source_read_by(*inputs[0]).source, source, written.right.position));
    RelationNode node = keyed_join(chain.joined, right, join);
    if (++chain.length == query.joins.size()) HW_TRY(name_key(node, join, names, context));
    chain.joined = std::make_shared<RelationNode>(std::move(node));
    if (join.strategy == JoinStrategy::foreign_key) chain.starts_with_foreign_key = true;
  }
  return chain.joined;
}

}  // namespace highwater::sql
