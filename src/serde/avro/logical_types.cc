#include "serde/avro/logical_types.h"

#include <cmath>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "serde/avro/conventions.h"

namespace highwater::serde::avro {
namespace {

struct Temporal {
  std::string_view name;
  Kind kind;
  Type type;
  std::int64_t units_per_millisecond;
};

constexpr Temporal temporals[] = {
    {"date", Kind::int32, Type::date, 1},
    {"time-millis", Kind::int32, Type::time, 1},
    {"time-micros", Kind::int64, Type::time, 1000},
    {"timestamp-millis", Kind::int64, Type::timestamp, 1},
    {"timestamp-micros", Kind::int64, Type::timestamp, 1000},
    {"timestamp-nanos", Kind::int64, Type::timestamp, 1'000'000},
    {"local-timestamp-millis", Kind::int64, Type::timestamp, 1},
    {"local-timestamp-micros", Kind::int64, Type::timestamp, 1000},
    {"local-timestamp-nanos", Kind::int64, Type::timestamp, 1'000'000},
};

// By Kind.
constexpr Type plain_types[] = {Type::null,    Type::boolean, Type::int32,  Type::int64,     Type::float32,
                                Type::float64, Type::bytes,   Type::string, Type::structure, Type::string,
                                Type::bytes,   Type::array,   Type::map,    Type::null};

std::optional<Schema> decimal_of(const Node& type) {
  const Json& attributes = type.attributes;
  if (attributes["logicalType"].text() != "decimal") {
    // Old converters wrote only Connect's name and parameters.
    if (attributes["connect.name"].text() != logical_name(Type::decimal)) return std::nullopt;
    const auto scale = whole_number<std::int16_t>(attributes["connect.parameters"]["scale"].text());
    return scale ? std::optional(Schema::decimal(0, *scale)) : std::nullopt;
  }
  const std::int64_t precision = attributes["precision"].as_int().value_or(0);
  const std::int64_t scale = attributes.contains("scale") ? attributes["scale"].as_int().value_or(-1) : 0;
  if (precision < 1 || !std::in_range<int>(precision) || scale < 0 || scale > precision) return std::nullopt;
  const double fixed_digits = std::log10(2.0) * (8 * static_cast<double>(type.size) - 1);
  if (type.kind == Kind::fixed && static_cast<double>(precision) > fixed_digits) return std::nullopt;
  return Schema::decimal(static_cast<int>(precision), static_cast<int>(scale));
}

const Temporal* temporal_of(const Node& type) {
  const std::string& name = type.attributes["logicalType"].text();
  const std::string& connect_name = type.attributes["connect.name"].text();
  for (const Temporal& temporal : temporals) {
    if (temporal.kind != type.kind) continue;
    if (!name.empty() ? name == temporal.name
                      : temporal.units_per_millisecond == 1 && connect_name == logical_name(temporal.type)) {
      return &temporal;
    }
  }
  return nullptr;
}

}  // namespace

void apply_logical_type(Node& type) {
  type.scalar = plain_types[std::to_underlying(type.kind)];
  if (type.kind == Kind::bytes || type.kind == Kind::fixed) {
    type.scalar = decimal_of(type).value_or(type.scalar);
  } else if (const Temporal* temporal = temporal_of(type)) {
    type.temporal_type = temporal->type;
    type.units_per_millisecond = temporal->units_per_millisecond;
    if (temporal->units_per_millisecond == 1) type.scalar = temporal->type;
  } else if (type.kind == Kind::int32) {
    const std::string& width = type.attributes["connect.type"].text();
    type.scalar = width == "int8" ? Type::int8 : width == "int16" ? Type::int16 : Type::int32;
  }
  type.value_type = type.scalar.type();
}

}  // namespace highwater::serde::avro
