// Applies a truncate event to a table. The marks are hashes in memory; if they exceed the task's buffer, the topics are
// read once for each range of hashes.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include "connect/connectors/iceberg/sink/table_writer.h"

namespace highwater::connect::iceberg {

// `truncate` outlives the result. The task may replace the table's writer between two calls.
std::unique_ptr<origins::RemovalTarget> open_row_remover(const Record& truncate, std::size_t buffer_bytes,
                                                         std::function<TableWriter&()> writer);

}  // namespace highwater::connect::iceberg
