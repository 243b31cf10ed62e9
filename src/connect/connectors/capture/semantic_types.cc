#include "connect/connectors/capture/semantic_types.h"

#include <cctype>

#include "common/foundation/crypto/base64.h"
#include "connect/api/scanning.h"

namespace highwater::connect::capture {

TypeModes TypeModes::read(const Config& config) {
  const std::string& decimal = config.text("decimal.handling.mode");
  const std::string& time = config.text("time.precision.mode");
  const std::string& binary = config.text("binary.handling.mode");
  TypeModes modes;
  if (decimal == "double") modes.decimal = DecimalMode::floating;
  if (decimal == "string") modes.decimal = DecimalMode::text;
  if (time == "adaptive_time_microseconds") modes.time = TimeMode::adaptive_time_microseconds;
  if (time == "connect") modes.time = TimeMode::connect;
  if (binary == "base64") modes.binary = BinaryMode::base64;
  if (binary == "base64-url-safe") modes.binary = BinaryMode::base64_url;
  if (binary == "hex") modes.binary = BinaryMode::hex;
  return modes;
}

Times read_times(const Config& config) {
  const std::string& mode = config.text("time.precision.mode");
  if (mode == "isostring") return Times::isostring;
  return mode == "microseconds" ? Times::microseconds : mode == "nanoseconds" ? Times::nanoseconds : Times::by_modes;
}

Schema semantic_schema(Type type, std::string_view name) {
  return Schema(type).with_name("io.debezium." + std::string(name)).with_version(1);
}

Schema enum_schema(std::string_view labels) {
  return semantic_schema(Type::string, "data.Enum").with_parameter("allowed", std::string(labels));
}

Schema bits_schema(std::int64_t length) {
  return semantic_schema(Type::bytes, "data.Bits").with_parameter("length", std::to_string(length));
}

Schema point_schema() {
  return Schema::structure({{"x", Type::float64},
                            {"y", Type::float64},
                            {"wkb", Schema(Type::bytes).optional()},
                            {"srid", Schema(Type::int32).optional()}})
      .with_name("io.debezium.data.geometry.Point")
      .with_version(1)
      .with_doc("Geometry (POINT)");
}

Schema geometry_schema(const std::string& kind) {
  return Schema::structure({{"wkb", Type::bytes}, {"srid", Schema(Type::int32).optional()}})
      .with_name("io.debezium.data.geometry." + kind)
      .with_version(1)
      .with_doc(kind);
}

Schema vector_schema(Type element) {
  return Schema::array(element)
      .with_name(element == Type::float32 ? "io.debezium.data.FloatVector" : "io.debezium.data.DoubleVector")
      .with_version(1);
}

Schema decimal_schema(DecimalMode mode, int precision, int scale) {
  if (mode == DecimalMode::precise) return Schema::decimal(precision, scale);
  return mode == DecimalMode::text ? Type::string : Type::float64;
}

Schema binary_schema(BinaryMode mode) { return mode == BinaryMode::bytes ? Type::bytes : Type::string; }

Value binary_value(BinaryMode mode, std::string_view bytes) {
  if (mode == BinaryMode::bytes) return Value::bytes(bytes);
  if (mode == BinaryMode::base64) return Value::string(crypto::encode_base64(bytes));
  std::string text;
  if (mode == BinaryMode::base64_url) {
    text = crypto::encode_base64url(bytes);
    text.append((4 - (text.size() % 4)) % 4, '=');
  } else {
    append_hex(text, bytes);
  }
  return Value::string(text);
}

Schema date_schema(TimeMode mode) {
  return mode == TimeMode::connect ? Type::date : semantic_schema(Type::int32, "time.Date");
}

TimeSchema time_schema(TimeMode mode, int digits) {
  if (mode == TimeMode::connect) return {Type::time, 1000};
  if (mode == TimeMode::adaptive && digits <= 3) return {semantic_schema(Type::int32, "time.Time"), 1000};
  return {semantic_schema(Type::int64, "time.MicroTime")};
}

TimeSchema timestamp_schema(TimeMode mode, int digits) {
  if (mode == TimeMode::connect) return {Type::timestamp, 1000};
  if (digits <= 3) return {semantic_schema(Type::int64, "time.Timestamp"), 1000};
  return {semantic_schema(Type::int64, "time.MicroTimestamp")};
}

Schema times_schema(Times times, const std::string& noun) {
  if (times == Times::isostring) return semantic_schema(Type::string, "time.Iso" + noun);
  if (noun == "Date") return date_schema(TimeMode::adaptive);
  return semantic_schema(Type::int64, (times == Times::microseconds ? "time.Micro" : "time.Nano") + noun);
}

Schema with_source_type(const Schema& schema, std::string type, std::optional<std::int64_t> length,
                        std::optional<int> scale) {
  const std::string prefix = "__debezium.source.column.";
  for (char& letter : type) letter = static_cast<char>(std::toupper(static_cast<unsigned char>(letter)));
  Schema named = schema.with_parameter(prefix + "type", type);
  if (length) named = named.with_parameter(prefix + "length", std::to_string(*length));
  return scale ? named.with_parameter(prefix + "scale", std::to_string(*scale)) : named;
}

}  // namespace highwater::connect::capture
