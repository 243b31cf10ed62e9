#include "connect/connectors/iceberg/scan/columns.h"

#include <fmt/core.h>

#include <chrono>
#include <optional>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "connect/api/config.h"
#include "connect/api/scanning.h"
#include "connect/connectors/iceberg/table/defaults.h"

namespace highwater::connect::iceberg_scan {
namespace {

// By the name up to its parameters.
constexpr std::pair<std::string_view, ColumnType> column_types[] = {
    {"boolean", ColumnType::boolean},
    {"int", ColumnType::integer},
    {"long", ColumnType::integer},
    {"float", ColumnType::float32},
    {"double", ColumnType::float64},
    {"decimal", ColumnType::decimal},
    {"date", ColumnType::date},
    {"time", ColumnType::time},
    {"timestamp", ColumnType::timestamp},
    {"timestamptz", ColumnType::timestamptz},
    {"timestamp_ns", ColumnType::timestamp_ns},
    {"timestamptz_ns", ColumnType::timestamptz_ns},
    {"string", ColumnType::string},
    {"uuid", ColumnType::uuid},
    {"binary", ColumnType::binary},
    {"fixed", ColumnType::binary},
    {"geometry", ColumnType::binary},
    {"geography", ColumnType::binary},
    {"struct", ColumnType::structure},
    {"list", ColumnType::list},
    {"map", ColumnType::map},
};

Result<Column> parse_column(const std::string& name, const Json& id, const Json& type) {
  const auto number = whole_number<std::int32_t>(id.text());
  if (!number) return failure(fmt::format("the column {} has no id", printable(name)));
  Column column{.id = *number, .name = name, .type = ColumnType::unsupported};
  column.type_name = type.is_object() ? type["type"].text() : type.text();
  const std::string_view text = column.type_name;
  for (const auto& [known, value] : column_types)
    if (known == text.substr(0, text.find_first_of("(["))) column.type = value;
  if (column.type == ColumnType::decimal) {
    const std::string_view scale = text.substr(text.find_last_of(", ") + 1);
    column.scale = whole_number<std::uint8_t>(scale.substr(0, scale.find(')'))).value_or(0);
  } else if (column.type == ColumnType::structure) {
    HW_ASSIGN(column.children, parse_columns(type));
  } else if (column.type == ColumnType::list || column.type == ColumnType::map) {
    for (const std::string part : {"element", "key", "value"}) {
      if ((part == "element") != (column.type == ColumnType::list)) continue;
      HW_ASSIGN(column.children.emplace_back(), parse_column(part, type[part + "-id"], type[part]));
    }
  }
  return column;
}

// The digits at a fixed place of a date or time.
std::optional<unsigned> digits_at(std::string_view text, std::size_t start, std::size_t count) {
  return start + count <= text.size() ? whole_number<unsigned>(text.substr(start, count)) : std::nullopt;
}

// Of 2017-11-16.
std::optional<std::int64_t> parse_days(std::string_view text) {
  const auto year = digits_at(text, 0, 4), month = digits_at(text, 5, 2), day = digits_at(text, 8, 2);
  if (!year || !month || !day) return std::nullopt;
  const std::chrono::year_month_day date(std::chrono::year(static_cast<int>(*year)), std::chrono::month(*month),
                                         std::chrono::day(*day));
  if (!date.ok()) return std::nullopt;
  return std::chrono::sys_days(date).time_since_epoch().count();
}

// Of 22:31, 22:31:08 or 22:31:08.123456789.
std::optional<std::int64_t> parse_nanoseconds(std::string_view text) {
  constexpr std::string_view midnight = "00:00:00.000000000";
  if (text.size() > midnight.size()) return std::nullopt;
  const std::string full = std::string(text).append(midnight.substr(text.size()));
  const auto hour = digits_at(full, 0, 2), minute = digits_at(full, 3, 2), second = digits_at(full, 6, 2),
             fraction = digits_at(full, 9, 9);
  if (!hour || !minute || !second || !fraction) return std::nullopt;
  return std::int64_t{(*hour * 60 + *minute) * 60 + *second} * 1'000'000'000 + *fraction;
}

std::optional<std::int64_t> parse_time(ColumnType type, std::string_view text) {
  if (type == ColumnType::date) return parse_days(text);
  const bool has_date = type != ColumnType::time;
  if (has_date && text.size() < 11) return std::nullopt;
  if (text.ends_with("+00:00")) text.remove_suffix(6);
  const auto days = has_date ? parse_days(text) : 0;
  const auto nanoseconds = parse_nanoseconds(has_date ? text.substr(text.find('T') + 1) : text);
  const std::int64_t unit = type == ColumnType::timestamp_ns || type == ColumnType::timestamptz_ns ? 1 : 1000;
  std::int64_t result = 0;
  if (!days || !nanoseconds || __builtin_mul_overflow(*days, 86'400'000'000'000 / unit, &result) ||
      __builtin_add_overflow(result, *nanoseconds / unit, &result))
    return std::nullopt;
  return result;
}

// The JSON single-value serialization (appendix D).
std::optional<Value> from_json(const Column& column, const Json& json) {
  if (json.is_null()) return Value();
  switch (column.type) {
    case ColumnType::boolean:
      return json.as_bool().transform(Value::boolean);
    case ColumnType::integer:
      return json.as_int().transform(Value::int64);
    case ColumnType::float32:
      return json.as_double().transform([](double number) { return Value::float32(static_cast<float>(number)); });
    case ColumnType::float64:
      return json.as_double().transform(Value::float64);
    case ColumnType::decimal:
      return serde::Decimal::parse(json.text()).transform(Value::decimal);
    case ColumnType::date:
    case ColumnType::time:
    case ColumnType::timestamp:
    case ColumnType::timestamptz:
    case ColumnType::timestamp_ns:
    case ColumnType::timestamptz_ns:
      return parse_time(column.type, json.text()).transform(Value::int64);
    case ColumnType::string:
      return Value::string(json.text());
    case ColumnType::uuid:
    case ColumnType::binary:
      return bytes_of_hex(replace_all(json.text(), "-", "")).transform(Value::bytes);
    case ColumnType::structure:
    case ColumnType::list:
    case ColumnType::map:
      return iceberg::parse_nested(column.type == ColumnType::structure ? serde::Type::structure
                                   : column.type == ColumnType::list    ? serde::Type::array
                                                                        : serde::Type::map,
                                   column.children, json, from_json,
                                   [](const Column& child) { return child.initial_default; });
    case ColumnType::unsupported:
      break;
  }
  return std::nullopt;
}

}  // namespace

Result<std::vector<Column>> parse_columns(const Json& schema) {
  std::vector<Column> columns;
  for (const Json& field : schema["fields"].items()) {
    HW_ASSIGN(columns.emplace_back(), parse_column(field["name"].text(), field["id"], field["type"]));
    columns.back().initial_default = field["initial-default"];
  }
  return columns;
}

Result<Value> default_of(const Column& column) {
  if (auto value = from_json(column, column.initial_default)) return std::move(*value);
  return failure(fmt::format("the initial default of the column {} cannot be read", printable(column.name)));
}

}  // namespace highwater::connect::iceberg_scan
