// Schema changes after which a captured table has rows, or changes, for which the binlog has no events.
#pragma once

#include <string>

#include "services/connectors/mysql_schema/catalog.h"
#include "services/connectors/mysql_source/options.h"

namespace highwater::connect::mysql_source {

void warn_of_unlogged_rows(std::string ddl, const mysql_schema::Effect& effect, const Options& options,
                           const Logger& log);

}  // namespace highwater::connect::mysql_source
