#include "serde/protobuf/known_types.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <initializer_list>

#include "common/foundation/base/try.h"
#include "serde/plain/conversion.h"

namespace highwater::serde::protobuf {
namespace {

constexpr std::int64_t nanos_per_milli = 1'000'000;

// Fields 1 and up; zeros are left out.
void write_numbers(std::string& out, std::initializer_list<std::int64_t> numbers, std::uint32_t first = 1) {
  for (const std::int64_t number : numbers) {
    if (number != 0) {
      write_tag(out, first, WireType::varint);
      write_varint(out, static_cast<std::uint64_t>(number));
    }
    ++first;
  }
}

Result<Value> date_of_parts(std::int32_t year, std::int32_t month, std::int32_t day) {
  using namespace std::chrono;
  if (year < 0 || year > 9999 || month < 0 || month > 12 || day < 0 || day > 31)
    return record_error("the date is invalid");
  // A month or day of 0 means that it is not specified.
  const year_month_day date = std::chrono::year(year) / std::max(month, 1) / std::max(day, 1);
  if (!date.ok()) return record_error("the date is invalid");
  return Value::date(sys_days(date).time_since_epoch().count());
}

Result<void> write_date(std::int64_t days, std::string& out) {
  if (days < -719'162 || days > 2'932'896) return record_error("the date is not within the years 1 to 9999");
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(days))};
  write_numbers(
      out, {static_cast<int>(date.year()), static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day())});
  return {};
}

Result<void> write_decimal(const Value& value, const Schema& schema, const CodecOptions& options, std::string& out) {
  const auto parsed = value.type() == Type::string ? Decimal::parse(value.as_string()) : std::nullopt;
  const Value given = parsed ? Value::decimal(*parsed) : value;
  const auto exact = is_float(given.type()) ? Decimal::from_double(given.as_double()) : given.as_decimal();
  const auto number = convert_scalar(given, schema ? schema : Schema::decimal(0, exact ? exact->scale() : 0), options);
  if (!number) return std::unexpected(number.error());
  const Decimal decimal = number->as_decimal();
  write_tag(out, 1, WireType::delimited);
  write_payload(out, {.type = WireType::delimited, .bytes = decimal.to_bytes()});
  write_numbers(out, {decimal.precision(), decimal.scale()}, 2);
  return {};
}

}  // namespace

Known known_type(const pb::Descriptor& message) {
  const std::string& name = message.full_name();
  if (message.file()->name() == "google/protobuf/wrappers.proto") return Known::wrapper;
  if (name == "google.protobuf.Timestamp" && message.field_count() == 2) return Known::timestamp;
  if (name == "google.type.Date" && message.field_count() == 3) return Known::date;
  if (name == "google.type.TimeOfDay" && message.field_count() == 4) return Known::time;
  return name == "confluent.type.Decimal" && message.field_count() == 3 ? Known::decimal : Known::none;
}

bool has_json_form(const pb::Descriptor& message) {
  constexpr std::string_view files[] = {"google/protobuf/any.proto", "google/protobuf/duration.proto",
                                        "google/protobuf/field_mask.proto", "google/protobuf/struct.proto",
                                        "google/protobuf/timestamp.proto"};
  return message.containing_type() == nullptr && std::ranges::find(files, message.file()->name()) != std::end(files);
}

bool is_well_known(const pb::Descriptor& message) {
  return message.well_known_type() != pb::Descriptor::WELLKNOWNTYPE_UNSPECIFIED;
}

const pb::Descriptor* packed_type(const pb::DescriptorPool& pool, std::string_view type_url) {
  const pb::Descriptor* type = pool.FindMessageTypeByName(std::string(type_url.substr(type_url.rfind('/') + 1)));
  return type == nullptr || is_well_known(*type) ? nullptr : type;
}

