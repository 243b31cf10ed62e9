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
    {"io.debezium.data.Uuid", Type::string, {Kind::uuid}},
    {"uuid", Type::string, {Kind::uuid}},
    {"time-micros", Type::int64, {Kind::time, microsecond}},
    {"timestamp-micros", Type::int64, {Kind::timestamptz, microsecond}},
    {"timestamp-nanos", Type::int64, {Kind::timestamptz, 1}},
    {"local-timestamp-millis", Type::timestamp, {Kind::timestamp, millisecond}},
    {"local-timestamp-micros", Type::int64, {Kind::timestamp, microsecond}},
    {"local-timestamp-nanos", Type::int64, {Kind::timestamp, 1}},
};

Kind column_kind(cdc::TimeType::Kind kind) {
  using Time = cdc::TimeType::Kind;
  if (kind == Time::date) return Kind::date;
  if (kind == Time::time) return Kind::time;
  if (kind == Time::duration) return Kind::int64;
  return kind == Time::timestamp ? Kind::timestamp : Kind::timestamptz;
}

}  // namespace

std::optional<LogicalType> logical_type_of(const Schema& schema) {
  if (const auto time = cdc::time_type_of(schema)) return LogicalType{column_kind(time->kind), time->unit_ns};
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

}  // namespace highwater::connect::iceberg
