#include "serde/datetime/time_zone.h"

#include <absl/strings/ascii.h>
#include <absl/time/time.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "common/foundation/base/system_files.h"
#include "common/foundation/base/utf8.h"
#include "serde/datetime/calendar.h"

namespace highwater::datetime {
namespace {

struct ZoneName {
  std::string_view abbreviation;
  std::string_view region;
  std::string_view name;
};

constexpr auto zone_names = std::to_array<ZoneName>({
    {"UTC", "UTC", "Coordinated Universal Time"},
    {"GMT", "GMT", "Greenwich Mean Time"},
    {"PST", "America/Los_Angeles", "Pacific Standard Time"},
    {"PDT", "America/Los_Angeles", "Pacific Daylight Time"},
    {"MST", "America/Denver", "Mountain Standard Time"},
    {"MDT", "America/Denver", "Mountain Daylight Time"},
    {"CST", "America/Chicago", "Central Standard Time"},
    {"CDT", "America/Chicago", "Central Daylight Time"},
    {"EST", "America/New_York", "Eastern Standard Time"},
    {"EDT", "America/New_York", "Eastern Daylight Time"},
    {"BST", "Europe/London", "British Summer Time"},
    {"CET", "Europe/Paris", "Central European Standard Time"},
    {"CEST", "Europe/Paris", "Central European Summer Time"},
    {"EET", "Europe/Bucharest", "Eastern European Standard Time"},
    {"EEST", "Europe/Bucharest", "Eastern European Summer Time"},
    {"IST", "Asia/Kolkata", "India Standard Time"},
    {"JST", "Asia/Tokyo", "Japan Standard Time"},
    {"KST", "Asia/Seoul", "Korean Standard Time"},
    {"AEST", "Australia/Sydney", "Australian Eastern Standard Time"},
    {"AEDT", "Australia/Sydney", "Australian Eastern Daylight Time"},
});

constexpr std::size_t max_zone_id_bytes = 40;

bool is_zone_id_character(char c) {
  return absl::ascii_isalnum(static_cast<unsigned char>(c)) || std::string_view("/_+-:").contains(c);
}

// Abseil opens any path and remembers every name that it was asked for, so it only gets the names of zone files.
bool load_region(std::string_view id, absl::TimeZone& zone) {
  if (id.empty() || id.size() > max_zone_id_bytes || id[0] < 'A' || id[0] > 'Z' || id.contains("//")) return false;
  if (!std::ranges::all_of(id, is_zone_id_character)) return false;
  // The system's rules get updates, so those in the archive come second.
  static const std::array<std::string, 2> directories{"/usr/share/zoneinfo/",
                                                      program_directory() + "/../share/zoneinfo/"};
  return std::ranges::any_of(directories, [&](const std::string& directory) {
    const std::string path = directory + std::string(id);
    return ::access(path.c_str(), R_OK) == 0 && absl::LoadTimeZone(path, &zone);
  });
}

std::optional<int> fixed_offset_of(std::string_view id) {
  for (const std::string_view prefix : {"UTC", "GMT", "UT"}) {
    if (id == prefix) return 0;
    if (id.starts_with(prefix)) id.remove_prefix(prefix.size());
  }
  const auto offset = take_utc_offset(id);
  return id.empty() ? offset : std::nullopt;
}

std::int64_t shift_by_seconds(std::int64_t time_ms, std::int64_t seconds) {
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(time_ms) + static_cast<std::uint64_t>(seconds * 1000));
}

}  // namespace

struct TimeZone::Rules {
  std::string id;
  std::optional<int> fixed_offset;
  absl::TimeZone region;
};

Result<TimeZone> TimeZone::find(std::string_view id) {
  Rules rules{.id = std::string(id), .fixed_offset = fixed_offset_of(id)};
  if (!rules.fixed_offset && !load_region(id, rules.region)) {
    const auto* known = std::ranges::find(zone_names, id, &ZoneName::abbreviation);
    if (known == zone_names.end() || !load_region(known->region, rules.region)) {
      return failure("Unknown time zone '" + printable(id.substr(0, max_zone_id_bytes)) +
                     "'. Use an offset such as +02:00, or an id from the package tzdata such as Europe/London");
    }
  }
  TimeZone zone;
  zone.rules_ = std::make_shared<Rules>(std::move(rules));
  return zone;
}

