// The task of the Iceberg sink. It routes records to tables, bounds their memory, and commits each table on its own.
// The group's offsets follow those of all tables, so after a failure each table skips what it already has.
#pragma once

#include <memory>

#include "connect/api/table_sink.h"
#include "connect/connectors/iceberg/sink/catalog.h"
#include "connect/connectors/table_copy/copy_machine.h"

namespace highwater::connect::iceberg {

std::unique_ptr<SinkTask> make_sink(const Config& config, TableSinkContext& context, std::unique_ptr<Catalog> catalog,
                                    table_copy::Clock clock = table_copy::system_time);

}  // namespace highwater::connect::iceberg
