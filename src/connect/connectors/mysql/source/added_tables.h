// The tables and columns that the filters have gained since the offset. Their rows have no events, or lack columns.
#pragma once

#include "connect/connectors/capture/stored_filters.h"
#include "connect/connectors/mysql/source/incremental_reader.h"

namespace highwater::connect::mysql_source {

// Reads them or lists their gaps. `schemas` are those of `position`.
TaskResult<> follow_filters(const capture::StoredFilters& filters, const Position& position,
                            mysql::Connection& connection, const Server& server, const Schemas& schemas,
                            IncrementalReader& incremental, const Options& options, capture::Gaps& gaps,
                            SourceContext& context);

}  // namespace highwater::connect::mysql_source
