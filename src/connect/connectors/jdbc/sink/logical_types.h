// The logical types of Debezium and Avro, and the columns that each database has for them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "connect/api/record.h"
#include "connect/connectors/jdbc/sink/options.h"

namespace highwater::connect::jdbc_sink {

inline constexpr std::string_view source_type_parameter = "__debezium.source.column.type";
inline constexpr std::int64_t micro = 1'000'000;

enum class Form : std::uint8_t {
  plain,
  date,
  time,
  timestamp,
  zoned_timestamp,
  duration,
  variable_decimal,
  bits,
  point,
  geometry,
  local_text,  // ISO 8601 with a Z that means no zone
  vector,
  sparse_vector,
  year
};

struct LogicalType {
  std::string_view name;      // after "io.debezium."
  const char* postgres_type;  // null: as without the name
  const char* mysql_type;
  Form form = Form::plain;
  std::int64_t per_second = 1;
  const char* extension_type = nullptr;  // replaces postgres_type if the server has it
  bool is_instant = false;               // of Form::timestamp: it is written as Connect's Timestamp is
};

// Null for any other schema.
const LogicalType* find_logical_type(const Schema& schema);
// The same for those that the connector's class converts. Confluent's takes only times and decimals.
const LogicalType* logical_type(const Schema& schema, const Options& options);

enum class ColumnContent : std::uint8_t { numbers, text, other };  // text includes JSON and bytes
// Whether Confluent's class writes such a field as Debezium encodes it, because its column was made for that.
bool keeps_encoding(const Schema& schema, ColumnContent column, const Options& options);
// The type that carries the encoding.
Schema without_logical_type(const Schema& schema);

// Whether it is a time that is negative or above 24 hours, as MySQL's TIME may be and PostgreSQL's may not.
bool exceeds_day(const Value& value, const Schema& schema);

// The source sends a type without a mapping as the bytes of its text.
bool holds_text(const Schema& bytes);
// Nothing for bits of varying length.
std::optional<std::size_t> fixed_length(const Schema& bits);
Result<serde::Decimal> variable_decimal(const Value& value);

// Without its Z.
std::string_view local_text(const Value& value);

}  // namespace highwater::connect::jdbc_sink
