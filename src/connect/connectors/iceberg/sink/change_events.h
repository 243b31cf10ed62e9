// What a record does to the row of its key, where a connector keeps one row for each key.
#pragma once

#include <string>
#include <vector>

#include "connect/api/config.h"
#include "connect/api/record.h"
#include "connect/connectors/iceberg/table/rows.h"
#include "connect/connectors/table_copy/row_change.h"

namespace highwater::connect::iceberg {

bool is_change_mode(const Config& config);
// `config` has upsert-mode-enabled or cdc-field.
table_copy::RecordFormat record_format(const Config& config);

using cdc::Operation;
using table_copy::Refusal;
using table_copy::RowChange;

// Whether the key is that of a table which Debezium captures. Its delete events precede its tombstones.
bool has_debezium_key(const Record& record);
// Also without schemas, unless a transform has left only the row.
bool is_from_debezium(const Record& record);
// Empty if the record's key is no struct or JSON object.
std::vector<std::string> key_field_names(const Record& record);

// Whether the old row of a delete has only the record's key, and zeros or defaults in place of its other values, as
// from PostgreSQL without REPLICA IDENTITY FULL.
bool has_only_key(const Record& record, const TypedValue& row);

}  // namespace highwater::connect::iceberg
