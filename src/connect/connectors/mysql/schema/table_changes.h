// Debezium's `tableChanges`: as JSON for the schema history topic, and as a Struct for the schema change topic.
#pragma once

#include <highwater/serde/schema.h>
#include <highwater/serde/value.h>

#include <optional>
#include <span>
#include <string>

#include "common/foundation/json/json.h"
#include "connect/connectors/mysql/schema/catalog.h"

namespace highwater::connect::mysql_schema {

// include.schema.comments
enum class Comments : bool { omit, include };

// An array.
Json table_changes_json(std::span<const TableChange> changes, Comments comments);

// An array of io.debezium.connector.schema.Change.
serde::Schema table_changes_schema();
serde::Value table_changes_value(std::span<const TableChange> changes, Comments comments);

// Debezium's defaultValueExpression. CURRENT_TIMESTAMP is "1970-01-01 00:00:00".
std::optional<std::string> default_expression(const Column& column);

}  // namespace highwater::connect::mysql_schema
