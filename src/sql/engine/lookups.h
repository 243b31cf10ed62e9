// How a new query gets the versions of the tables that it looks up (docs/dev/decisions/0014-stated-progress.md). A
// table that no stream has joined may lack some. Its query then keeps them from now on, or the new query computes the
// table again from its sources.
#pragma once

#include "sql/engine/engine.h"

namespace highwater::sql {

inline constexpr std::string_view versions_property = "highwater.cache.skips.versions";

// Fails if a lookup would find wrong versions.
SqlResult<LookupModes> choose_lookup_modes(const Plan& plan, QueryUse use, const Properties& properties,
                                           const Engine& engine, Environment& environment);

// The topics of a join that need no repartition.
std::set<std::string> find_java_partitioned(const Plan& plan, Environment& environment);

// Sets Plan::recomputed, and adds the sources of these tables to the plan's. Reads nothing but the engine.
SqlResult<void> add_recomputed_tables(Plan& plan, const LookupModes& modes, const Engine& engine);

// Refuses to redefine a table that a query computes again, because that query would keep the earlier definition.
SqlResult<void> check_not_recomputed(const std::string& table, const Engine& engine);

}  // namespace highwater::sql
