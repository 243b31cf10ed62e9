#include "sql/formats/written_type.h"

#include <array>
#include <ranges>
#include <utility>

#include "serde/cdc/types.h"
#include "sql/types/database_type.h"
#include "sql/types/microseconds.h"
#include "sql/types/sort_keys.h"

namespace highwater::sql {

enum class WrittenType : std::uint8_t {
  other,
  boolean,
  integer,
  decimal,
  floating,
  text,
  enumeration,
  uuid,
  json,
  date,
  time,
  local_time,
  instant,
  // JSON without schemas shows no more.
  json_number,
  json_string,
};

namespace {

constexpr auto written_type_names = std::to_array<std::string_view>(
    {"another type", "boolean", "an integer", "numeric", "a floating-point number", "text", "an enum", "uuid", "JSON",
     "date", "time", "timestamp", "timestamptz", "a number", "text"});

WrittenType type_in_schema(const serde::Schema& schema) {
  using enum WrittenType;
  const std::optional<cdc::TimeType> named = cdc::time_type_of(schema);
  if (named && named->kind == cdc::TimeType::Kind::duration) return other;
  if (named && named->kind == cdc::TimeType::Kind::zoned_timestamp) return instant;
  const serde::Type type = named ? cdc::model_type(*named) : schema.type();
  if (type == serde::Type::timestamp) return local_time;
  if (type == serde::Type::date) return date;
  if (type == serde::Type::time) return time;
  if (type == serde::Type::boolean) return boolean;
  if (type == serde::Type::decimal || cdc::is_variable_decimal(schema)) return decimal;
  if (serde::is_integer(type)) return integer;
  if (serde::is_float(type)) return floating;
  if (type != serde::Type::string) return other;
  if (schema.name().ends_with(".data.Enum")) return enumeration;
  if (schema.name().ends_with(".data.Uuid")) return uuid;
  return schema.name().ends_with(".data.Json") ? json : text;
}

}  // namespace

std::optional<WrittenType> type_in_event(const cdc::Member& member) {
  if (member.schema) return type_in_schema(member.schema);
  const serde::Type type = member.value.type();
  if (type == serde::Type::null) return std::nullopt;
  if (type == serde::Type::boolean) return WrittenType::boolean;
  if (type == serde::Type::string) return WrittenType::json_string;
  const bool is_number = serde::is_integer(type) || serde::is_float(type) || type == serde::Type::decimal;
  return is_number ? WrittenType::json_number : WrittenType::other;
}

bool stands_for(const Type& declared, WrittenType written) {
  using Kind = DatabaseType::Kind;
  const Kind kind = declared.database_type().kind;
  const bool is_time = declared.is(TypeKind::timestamp) || is_precise_time(declared);
  const bool is_text = declared.is(TypeKind::string) && !is_time;
  const bool is_integer = declared.is(TypeKind::integer) || declared.is(TypeKind::bigint);
  const bool may_be_any = kind == Kind::unknown || kind == Kind::mysql_text || kind == Kind::mysql_enum;
  switch (written) {
    case WrittenType::other:
      return declared.is_nested() || declared.is(TypeKind::bytes) || kind == Kind::interval;
    case WrittenType::boolean:
      return declared.is(TypeKind::boolean);
    case WrittenType::integer:
      return is_integer;
    case WrittenType::decimal:
      return declared.is(TypeKind::decimal);
    case WrittenType::floating:
      return declared.is(TypeKind::float64);
    case WrittenType::text:
      return is_text && !is_enum(declared) && !is_uuid(declared) && !is_json_text(declared);
    case WrittenType::enumeration:
      return is_text && (may_be_any || is_enum(declared));
    case WrittenType::uuid:
      return is_text && (may_be_any || is_uuid(declared));
    case WrittenType::json:
      return is_text && (may_be_any || is_json_text(declared) || kind == Kind::opaque);
    case WrittenType::date:
      return declared.is(TypeKind::date);
    case WrittenType::time:
      return declared.is(TypeKind::time);
    case WrittenType::local_time:
      return is_time && kind != Kind::instant && kind != Kind::precise_instant;
    case WrittenType::instant:
      return is_time && kind != Kind::local_time && kind != Kind::precise_local_time;
    case WrittenType::json_number:
      return !is_text && !declared.is(TypeKind::boolean);
    case WrittenType::json_string:
      return !is_integer && !declared.is(TypeKind::boolean);
  }
  return true;
}

std::string_view written_type_name(WrittenType type) { return written_type_names.at(std::to_underlying(type)); }

bool reorders_labels(const Type& declared, const serde::Schema& written) {
  if (!written || !has_labels(declared)) return false;
  std::string previous;
  for (const auto label : std::views::split(written.parameter("allowed").value_or(""), ',')) {
    const auto key = enum_sort_key({label.begin(), label.end()}, declared.database_type().labels);
    if (key && *key < previous) return true;
    previous = key.value_or(previous);
  }
  return false;
}

}  // namespace highwater::sql
