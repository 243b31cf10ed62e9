// What a rebuild of a table reads (docs/dev/decisions/0036-replacing-a-view.md), and when a query needs one.
#pragma once

#include "sql/engine/engine.h"

namespace highwater::sql {

// It applies to one statement, and is not stored.
inline constexpr std::string_view accept_loss_property = "highwater.accept.loss";

// A view reads all its input, unless the user has set another start.
Properties with_default_start(Properties properties, const Source& target);

// Sets Command::topic_ids for a new state of `plan`.
void note_topic_ids(const Plan& plan, Environment& environment, Command& command);

// Sets Command::starts. Returns a topic that no longer has all that `running` has read of it, or nothing.
SqlResult<std::string> choose_rebuild_starts(const PersistentQuery& running, const Plan& plan, Environment& environment,
                                             Command& command);

// Says which column of the query's sources has become wider than it reads it, or nothing.
std::string find_widened_input(const PersistentQuery& query, const Engine& engine);

// In a query whose state has keys of ICU or the C library: collation_library_versions() when it began.
inline constexpr char collation_versions_property[] = "ksql.highwater.collation.versions";
// `earlier` is null unless `query` goes on with its state.
void note_collation_versions(const PersistentQuery& query, const PersistentQuery* earlier, Command& command);
// What only a rebuild gives the query, as in "the microseconds or the collation of A of T". Or nothing.
std::string find_inexact_input(const PersistentQuery& query, const Engine& engine);

// Whether a rebuild repairs a query whose keys have moved.
SqlResult<void> check_added_partitions(const PersistentQuery& query, Environment& environment);
// A label of an enum that the statement names, and that the database has renamed or removed since, as "'a' of T.C". Or
// nothing. Such a query is not renewed, because it would then mean other rows.
std::string find_lost_label(const PersistentQuery& query, const Engine& engine);

}  // namespace highwater::sql
