// The topic in which the query of a captured table publishes its rows
// (docs/dev/decisions/0048-captured-tables-once.md).
#pragma once

#include <string>

#include "sql/engine/engine.h"
#include "sql/runtime/settings.h"

namespace highwater::sql {

// Whether other queries can read what it writes.
bool writes_result(const PersistentQuery& query);
// That of its rows, or else its target's.
std::string result_topic(const ServerSettings& settings, const PersistentQuery& query);
// From which the plan reads one of its sources.
std::string input_topic(const ServerSettings& settings, const Plan& plan, const Source& source);

// Adds the settings of the topics that have the values of a captured table.
void add_rows_settings(const Plan& plan, kafka::Config& config);

// These block. The first creates the topic of a new table, or waits a moment for those that a new view reads.
kafka::Result<void> prepare_rows_topics(const ServerSettings& settings, const PersistentQuery& query);
kafka::Result<void> delete_rows_topic(const ServerSettings& settings, const PersistentQuery& query);

}  // namespace highwater::sql
