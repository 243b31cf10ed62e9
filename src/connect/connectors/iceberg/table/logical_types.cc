#include "connect/connectors/iceberg/table/logical_types.h"

#include <string_view>

#include "connect/api/record.h"
#include "serde/plain/avro_logical_type.h"

namespace highwater::connect::iceberg {
namespace {

constexpr std::int64_t microsecond = 1000, millisecond = 1000 * microsecond, whole_day = 86'400'000 * millisecond;

struct NamedType {
  std::string_view name;
  Type carrier;
  LogicalType type;
};

constexpr NamedType named_types[] = {
    {"io.debezium.time.MicroTimestamp", Type::int64, {Kind::timestamp, microsecond}},
    {"io.debezium.time.Timestamp", Type::int64, {Kind::timestamp, millisecond}},
    {"io.debezium.time.NanoTimestamp", Type::int64, {Kind::timestamp, 1}},
    {"io.debezium.time.IsoTimestamp", Type::string, {Kind::timestamp}},
    {"io.debezium.time.ZonedTimestamp", Type::string, {Kind::timestamptz}},
    {"io.debezium.time.Date", Type::int32, {Kind::date, whole_day}},
    {"io.debezium.time.IsoDate", Type::string, {Kind::date}},
    {"io.debezium.time.Time", Type::int32, {Kind::time, millisecond}},
    {"io.debezium.time.MicroTime", Type::int64, {Kind::time, microsecond}},
    {"io.debezium.time.NanoTime", Type::int64, {Kind::time, 1}},
    {"io.debezium.time.IsoTime", Type::string, {Kind::time}},
    {"io.debezium.time.MicroDuration", Type::int64, {Kind::int64, microsecond}},
    {"io.debezium.time.NanoDuration", Type::int64, {Kind::int64, 1}},
    {"io.debezium.data.Uuid", Type::string, {Kind::uuid}},
    {"uuid", Type::string, {Kind::uuid}},
    {"time-micros", Type::int64, {Kind::time, microsecond}},
    {"timestamp-micros", Type::int64, {Kind::timestamptz, microsecond}},
    {"timestamp-nanos", Type::int64, {Kind::timestamptz, 1}},
    {"local-timestamp-millis", Type::timestamp, {Kind::timestamp, millisecond}},
    {"local-timestamp-micros", Type::int64, {Kind::timestamp, microsecond}},
    {"local-timestamp-nanos", Type::int64, {Kind::timestamp, 1}},
};

}  // namespace

std::optional<LogicalType> logical_type_of(const Schema& schema) {
  const std::string_view avro_type = schema.parameter(serde::avro_logical_type_parameter).value_or("");
  for (const std::string_view name : {std::string_view(schema.name()), avro_type}) {
    if (name.empty()) continue;
    for (const NamedType& named : named_types)
      if (named.carrier == schema.type() && named.name == name) return named.type;
  }
  if (schema.type() == Type::date) return LogicalType{Kind::date, whole_day};
  if (schema.type() == Type::time) return LogicalType{Kind::time, millisecond};
  if (schema.type() == Type::timestamp) return LogicalType{Kind::timestamptz, millisecond};
  return std::nullopt;
}

bool is_variable_decimal(const Schema& schema) {
  return schema.type() == Type::structure && schema.name() == "io.debezium.data.VariableScaleDecimal";
}

std::optional<serde::Decimal> variable_decimal(const Value& value, const Schema& schema) {
  const auto scale = schema.field_index("scale"), digits = schema.field_index("value");
  if (!scale || !digits || value.size() != schema.fields().size() || value[*digits].type() != Type::bytes ||
      value[*scale].type() != Type::int32)
    return std::nullopt;
  return serde::Decimal::from_bytes(value[*digits].as_string(), static_cast<int>(value[*scale].as_int()));
}

}  // namespace highwater::connect::iceberg
