// What makes a source's definition valid, and which changes to sources and running queries are allowed.
#pragma once

#include <set>
#include <string>

#include "sql/plan/plan.h"

namespace highwater::sql {

SqlResult<void> check_source(const Source& source);
enum class FollowsTables : bool { no, yes };  // see Command
// A replacement must be able to read the records that the topic has.
SqlResult<void> check_replacement(const Source& existing, const Source& replacement, FollowsTables follows);
// A replaced query continues with the offsets and the state of the running one. `redefined` names the functions that
// both call with different definitions.
SqlResult<void> check_upgrade(const Plan& running, const Plan& replacement, const std::set<std::string>& redefined);
// For a replacement that check_upgrade() accepts: whether rows that a table has stored may yield other results.
bool changes_stored_results(const Plan& running, const Plan& replacement, const std::set<std::string>& redefined);
SqlResult<void> check_insert_target(const Source& target);
SqlResult<void> check_sink(const Plan& plan, const Source& sink);
SqlResult<void> check_topic_deletion(const Source& source, const Catalog& catalog);
// The stream or table that a DROP or an ALTER names.
SqlResult<SourcePtr> require_source_of_kind(const Statement& statement, const Catalog& catalog);

}  // namespace highwater::sql
