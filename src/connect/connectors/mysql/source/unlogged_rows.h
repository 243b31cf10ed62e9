// Statements after which a captured table has lost or gained rows for which the binlog has no events. Pure.
#pragma once

#include <memory>
#include <vector>

#include "connect/connectors/mysql/schema/catalog.h"
#include "connect/connectors/mysql/source/options.h"

namespace highwater::connect::mysql_source {

// What gives consumers the rows that the captured names have now.
struct Replacement {
  std::vector<std::shared_ptr<const mysql_schema::Table>> emptied;
  std::vector<TableId> filled;
};

enum class CanReadAgain : bool { no, yes };

// Of a schema change. Fails for one that has changed only some rows, as with a partition. `at` is for messages.
TaskResult<Replacement> find_replacement(const mysql_schema::Effect& effect, const std::string& at,
                                         CanReadAgain can_read, const Options& options, const Logger& log);

}  // namespace highwater::connect::mysql_source
