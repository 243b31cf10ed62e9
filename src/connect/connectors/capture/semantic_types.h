// Debezium's schemas for the types that Connect lacks, and the keys that choose between them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "connect/api/config.h"
#include "connect/api/record.h"

namespace highwater::connect::capture {

enum class DecimalMode : std::uint8_t { precise, floating, text };
enum class TimeMode : std::uint8_t { adaptive, adaptive_time_microseconds, connect };
// The further values of time.precision.mode, which take precedence over TimeMode.
enum class Times : std::uint8_t { by_modes, isostring, microseconds, nanoseconds };
enum class BinaryMode : std::uint8_t { bytes, base64, base64_url, hex };

struct TypeModes {
  // From decimal.handling.mode, time.precision.mode and binary.handling.mode.
  static TypeModes read(const Config& config);

  DecimalMode decimal = DecimalMode::precise;
  TimeMode time = TimeMode::adaptive;
  BinaryMode binary = BinaryMode::bytes;
};

Times read_times(const Config& config);

// `name` follows "io.debezium.", as in "time.Year".
Schema semantic_schema(Type type, std::string_view name);
// `labels` are separated by commas.
Schema enum_schema(std::string_view labels);
Schema bits_schema(std::int64_t length);
// x, y, wkb and srid.
Schema point_schema();
// wkb and srid. `kind` is Geometry or Geography.
Schema geometry_schema(const std::string& kind);
// Of float32 or float64.
Schema vector_schema(Type element);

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

// For Times other than by_modes. `noun` is Date, Time or Timestamp.
Schema times_schema(Times times, const std::string& noun);

// Adds the parameters of column.propagate.source.type, except the column's name. The type is put in upper case.
Schema with_source_type(const Schema& schema, std::string type, std::optional<std::int64_t> length = {},
                        std::optional<int> scale = {});

}  // namespace highwater::connect::capture
