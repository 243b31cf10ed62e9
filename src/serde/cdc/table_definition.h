// What a source states about one captured table, in the topic of capture status; see docs/dev/formats/connect.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "serde/cdc/column_types.h"
#include "serde/cdc/members.h"

namespace highwater::cdc {

// Is followed by the table's topic.
inline constexpr std::string_view table_key_prefix = "table:";

// A worker writes it before the first CaptureStatement that includes an event of this shape.
struct TableDefinition {
  std::string connector;
  std::string schema_name = {};  // PostgreSQL's schema, or MySQL's database
  std::string table_name = {};
  bool is_dropped = false;  // the connector no longer captures the table; the members below are then empty
  // Those of its events after all transforms. The key's is absent if the events have no key.
  Schema key = {};
  Schema envelope = {};
  std::vector<ColumnType> types = {};  // as in column_types_header
  // By the converters: AVRO, JSON_SR, PROTOBUF or JSON. Empty for any other converter.
  std::string key_format = {}, value_format = {};
  bool has_schemas = true;  // false for JSON without schemas

  std::string to_text() const;
  static std::optional<TableDefinition> parse(std::string_view text);
};

}  // namespace highwater::cdc
