#include "connect/connectors/iceberg/table/partition_spec.h"

#include <fmt/core.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "connect/api/config.h"
#include "connect/api/value_text.h"
#include "serde/datetime/calendar.h"

namespace highwater::connect::iceberg {
namespace {

using Function = Transform::Function;
using datetime::floor_div;
using serde::Decimal;

constexpr std::string_view function_names[] = {"identity", "year", "month",  "day",
                                               "hour",     "void", "bucket", "truncate"};
constexpr std::int32_t first_partition_field_id = 1000;
constexpr std::int64_t micros_per_hour = 3'600'000'000;

std::optional<Transform> make_transform(std::string_view name, std::optional<std::string_view> width) {
  const auto* found = std::ranges::find(function_names, name);
  if (found == std::end(function_names)) return std::nullopt;
  const Transform transform{static_cast<Function>(found - std::begin(function_names)),
                            whole_number<std::int32_t>(trim(width.value_or(""))).value_or(0)};
  const bool is_valid = transform.function >= Function::bucket ? transform.width > 0 : !width;
  return is_valid ? std::optional(transform) : std::nullopt;
}

std::optional<Transform> parse_transform(std::string_view text) {
  const std::size_t bracket = text.find('[');
  if (bracket == std::string_view::npos || !text.ends_with(']')) return make_transform(text, std::nullopt);
  return make_transform(text.substr(0, bracket), text.substr(bracket + 1, text.size() - bracket - 2));
}

Result<PartitionTerm> parse_term(std::string_view text) {
  const std::size_t open = text.find('(');
  if (open == std::string_view::npos && !text.empty()) return PartitionTerm{.column = std::string(text)};
  if (text.ends_with(')')) {
    std::string_view name = trim(text.substr(0, open));
    if (name.ends_with('s')) name.remove_suffix(1);
    const std::string_view arguments = text.substr(open + 1, text.size() - open - 2);
    const std::size_t comma = arguments.find(',');
    const auto transform =
        make_transform(name, arguments.contains(',') ? std::optional(arguments.substr(comma + 1)) : std::nullopt);
    const std::string_view column = trim(arguments.substr(0, comma));
    if (transform && !column.empty()) return PartitionTerm{std::string(column), *transform};
  }
  return failure(fmt::format(
      "'{}' is none of COLUMN, year(COLUMN), month(COLUMN), day(COLUMN), hour(COLUMN), bucket(COLUMN, N) and "
      "truncate(COLUMN, N)",
      text));
}

bool accepts(Transform transform, const Field& source) {
  const auto is = [&](auto... listed) { return ((source.kind == listed) || ...); };
  if (transform.function == Function::hour) return source.is_timestamp();
  if (transform.is_temporal()) return source.is_timestamp() || is(Kind::date);
  if (transform.function == Function::truncate)
    return is(Kind::int32, Kind::int64, Kind::decimal, Kind::string, Kind::binary);
  if (transform.function == Function::bucket && is(Kind::boolean, Kind::float32, Kind::float64)) return false;
  return source.is_primitive();
}

Result<PartitionField> bind(Transform transform, std::int32_t source_id, const TableSchema& schema, std::int32_t id,
                            std::string name) {
  PartitionField field{.transform = transform, .source_path = path_to(schema.root, source_id)};
  const Field* source = &schema.root;
  for (const std::size_t index : field.source_path) source = &source->children[index];
  if (field.source_path.empty() && transform.function != Function::always_null)
    return failure(fmt::format("the partition field {} has no source column", printable(name)));
  field.source = field.source_path.empty() ? Field{.id = source_id, .kind = Kind::int32} : *source;
  if (!accepts(transform, field.source)) {
    return failure(fmt::format("the transform {} does not apply to the column {} of type {}", transform.text(),
                               printable(source->name), source->type_name()));
  }
  field.result = field.source;
  if (transform.is_temporal() || transform.function == Function::bucket)
    field.result = {.kind = transform.function == Function::day ? Kind::date : Kind::int32};
  field.result.id = id;
  field.result.name = std::move(name);
  return field;
}

Value truncated(const Field& type, const Value& value, std::int32_t width) {
  if (type.kind == Kind::binary) return Value::bytes(value.as_string().substr(0, static_cast<std::size_t>(width)));
  if (type.kind == Kind::string) {
    const std::string_view text = value.as_string();
    std::size_t end = 0;
    for (std::int32_t points = 0; end < text.size(); ++end)
      if ((text[end] & 0xc0) != 0x80 && points++ == width) break;
    return Value::string(text.substr(0, end));
  }
  if (type.kind == Kind::decimal) {
    const Decimal number = value.as_decimal(), step(width, type.scale);
    const Decimal rest = number.remainder(step).value_or(Decimal());
    const Decimal result = number - (rest.sign() < 0 ? rest + step : rest);
    return result.precision() <= type.length ? Value::decimal(result) : Value();
  }
  const std::int64_t rest = datetime::floor_mod(value.as_int(), width);
  if (value.as_int() < (type.kind == Kind::int32 ? INT32_MIN : INT64_MIN) + rest) return {};
  return Value::integer(value.type(), value.as_int() - rest);
}

std::int64_t temporal_unit(Function function, const Field& type, std::int64_t number) {
  if (function == Function::hour) return floor_div(number, micros_per_hour);
  const std::int64_t days = type.kind == Kind::date ? number : floor_div(number, 24 * micros_per_hour);
  if (function == Function::day) return days;
  const datetime::CivilDate date = datetime::civil_from_days(days);
  return function == Function::year ? date.year - 1970 : ((date.year - 1970) * 12) + date.month - 1;
}

// Null if the result is out of range.
Value transformed(const PartitionField& field, const Value& value) {
  const auto [function, width] = field.transform;
  if (function == Function::identity) return value;
  if (function == Function::truncate) return truncated(field.source, value, width);
  if (field.source.is_nanos) {
    // The transforms of nanoseconds are those of microseconds.
    const PartitionField micros{.transform = field.transform, .source = {.kind = field.source.kind}};
    return transformed(micros, Value::int64(floor_div(value.as_int(), 1000)));
  }
  if (function == Function::bucket) {
    // An int hashes like a long, so that a promoted column keeps its buckets.
    const bool is_int = field.source.kind == Kind::int32 || field.source.kind == Kind::date;
    return Value::int32((murmur3(to_bound(is_int ? Field{.kind = Kind::int64} : field.source, value)) & INT32_MAX) %
                        width);
  }
  const std::int64_t unit = temporal_unit(function, field.source, value.as_int());
  return std::in_range<std::int32_t>(unit) ? Value::int32(static_cast<std::int32_t>(unit)) : Value();
}

std::string readable(const PartitionField& field, const Value& value) {
  if (value.is_null()) return "null";
  const std::int64_t number = value.as_int();
  const Function function = field.transform.function;
  if (function == Function::year) return std::to_string(1970 + number);
  if (function == Function::month)
    return fmt::format("{}-{:02}", 1970 + floor_div(number, 12), datetime::floor_mod(number, 12) + 1);
  if (function == Function::hour)
    return fmt::format("{}-{:02}", datetime::format_iso_date(floor_div(number, 24)), datetime::floor_mod(number, 24));
  if (field.result.kind == Kind::date) return datetime::format_iso_date(number);
  return literal_text(value);
}

std::string safe_name(std::string text) {
  constexpr std::size_t max_bytes = 48;
  text.resize(std::min(text.size(), max_bytes));
  for (char& letter : text) {
    const bool is_safe = (letter >= '0' && letter <= '9') || ((letter | 0x20) >= 'a' && (letter | 0x20) <= 'z');
    if (!is_safe && letter != '-' && letter != '.') letter = '_';
  }
  return text;
}

}  // namespace

std::int32_t murmur3(std::string_view bytes) {
  const auto scrambled = [](std::string_view word) {
    std::uint32_t bits = 0;
    if (!word.empty()) std::memcpy(&bits, word.data(), word.size());
    return std::rotl(bits * 0xcc9e2d51U, 15) * 0x1b873593U;
  };
  const auto size = static_cast<std::uint32_t>(bytes.size());
  std::uint32_t hash = 0;
  for (; bytes.size() >= 4; bytes.remove_prefix(4))
    hash = (std::rotl(hash ^ scrambled(bytes.substr(0, 4)), 13) * 5) + 0xe6546b64U;
  hash ^= scrambled(bytes) ^ size;
  hash = (hash ^ hash >> 16) * 0x85ebca6bU;
  hash = (hash ^ hash >> 13) * 0xc2b2ae35U;
  return static_cast<std::int32_t>(hash ^ hash >> 16);
}

std::string Transform::text() const {
  const std::string name(function_names[std::to_underlying(function)]);
  return width > 0 ? fmt::format("{}[{}]", name, width) : name;
}

Result<std::vector<PartitionTerm>> parse_partition_terms(std::string_view text) {
  std::vector<PartitionTerm> terms;
  while (!trim(text).empty()) {
    std::size_t end = text.find_first_of(",(");
    if (end != std::string_view::npos && text[end] == '(') end = text.find(',', text.find(')', end));
    HW_ASSIGN(terms.emplace_back(), parse_term(trim(text.substr(0, end))));
    text = end == std::string_view::npos ? "" : text.substr(end + 1);
  }
  return terms;
}

Result<PartitionSpec> PartitionSpec::parse(const Json& json, const TableSchema& schema) {
  PartitionSpec spec{.id = as_id(json["spec-id"]).value_or(0)};
  for (const Json& field : json["fields"].items()) {
    const auto transform = parse_transform(field["transform"].text());
    if (!transform) return failure("the partition transform " + printable(field["transform"].text()) + " is unknown");
    if (!as_id(field["field-id"]) || !as_id(field["source-id"])) return failure("a partition field lacks an id");
    HW_ASSIGN(spec.fields.emplace_back(),
              bind(*transform, *as_id(field["source-id"]), schema, *as_id(field["field-id"]), field["name"].text()));
  }
  return spec;
}

Result<PartitionSpec> PartitionSpec::create(std::span<const PartitionTerm> terms, const TableSchema& schema) {
  constexpr std::string_view suffixes[] = {"", "_year", "_month", "_day", "_hour", "_null", "_bucket", "_trunc"};
  PartitionSpec spec;
  std::int32_t id = first_partition_field_id;
  for (const auto& [column, transform] : terms) {
    const Field* source = find_field(schema.root, column);
    if (source == nullptr) return failure(fmt::format("the record has no field {} to partition by", column));
    HW_ASSIGN(spec.fields.emplace_back(), bind(transform, source->id, schema, id++,
                                               column + std::string(suffixes[std::to_underlying(transform.function)])));
  }
  return spec;
}

Json PartitionSpec::fields_json() const {
  Json json = Json::array();
  for (const PartitionField& field : fields) {
    json.push(Json::object({{"name", field.result.name},
                            {"transform", field.transform.text()},
                            {"source-id", field.source.id},
                            {"field-id", field.result.id}}));
  }
  return json;
}

Result<Value> PartitionSpec::partition_of(const Value& row) const {
  Value partition = Value::container(serde::Type::structure, fields.size());
  auto slot = partition.mutable_items().begin();
  for (const PartitionField& field : fields) {
    Value& result = *slot++;
    const Value* source = &row;
    for (const std::size_t index : field.source_path)
      if (!source->is_null()) source = &(*source)[index];
    if (source->is_null() || field.transform.function == Function::always_null) continue;
    result = transformed(field, *source);
    if (result.is_null())
      return failure(fmt::format("the partition field {} would be beyond the range of its type", field.result.name));
  }
  return partition;
}

std::string PartitionSpec::directory_of(const Value& partition) const {
  constexpr std::size_t max_bytes = 400;
  std::string directory;
  for (std::size_t index = 0; index < fields.size() && directory.size() < max_bytes; ++index)
    directory +=
        safe_name(fields[index].result.name) + '=' + safe_name(readable(fields[index], partition[index])) + '/';
  return directory;
}

}  // namespace highwater::connect::iceberg
