#include "sql/types/postgres_time.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/foundation/base/text.h"
#include "serde/datetime/calendar.h"
#include "sql/types/database_type.h"
#include "sql/types/microseconds.h"

namespace highwater::sql {
namespace {

std::optional<TimeZone> zone_with_id(std::string_view id) {
  Result<TimeZone> zone = TimeZone::find(id);
  return zone ? std::optional(std::move(*zone)) : std::nullopt;
}

// PostgreSQL ignores the case. This restores the usual one, as in America/New_York and US/Pacific.
std::optional<TimeZone> region_named(std::string_view name) {
  if (std::optional<TimeZone> zone = zone_with_id(name)) return zone;
  const std::string upper = upper_case(name);
  std::string id = lower_case(name);
  for (std::size_t i = 0; i < std::min(id.size(), upper.size()); ++i)
    if (i == 0 || std::string_view("/_-").contains(id[i - 1]) || (i == 1 && upper.starts_with("US/"))) id[i] = upper[i];
  return zone_with_id(id);
}

// "+2" or "-05:30"
bool is_zone_offset(std::string_view text) {
  const std::string_view hours = text.substr(0, text.find(':'));
  return (text.starts_with('+') || text.starts_with('-')) && hours.size() <= 3 &&
         text.find_first_not_of("0123456789:", 1) == std::string_view::npos;
}

// As in POSIX: a name of at least three letters, and the offset west of Greenwich, as in JST-9 and EST5.
std::optional<TimeZone> posix_zone(std::string_view name) {
  const std::size_t letters = upper_case(name).find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ");
  if (letters < 3 || letters == std::string_view::npos) return std::nullopt;
  const std::string_view offset = name.substr(letters);
  return find_named_zone((offset.starts_with('+') || offset.starts_with('-') ? "UTC" : "UTC+") + std::string(offset));
}

// The most common of PostgreSQL's default abbreviations. Empty for any other name.
std::string_view offset_of_abbreviation(std::string_view name) {
  constexpr std::pair<std::string_view, std::string_view> offsets[] = {
      {"HST", "-10"}, {"AKST", "-9"},  {"AKDT", "-8"},  {"PST", "-8"},   {"PDT", "-7"},  {"MST", "-7"},
      {"MDT", "-6"},  {"CST", "-6"},   {"CDT", "-5"},   {"EST", "-5"},   {"EDT", "-4"},  {"WET", "+0"},
      {"BST", "+1"},  {"CET", "+1"},   {"CEST", "+2"},  {"EET", "+2"},   {"EEST", "+3"}, {"JST", "+9"},
      {"KST", "+9"},  {"AEST", "+10"}, {"AEDT", "+11"}, {"NZST", "+12"}, {"NZDT", "+13"}};
  const std::string upper = upper_case(name);
  for (const auto& [abbreviation, offset] : offsets)
    if (abbreviation == upper) return offset;
  return {};
}

}  // namespace

std::optional<TimeZone> find_named_zone(std::string_view name) {
  if (const std::string_view fixed = offset_of_abbreviation(name); !fixed.empty()) return zone_with_id(fixed);
  const std::string upper = upper_case(name);
  if (upper == "UTC" || upper == "GMT" || upper == "Z" || upper == "ETC/UTC") return TimeZone();
  std::string offset = upper.substr(upper.starts_with("UTC") || upper.starts_with("GMT") ? 3 : 0);
  if (upper.starts_with('<')) offset = upper.substr(upper.find('>') + 1);  // an abbreviation, as in <+02>-02
  if (!is_zone_offset(offset)) return name.contains('/') ? region_named(name) : std::nullopt;
  offset[0] = offset[0] == '+' ? '-' : '+';
  return zone_with_id(offset);
}

std::optional<TimeZone> find_session_zone(std::string_view name) {
  if (name == "0") return TimeZone();
  if (is_zone_offset(name) && !name.contains(':')) return zone_with_id(name);
  if (!offset_of_abbreviation(name).empty()) return region_named(name);
  if (std::optional<TimeZone> zone = find_named_zone(name)) return zone;
  if (std::optional<TimeZone> zone =
          name.find_first_of("+-") == std::string_view::npos ? region_named(name) : std::nullopt)
    return zone;
  return posix_zone(name);
}

std::int64_t instant_of(std::int64_t local_time, const TimeZone& zone) {
  const std::int64_t earlier = zone.to_utc(local_time);
  if (earlier > INT64_MAX - 2 * datetime::ms_per_day || earlier < INT64_MIN + 2 * datetime::ms_per_day) return earlier;
  const int offset = zone.offset_at(earlier + datetime::ms_per_day);
  const std::int64_t later = local_time - std::int64_t{offset} * 1000;
  return zone.offset_at(later) == offset ? later : earlier;
}

int sign_of_infinity(std::string_view text) {
  const std::string word = lower_case(trimmed(text));
  return word == "infinity" ? 1 : word == "-infinity" ? -1 : 0;
}

// JDBC sends an offset with every type.
std::optional<Value> parse_postgres_time(std::string_view text, const Type& type, const TimeZone& zone) {
  constexpr std::size_t date_size = 10;
  text = trimmed(text);
  // Sequel binds a time with its quotes, which PostgreSQL ignores.
  if (text.size() > 2 && text.starts_with('\'') && text.ends_with('\'')) text = text.substr(1, text.size() - 2);
  if (text == "epoch" && !type.is(TypeKind::time)) text = "1970-01-01 00:00Z";
  std::optional<std::int64_t> days;
  if (text.size() >= date_size) days = datetime::parse_iso_date(text.substr(0, date_size));
  if (days) text = trimmed(text.substr(text.substr(date_size).starts_with('T') ? date_size + 1 : date_size));
  const std::size_t zone_start = std::min(text.find_first_of("UZ+-"), text.size());
  std::string_view rest = text.substr(zone_start) == "UTC" ? "Z" : text.substr(zone_start);
  const bool has_offset = !rest.empty();
  const std::optional<int> offset = has_offset ? datetime::take_utc_offset(rest) : 0;
  const auto time = zone_start == 0 ? 0 : datetime::parse_iso_time(trimmed(text.substr(0, zone_start)));
  if (!time || !offset || !rest.empty()) return std::nullopt;
  const auto value_at = [&](std::int64_t ms) {
    return time_value(PreciseTime{ms, rounded_microseconds_in(text)}.total(), type);
  };
  if (type.is(TypeKind::time)) return text.substr(0, zone_start).contains(':') ? value_at(*time) : std::nullopt;
  if (type.is(TypeKind::date) || !days) return days.transform(Value::date);
  const std::int64_t local = *days * datetime::ms_per_day + *time;
  if (!is_instant(type)) return value_at(local);
  return value_at(has_offset ? local - std::int64_t{*offset} * 1000 : instant_of(local, zone));
}

}  // namespace highwater::sql
