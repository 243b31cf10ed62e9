#include "connect/connectors/files/writer/partitioner.h"

#include <fmt/core.h>

#include "common/foundation/base/utf8.h"
#include "common/http/message.h"
#include "connect/api/value_text.h"
#include "serde/datetime/calendar.h"

namespace highwater::connect::storage {
namespace {

constexpr std::int64_t ms_per_hour = 3'600'000;
constexpr std::int64_t max_time_ms = 253'402'300'800'000;  // the year 10000

const Value* find_member(const Value& value, const Schema*& schema, std::string_view name) {
  if (value.type() == Type::map) return value.find(name);
  const auto index = value.type() == Type::structure ? schema->field_index(name) : std::nullopt;
  if (!index) return nullptr;
  schema = &schema->fields()[*index].schema;
  return &value[*index];
}

// A name that is no field may be a path such as "after.id". Below a null, everything is null.
Result<Value> find_field(const TypedValue& root, std::string_view path) {
  const Schema* schema = &root.schema;
  const Value* value = find_member(root.value, schema, path);
  if (value != nullptr) return *value;
  value = &root.value;
  for (const std::string_view name : http::split_list(path, '.')) {
    if (value->is_null()) break;
    value = find_member(*value, schema, name);
    if (value == nullptr) return failure(fmt::format("the value has no field {}", path));
  }
  return *value;
}

}  // namespace

Partitioner::Partitioner(Config& config)
    : extractor_(config.text("timestamp.extractor")), time_field_(config.text("timestamp.field")) {
  if (const auto zone = datetime::TimeZone::find(config.text("timezone"))) {
    zone_ = *zone;
  } else {
    config.reject("timezone", zone.error().text);
  }
  const std::string& name = config.text("partitioner.class");
  if (name.ends_with(".FieldPartitioner")) {
    fields_ = config.list("partition.field.name");
    if (fields_.empty()) config.reject("partition.field.name", "FieldPartitioner needs at least one field");
  } else if (name.ends_with(".HourlyPartitioner")) {
    read_time_keys(config, "'year'=YYYY/'month'=MM/'day'=dd/'hour'=HH", ms_per_hour);
  } else if (name.ends_with(".DailyPartitioner")) {
    read_time_keys(config, "'year'=YYYY/'month'=MM/'day'=dd", datetime::ms_per_day);
  } else if (name.ends_with(".TimeBasedPartitioner")) {
    read_time_keys(config, config.text("path.format"), config.integer("partition.duration.ms"));
  }
  if (fields_.empty() && !config.text("partition.field.name").empty())
    config.warn("partition.field.name", "has no effect unless partitioner.class is FieldPartitioner");
}

void Partitioner::read_time_keys(Config& config, std::string_view pattern, std::int64_t duration_ms) {
  if (duration_ms <= 0) return config.reject("partition.duration.ms", "TimeBasedPartitioner needs a positive duration");
  while (pattern.ends_with('/')) pattern.remove_suffix(1);
  auto compiled = datetime::DatePattern::compile(pattern, datetime::Dialect::joda);
  if (!compiled) return config.reject("path.format", compiled.error().text);
  if (!is_plain_path(compiled->format(0, zone_)))
    return config.reject("path.format", "must give a relative path without colons, such as 'year'=YYYY/'month'=MM");
  if (!config.text("locale").starts_with("en") && (pattern.contains("MMM") || pattern.contains("EEE")))
    return config.reject("locale", "names of months and days are available only in English");
  pattern_ = std::move(*compiled);
  duration_ms_ = duration_ms;
}

Result<std::int64_t> Partitioner::time_of(const Record& record, std::int64_t now_ms) const {
  if (extractor_ == "Wallclock") return now_ms;
  std::optional<std::int64_t> time = record.timestamp;
  if (extractor_ == "RecordField") {
    HW_ASSIGN(const auto value, find_field(record.value, time_field_));
    time.reset();
    if (serde::is_integer(value.type())) time = value.as_int();
    if (serde::is_temporal(value.type())) time = epoch_milliseconds(value);
    if (value.type() == Type::string) time = datetime::parse_iso_timestamp(value.as_string());
  }
  if (time && *time > -max_time_ms && *time < max_time_ms) return *time;
  return failure(extractor_ == "Record"
                     ? "the record has no usable timestamp"
                     : fmt::format("the field {} is not a time in milliseconds or ISO 8601", time_field_));
}

Result<std::string> Partitioner::directory_of(const Record& record, std::int64_t time_ms) const {
  if (uses_time())
    return pattern_.format(zone_.to_utc(datetime::floor_div(zone_.to_local(time_ms), duration_ms_) * duration_ms_),
                           zone_);
  if (fields_.empty()) return fmt::format("partition={}", record.origin->partition);
  std::string directory;
  for (const std::string& field : fields_) {
    HW_ASSIGN(const auto value, find_field(record.value, field));
    if (serde::is_container(value.type()) || value.type() == Type::bytes)
      return failure(fmt::format("cannot partition by the field {} of type {}", field, serde::type_name(value.type())));
    if (!directory.empty()) directory += '/';
    directory += escape_name(field) + "=" + (value.is_null() ? "null" : escape_name(literal_text(value)));
  }
  return directory;
}

std::string root_directory(const Config& config) {
  std::string_view root = trim(config.text("topics.dir"));
  while (root.starts_with('/')) root.remove_prefix(1);
  while (root.ends_with('/')) root.remove_suffix(1);
  return std::string(root);
}

std::string escape_name(std::string_view text) {
  constexpr std::string_view special = "\"#%'*/:=?\\\x7f{[]^";
  const bool is_dots = text == "." || text == "..";
  const bool is_text = is_utf8(text);
  std::string name;
  for (const char letter : text) {
    const auto byte = static_cast<unsigned char>(letter);
    if (is_dots || byte < 0x20 || (byte >= 0x80 && !is_text) || special.contains(letter)) {
      name += fmt::format("%{:02X}", byte);
    } else {
      name += letter;
    }
  }
  return name;
}

bool is_plain_path(std::string_view path) {
  const std::string framed = fmt::format("/{}/", path);
  return !framed.contains("//") && !framed.contains("/./") && !framed.contains("/../") && !path.contains(':') &&
         printable(path) == path;
}

}  // namespace highwater::connect::storage