bool is_map_field(const pb::FieldDescriptor& field) {
  const pb::Descriptor* entry = field.message_type();
  return field.is_repeated() && entry != nullptr && entry->name().ends_with("Entry") && entry->field_count() == 2 &&
         entry->real_oneof_decl_count() == 0 && entry->field(0)->name() == "key" &&
         entry->field(1)->name() == "value" && !entry->field(0)->is_repeated();
}

WireType wire_type_of(const pb::FieldDescriptor& field) {
  using enum pb::FieldDescriptor::Type;
  const auto type = field.type();
  if (type == TYPE_STRING || type == TYPE_BYTES || type == TYPE_MESSAGE) return WireType::delimited;
  if (type == TYPE_DOUBLE || type == TYPE_FIXED64 || type == TYPE_SFIXED64) return WireType::fixed64;
  if (type == TYPE_FLOAT || type == TYPE_FIXED32 || type == TYPE_SFIXED32) return WireType::fixed32;
  return type == TYPE_GROUP ? WireType::group : WireType::varint;
}

std::string union_field_name(const pb::OneofDescriptor& oneof) {
  return oneof.name() + "_" + std::to_string(oneof.index());
}

Result<Value> read_known(Known type, std::string_view bytes) {
  std::array<WireField, 5> fields;
  for (WireField field; !bytes.empty();) {
    if (!read_field(bytes, field)) return record_error("the message is malformed or truncated");
    if (field.number < fields.size()) fields[field.number] = field;
  }
  const auto part = [&](std::size_t number) { return static_cast<std::int32_t>(fields[number].bits); };
  if (type == Known::date) return date_of_parts(part(1), part(2), part(3));
  if (type == Known::decimal) {
    const auto number =
        Decimal::from_bytes(fields[1].bytes.empty() ? std::string_view("\0", 1) : fields[1].bytes, part(3));
    if (!number) return record_error("the decimal has too many digits");
    return Value::decimal(*number);
  }
  if (type == Known::time) {
    const std::int64_t millis =
        ((std::int64_t{part(1)} * 60 + part(2)) * 60 + part(3)) * 1000 + part(4) / nanos_per_milli;
    if (!fits(Type::time, millis)) return record_error("the time of day is invalid");
    return Value::time(millis);
  }
  std::int64_t millis = 0;
  if (__builtin_mul_overflow(static_cast<std::int64_t>(fields[1].bits), 1000, &millis) ||
      __builtin_add_overflow(millis, part(2) / nanos_per_milli, &millis))
    return record_error("the timestamp is out of range");
  return Value::timestamp(millis);
}

Result<Value> read_microseconds(Known type, std::string_view bytes) {
  HW_ASSIGN(const Value millis, read_known(type, bytes));
  const std::uint32_t nanos_number = type == Known::time ? 4 : 2;
  std::int32_t nanos = 0;
  for (WireField field; !bytes.empty() && read_field(bytes, field);)
    if (field.number == nanos_number) nanos = static_cast<std::int32_t>(field.bits);
  std::int64_t micros = 0;
  if (__builtin_mul_overflow(millis.as_int(), 1000, &micros) ||
      __builtin_add_overflow(micros, nanos % nanos_per_milli / 1000, &micros))
    return record_error("the timestamp is out of range");
  return Value::int64(micros);
}

Result<void> write_known(Known type, const Value& value, const Schema& schema, const CodecOptions& options,
                         std::string& out) {
  if (type == Known::decimal) return write_decimal(value, schema, options, out);
  const auto converted = convert_scalar(value, schema, options);
  if (!converted) return std::unexpected(converted.error());
  const std::int64_t number = converted->as_int();
  if (type == Known::date) return write_date(number, out);
  const std::int64_t seconds = number / 1000 - (number % 1000 < 0 ? 1 : 0);
  const std::int64_t nanos = (number % 1000 + 1000) % 1000 * nanos_per_milli;
  type == Known::time ? write_numbers(out, {seconds / 3600, seconds / 60 % 60, seconds % 60, nanos})
                      : write_numbers(out, {seconds, nanos});
  return {};
}

}  // namespace highwater::serde::protobuf
