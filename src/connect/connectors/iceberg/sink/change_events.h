// What a record does to the row of its key, where a connector keeps one row for each key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "connect/api/config.h"
#include "connect/api/record.h"
#include "connect/connectors/iceberg/table/rows.h"
#include "serde/cdc/event.h"

namespace highwater::connect::iceberg {

struct ChangeOptions {
  std::string cdc_field;  // may be empty
  std::string placeholder;
  bool skips_truncates = false;

  // `config` has upsert-mode-enabled or cdc-field.
  static ChangeOptions of(const Config& config);
};

bool is_change_mode(const Config& config);

using cdc::Operation;
using ChangeEvent = cdc::Event;

// Takes Debezium's envelopes, rows with or without the cdc-field, and tombstones.
Result<ChangeEvent, RowError> read_change(const Record& record, const ChangeOptions& options);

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
