// Chooses between the two operators for OVER.
#include <algorithm>

#include "sql/plan/event_time.h"
#include "sql/plan/standard_relations.h"

namespace highwater::sql {

SqlResult<RelationPtr> over_relation(const RelationPtr& input, const Exprs& calls, std::optional<std::int64_t> limit,
                                     const RelationContext& context) {
  const RowNumber window = split_over(*calls[0]).window;
  HW_TRY(check_sortable(window, *input, context));
  const std::vector<SortItem>& order = window.order_by;
  bool appends = order.size() == 1 && !order[0].descends && is_event_time(*input, *order[0].expr);
  RelationNode::Over over{calls, window, limit, expiry_of(window.partition_by, *input)};
  RelationNode node = above(input, over);
  for (const ExprPtr& call : calls) {
    HW_TRY(check_key_terms(call->args, "OVER"));
    for (const ExprPtr& arg : call->args) HW_TRY(context.bind(arg, *input));
    HW_ASSIGN(const OverFunction function, bind_over(*call, context.scope(input->row)));
    node.row.add(call, function.type);
    appends = appends && function.frame.end.value_or(1) <= 0;
  }
  if (context.use == QueryUse::pull) return share(std::move(node));
  if (context.needs_stream && !input->changes && !appends) {
    return invalid(
        "In a stream, OVER must be in ascending order of event time, and cannot read later rows. Order by ROWTIME or "
        "the column that WITH (TIMESTAMP=...) names, or create a table instead of a stream, with CREATE TABLE ... AS "
        "SELECT.",
        calls[0]->position);
  }
  // A table can correct its rows, so it is right in any order of arrival.
  node.changes = !appends || (context.sink != nullptr && !context.needs_stream);
  if (!input->is_placed_by(window.partition_by)) {
    node.placement.emplace();
    for (const ExprPtr& expr : window.partition_by) node.placement->push_back({expr});
  }
  if (!node.changes) return share(std::move(node));
  for (RowKey& key : node.keys) key.is_stable = false;
  if (node.window && !over.expiry) node.window->lifetime.reset();
  return share(std::move(node));
}

}  // namespace highwater::sql
