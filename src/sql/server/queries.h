// The routes that return rows. Each runs on a thread of its own for as long as the query is open.
#pragma once

#include <optional>

#include "sql/pull/pull_tree.h"
#include "sql/pull/sort_plan.h"
#include "sql/server/session.h"

namespace highwater::sql {

// Of a pull query on tables. Valid with the Session::state for which they were made, and for one run at a time.
struct PullPlans {
  PullTree tree;  // if it has no `rows`, its only scan gives the result
  std::optional<SortPlan> sort = {};
  Properties properties = {};

  // Whether Session::never_waits may succeed.
  bool may_be_short() const;
};

// Returns nothing unless it is a valid pull query on tables.
std::optional<PullPlans> plan_pull(Session& session, const Statement& select);
// `open` has parameters, and `written` has their values instead. Returns nothing unless they get the same plans.
std::optional<PullPlans> plan_for_reuse(Session& session, const Statement& open, const Exprs& parameters,
                                        const Statement& written);
// As run_select(), but after an error the statement must be run by that.
SqlResult<void> run_planned(Session& session, const Statement& open, const PullPlans& plans, Exprs parameters,
                            const ResultFormat& format);
// /query, /query-stream and pull queries that another server forwards.
void run_query(Backend& backend, const http::ExchangePtr& exchange);
// Responds on the session's exchange, unless it returns an error.
SqlResult<void> run_select(Session& session, const Statement& statement, const ResultFormat& format);
http::Response close_query(Backend& backend, const http::Request& request);
// Gives a SELECT, also after EXPLAIN, the rules of a client of PostgreSQL.
void set_session_zone(Statement& statement, const std::string& zone);

}  // namespace highwater::sql
