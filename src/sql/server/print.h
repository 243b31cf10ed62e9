// PRINT: a topic's records as lines of text. The format of each key and value is guessed from its bytes.
#pragma once

#include "sql/server/result_writer.h"
#include "sql/server/session.h"

namespace highwater::sql {

// The writer must outlive the result.
SqlResult<StreamedQueryPtr> print_topic(const Session& session, const Statement& statement, ResultWriter& writer);

}  // namespace highwater::sql
