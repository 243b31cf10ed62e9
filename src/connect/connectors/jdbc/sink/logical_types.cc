#include "connect/connectors/jdbc/sink/logical_types.h"

#include <algorithm>
#include <array>

#include "common/foundation/base/whole_number.h"
#include "serde/cdc/types.h"
#include "serde/plain/avro_logical_type.h"

namespace highwater::connect::jdbc_sink {
namespace {

// Enum and EnumSet are not MySQL's ENUM and SET, which would refuse a member that the source adds later.
constexpr std::array<LogicalType, 29> debezium_types{{
    {"time.Date", "date", "date", Form::date},
    {"time.Time", "time", "time(6)", Form::time, 1000},
    {"time.MicroTime", "time", "time(6)", Form::time, micro},
    {"time.NanoTime", "time", "time(6)", Form::time, 1000 * micro},
    {"time.Timestamp", "timestamp", "datetime(6)", Form::timestamp, 1000},
    {"time.MicroTimestamp", "timestamp", "datetime(6)", Form::timestamp, micro},
    {"time.NanoTimestamp", "timestamp", "datetime(6)", Form::timestamp, 1000 * micro},
    {"time.MicroDuration", "interval", "bigint", Form::duration},
    {"time.ZonedTimestamp", "timestamptz", "timestamp(6)", Form::zoned_timestamp},
    {"time.IsoDate", "date", "date", Form::local_text},
    {"time.IsoTime", "time", "time(6)", Form::local_text},
    {"time.IsoTimestamp", "timestamp", "datetime(6)", Form::local_text},
    {"time.Interval", "interval", "text"},
    {"time.ZonedTime", "timetz", "varchar(32)"},
    {"time.Year", nullptr, "year", Form::year},
    {"data.Uuid", "uuid", "varchar(36)"},
    {"data.Json", "json", "json"},
    {"data.Xml", "xml", "longtext"},
    {"data.Enum", nullptr, "text"},
    {"data.EnumSet", nullptr, "text"},
    {"data.VariableScaleDecimal", "numeric", "decimal(65,30)", Form::variable_decimal},
    {"data.Bits", "varbit", "longblob", Form::bits},
    {"data.geometry.Point", "point", "point", Form::point},
    {"data.geometry.Geometry", nullptr, "geometry", Form::geometry, 1, "geometry"},
    {"data.geometry.Geography", nullptr, "geometry", Form::geometry, 1, "geography"},
    {"data.Ltree", nullptr, "longtext", Form::plain, 1, "ltree"},
    // Debezium creates halfvec for it, which would round MySQL's vectors.
    {"data.FloatVector", nullptr, "json", Form::vector, 1, "vector"},
    {"data.DoubleVector", nullptr, "json", Form::vector, 1, "vector"},
    {"data.SparseDoubleVector", nullptr, "json", Form::sparse_vector, 1, "sparsevec"},
}};

// Those that are finer than Connect's own types, so that they arrive as numbers with a parameter.
constexpr std::array<LogicalType, 5> avro_types{{
    {"time-micros", "time", "time(6)", Form::time, micro},
    {"timestamp-micros", "timestamp", "datetime(6)", Form::timestamp, micro, nullptr, true},
    {"timestamp-nanos", "timestamp", "datetime(6)", Form::timestamp, 1000 * micro, nullptr, true},
    {"local-timestamp-micros", "timestamp", "datetime(6)", Form::timestamp, micro},
    {"local-timestamp-nanos", "timestamp", "datetime(6)", Form::timestamp, 1000 * micro},
}};

const LogicalType* find_avro_type(const Schema& schema) {
  const auto name = schema.type() == Type::int64 ? schema.parameter(serde::avro_logical_type_parameter) : std::nullopt;
  const auto* found = name ? std::ranges::find(avro_types, *name, &LogicalType::name) : avro_types.end();
  return found == avro_types.end() ? nullptr : found;
}

// A record brings its own schema, so a name may come with any type.
bool has_form(Type type, Form form) {
  if (form == Form::plain || form == Form::zoned_timestamp || form == Form::local_text) return type == Type::string;
  if (form == Form::vector) return type == Type::array;
  if (form == Form::bits) return type == Type::bytes;
  const bool is_struct =
      form == Form::variable_decimal || form == Form::point || form == Form::geometry || form == Form::sparse_vector;
  return is_struct ? type == Type::structure : serde::is_integer(type);
}

}  // namespace

const LogicalType* find_logical_type(const Schema& schema) {
  constexpr std::string_view prefix = "io.debezium.";
  if (!schema.name().starts_with(prefix)) return find_avro_type(schema);
  for (const LogicalType& type : debezium_types)
    if (std::string_view(schema.name()).substr(prefix.size()) == type.name && has_form(schema.type(), type.form))
      return &type;
  return nullptr;
}

const LogicalType* logical_type(const Schema& schema, const Options& options) {
  const LogicalType* type = find_logical_type(schema);
  if (type == nullptr || options.is_debezium || type == find_avro_type(schema)) return type;
  const bool is_time = type->name.starts_with("time.") && type->form != Form::year;
  return is_time || type->form == Form::variable_decimal ? type : nullptr;
}

bool keeps_encoding(const Schema& schema, ColumnContent column, const Options& options) {
  if (column == ColumnContent::other) return false;
  if (schema.type() == Type::array) return keeps_encoding(schema.element(), column, options);
  if (find_avro_type(schema) != nullptr) return column == ColumnContent::numbers;
  if (options.is_debezium) return false;
  return (column == ColumnContent::text || serde::is_integer(schema.type())) &&
         logical_type(schema, options) != nullptr;
}

Schema without_logical_type(const Schema& schema) {
  if (schema.type() == Type::array) return Schema::array(without_logical_type(schema.element()));
  return find_avro_type(schema) != nullptr ? Schema(Type::int64) : schema.with_name("");
}

bool exceeds_day(const Value& value, const Schema& schema) {
  const LogicalType* type = find_logical_type(schema);
  return type != nullptr && type->form == Form::time && !value.is_null() &&
         (value.as_int() < 0 || value.as_int() > 86'400 * type->per_second);
}

bool holds_text(const Schema& bytes) {
  const auto type = bytes.parameter(source_type_parameter);
  return type && !type->ends_with("BYTEA") && !type->ends_with("BIT") && !type->ends_with("BLOB") &&
         !type->ends_with("BINARY");
}

std::optional<std::size_t> fixed_length(const Schema& bits) {
  const auto length = whole_number<std::size_t>(bits.parameter("length").value_or(""));
  if (length == std::size_t{INT32_MAX} || bits.parameter(source_type_parameter).value_or("").ends_with("VARBIT"))
    return std::nullopt;
  return length;
}

Result<serde::Decimal> variable_decimal(const Value& value) {
  const auto number = cdc::variable_decimal(value);
  if (!number) return failure("it is not a decimal number, or has too many digits");
  return *number;
}

std::string_view local_text(const Value& value) {
  const std::string_view text = value.as_string();
  return text.substr(0, text.size() - (text.ends_with('Z') ? 1 : 0));
}

}  // namespace highwater::connect::jdbc_sink
