// A captured table of release 1.4.0 or before has times in milliseconds, and no collations. If no source describes it,
// it gets both from its last event when a server starts.
#pragma once

#include "sql/runtime/cluster.h"
#include "sql/runtime/command_log.h"

namespace highwater::sql {

inline bool is_earlier_table(const Source& source) { return source.has_envelope && source.described_ms == 0; }

// Appends the command, unless the table has these types. Blocks.
SqlResult<void> refine_earlier_table(const SourcePtr& table, const ServerSettings& settings, CommandLog& commands,
                                     Clients& clients);

}  // namespace highwater::sql
