// The settings that all table sinks have.
#pragma once

#include <vector>

#include "connect/api/table_sink.h"

namespace highwater::connect::table_copy {

void add_copy_keys(std::vector<ConfigKey>& keys);
// For ConnectorClass::former_defaults.
Properties former_defaults(const Properties& given);

// What ExtractNewRecordState makes of a delete.
enum class Deletes : std::uint8_t { delivered, marked, dropped };
// Of the connector's own transforms. Unless they deliver deletes, its table is meant to keep deleted rows.
Deletes deletes_after_transforms(const TableSinkContext& context);

// Whether the sink has errors.tolerance=all.
bool skips_bad_records(const TableSinkContext& context);

}  // namespace highwater::connect::table_copy
