// Follows the columns that a source table has dropped.
#pragma once

#include <span>
#include <string>

#include "connect/connectors/jdbc/sink/dialect.h"
#include "connect/connectors/origins/table_gaps.h"

namespace highwater::connect::jdbc_sink {

struct SinkParts {
  const Options& options;
  const TaskContext& context;
  origins::TableGaps& gaps;
};

// As table_copy::Target::drop_columns(). A column that the sink may not drop is set to null. A table with several
// source tables stays as it is, since the others may still have the column.
TaskResult<> remove_columns(Database& database, const table_copy::RowChange& earlier,
                            const table_copy::RowChange& later, std::span<const std::string> fields,
                            const SinkParts& sink);

}  // namespace highwater::connect::jdbc_sink
