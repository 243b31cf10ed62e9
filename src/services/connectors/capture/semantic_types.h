// Debezium's schemas for the types that Connect lacks, and the keys that choose between them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "services/connect/api/config.h"
#include "services/connect/api/record.h"

namespace highwater::connect::capture {

enum class DecimalMode : std::uint8_t { precise, floating, text };
enum class TimeMode : std::uint8_t { adaptive, adaptive_time_microseconds, connect };
enum class BinaryMode : std::uint8_t { bytes, base64, base64_url, hex };

struct TypeModes {
  // From decimal.handling.mode, time.precision.mode and binary.handling.mode.
  static TypeModes read(const Config& config);

  DecimalMode decimal = DecimalMode::precise;
  TimeMode time = TimeMode::adaptive;
  BinaryMode binary = BinaryMode::bytes;
};

// `name` follows "io.debezium.", as in "time.Year".
Schema semantic_schema(Type type, std::string_view name);
// `labels` are separated by commas.
Schema enum_schema(std::string_view labels);
Schema bits_schema(std::int64_t length);
// x, y, wkb and srid.
Schema point_schema();

Schema decimal_schema(DecimalMode mode, int precision, int scale);

Schema binary_schema(BinaryMode mode);
Value binary_value(BinaryMode mode, std::string_view bytes);

struct TimeSchema {
  Schema schema;
  std::int64_t unit_us = 1;  // microseconds in a unit of its values
};
// Its values are days.
Schema date_schema(TimeMode mode);
// `digits` are those of the column's fraction of a second.
TimeSchema time_schema(TimeMode mode, int digits);
TimeSchema timestamp_schema(TimeMode mode, int digits);

// Adds the parameters of column.propagate.source.type, except the column's name. The type is put in upper case.
Schema with_source_type(const Schema& schema, std::string type, std::optional<std::int64_t> length = {},
                        std::optional<int> scale = {});

}  // namespace highwater::connect::capture