std::string_view TimeZone::id() const { return rules_ ? std::string_view(rules_->id) : "UTC"; }

int TimeZone::offset_at(std::int64_t time_ms) const {
  if (!rules_) return 0;
  return rules_->fixed_offset ? *rules_->fixed_offset : rules_->region.At(absl::FromUnixMillis(time_ms)).offset;
}

std::string TimeZone::abbreviation_at(std::int64_t time_ms) const {
  if (!rules_ || rules_->fixed_offset) return std::string(id());
  return rules_->region.At(absl::FromUnixMillis(time_ms)).zone_abbr;
}

std::string TimeZone::name_at(std::int64_t time_ms) const {
  std::string abbreviation = abbreviation_at(time_ms);
  const auto* known = std::ranges::find(zone_names, abbreviation, &ZoneName::abbreviation);
  if (known == zone_names.end()) return abbreviation;
  // CST and IST each stand for several zones.
  const auto region = find(known->region);
  return region && region->offset_at(time_ms) == offset_at(time_ms) ? std::string(known->name) : abbreviation;
}

std::int64_t TimeZone::to_local(std::int64_t time_ms) const { return shift_by_seconds(time_ms, offset_at(time_ms)); }

std::int64_t TimeZone::to_utc(std::int64_t local_ms) const {
  if (!rules_ || rules_->fixed_offset) return shift_by_seconds(local_ms, -offset_at(0));
  const std::int64_t seconds = floor_div(local_ms, 1000);
  return shift_by_seconds(local_ms,
                          absl::ToUnixSeconds(rules_->region.At(absl::CivilSecond() + seconds).pre) - seconds);
}

std::optional<int> take_utc_offset(std::string_view& text) {
  if (text.starts_with('Z') || text.starts_with('z')) {
    text.remove_prefix(1);
    return 0;
  }
  const auto is_digit = [&](std::size_t at) { return at < text.size() && text[at] >= '0' && text[at] <= '9'; };
  const auto two_digits = [&](std::size_t at) { return ((text[at] - '0') * 10) + (text[at + 1] - '0'); };
  if (!is_digit(1) || (text[0] != '+' && text[0] != '-')) return std::nullopt;
  int seconds = 3600 * (is_digit(2) ? two_digits(1) : text[1] - '0');
  std::size_t end = is_digit(2) ? 3 : 2;
  for (const int unit : {60, 1}) {
    const std::size_t at = end + (text.substr(end).starts_with(':') ? 1 : 0);
    if (!is_digit(at) || !is_digit(at + 1) || two_digits(at) > 59) break;
    seconds += two_digits(at) * unit;
    end = at + 2;
  }
  if (seconds > 18 * 3600) return std::nullopt;
  if (text[0] == '-') seconds = -seconds;
  text.remove_prefix(end);
  return seconds;
}

std::optional<TimeZone> take_time_zone(std::string_view& text) {
  const auto take = [&](std::string_view id, std::size_t size) -> std::optional<TimeZone> {
    auto zone = TimeZone::find(id);
    if (!zone) return std::nullopt;
    text.remove_prefix(size);
    return std::move(*zone);
  };
  for (const ZoneName& known : zone_names) {
    if (text.starts_with(known.name)) return take(known.region, known.name.size());
  }
  const auto longest = static_cast<std::size_t>(std::ranges::find_if_not(text, is_zone_id_character) - text.begin());
  for (std::size_t size = std::min(longest, max_zone_id_bytes); size > 0; --size) {
    if (auto zone = take(text.substr(0, size), size)) return zone;
  }
  return std::nullopt;
}

}  // namespace highwater::datetime
