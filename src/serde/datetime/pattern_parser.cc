#include <strings.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <span>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "serde/datetime/calendar.h"
#include "serde/datetime/pattern_fields.h"

namespace highwater::datetime {
namespace {

struct FieldRange {
  char letter;
  std::int64_t min;
  std::int64_t max;
};

constexpr auto field_ranges = std::to_array<FieldRange>({{'M', 1, 12},
                                                         {'d', 1, 31},
                                                         {'D', 1, 366},
                                                         {'w', 1, 53},
                                                         {'H', 0, 24},
                                                         {'k', 0, 24},
                                                         {'K', 0, 11},
                                                         {'h', 0, 12},
                                                         {'m', 0, 59},
                                                         {'s', 0, 59},
                                                         {'A', 0, ms_per_day - 1}});

constexpr std::int64_t max_days = 100'000'000'000;

// Reads the fields of a text, then resolves them to a time. Copied to back out of an optional section.
class PatternParser {
 public:
  using Part = DatePattern::Part;

  PatternParser(std::string_view text, TimeZone zone, Dialect dialect)
      : rest_(text), zone_(std::move(zone)), dialect_(dialect) {}

  // Consumes `parts` to the end of the current section, whether they match or not.
  bool read_section(std::span<const Part>& parts) {
    bool matches = true;
    while (!parts.empty()) {
      const Part& part = parts.front();
      parts = parts.subspan(1);
      if (part.letter == ']') break;
      if (part.letter == '[') {
        PatternParser attempt = *this;
        if (attempt.read_section(parts)) *this = std::move(attempt);
      } else {
        matches = matches && read_part(part, parts);
      }
    }
    return matches;
  }

  // The date and time as written, whatever the zone.
  std::optional<std::int64_t> resolve_local() const {
    if (!is_lenient() && (!rest_.empty() || !is_in_range())) return std::nullopt;
    const std::int64_t days = resolve_days();
    if (days > max_days || days < -max_days) return std::nullopt;
    if (!is_lenient() && !(agrees_with_date(days) && agrees_with_time(resolve_time()))) return std::nullopt;
    return (days * ms_per_day) + resolve_time();
  }

  std::int64_t to_utc(std::int64_t local_ms) const {
    return offset_ ? local_ms - (std::int64_t{*offset_} * 1000) : zone_.to_utc(local_ms);
  }

 private:
  bool is_lenient() const { return dialect_ == Dialect::simple_date; }
  std::optional<std::int64_t> field(char letter) const { return fields_[static_cast<std::size_t>(letter - 'A')]; }
  std::int64_t field_or(char letter, std::int64_t fallback) const { return field(letter).value_or(fallback); }

  // Fails if the text has already given the field another value.
  bool set(char letter, std::int64_t value) {
    if (!is_lenient() && field_or(letter, value) != value) return false;
    fields_[static_cast<std::size_t>(letter - 'A')] = value;
    return true;
  }

  bool accept(std::string_view word) {
    if (rest_.size() < word.size() || ::strncasecmp(rest_.data(), word.data(), word.size()) != 0) return false;
    rest_.remove_prefix(word.size());
    return true;
  }

  bool read_part(const Part& part, std::span<const Part> following) {
    if (part.letter == 0) return accept(part.literal);
    std::size_t spaces = 0;
    for (; (part.padding > 0 || is_lenient()) && rest_.starts_with(' '); ++spaces) rest_.remove_prefix(1);
    if (part.is_numeric()) return read_number(part, following, spaces);
    if (part.letter == 'V' || part.letter == 'z' || (part.letter == 'Z' && is_lenient())) {
      const auto zone = take_time_zone(rest_);
      zone_ = zone.value_or(zone_);
      return zone.has_value();
    }
    if (std::string_view("XxZO").contains(part.letter)) {
      offset_ = accept("GMT") ? take_utc_offset(rest_).value_or(0) : take_utc_offset(rest_);
      return offset_.has_value();
    }
    if (dialect_ == Dialect::java_time) return read_name(part);
    return read_name({.letter = part.letter, .count = 4}) || read_name({.letter = part.letter, .count = 3});
  }

  bool read_name(const Part& part) {
    for (std::int64_t value = 0; value <= 12; ++value) {
      const auto name = field_name(part, value);
      if (name && accept(*name)) return set(part.letter, value);
    }
    return false;
  }

  // In the older dialects, leading `spaces` count toward the width of a number without a separator after it.
  bool read_number(const Part& part, std::span<const Part> following, std::size_t spaces) {
    const bool is_year = std::string_view("yuY").contains(part.letter);
    const bool negative = is_year && accept("-");
    const bool has_sign = negative || (is_year && accept("+"));
    std::size_t reserved = 0;  // for the numbers that follow without a separator
    for (; !following.empty() && following[0].is_numeric(); following = following.subspan(1))
      reserved += following[0].count;
    const std::size_t available = std::min(rest_.find_first_not_of("0123456789"), rest_.size());
    std::size_t width = reserved > 0 ? part.count - std::min(spaces, part.count) : available;
    if (dialect_ == Dialect::java_time) {
      const bool is_open = has_sign || std::string_view("DAnNg").contains(part.letter) ||
                           (part.count == 1 && part.letter != 'S') || (is_year && part.count == 3);
      width = is_open ? std::max(part.count, available - std::min(available, reserved)) : part.count;
    }
    if (width == 0 || width > available || width > (part.letter == 'N' ? 14U : 9U)) return false;
    std::int64_t value = whole_number<std::int64_t>(rest_.substr(0, width)).value_or(0);
    rest_.remove_prefix(width);
    const bool is_short_year = is_year && width == 2 && !has_sign && (is_lenient() ? part.count <= 2 : part.count == 2);
    if (is_short_year) value += dialect_ == Dialect::java_time || value < 50 ? 2000 : 1900;
    for (; part.letter == 'S' && width < 9; ++width) value *= 10;
    return set(part.letter, negative ? -value : value);
  }

  bool is_in_range() const {
    return resolve_time() <= ms_per_day && std::ranges::all_of(field_ranges, [&](const FieldRange& range) {
             const std::int64_t value = field_or(range.letter, range.min);
             return value >= range.min && value <= range.max;
           });
  }

  bool uses_day_of_year() const { return field('D') && !(field('d') && field('M')); }

  std::int64_t resolve_days() const {
    if (field('g')) return field_or('g', 0) - 40'587;
    const std::int64_t year_of_era = field_or('y', field_or('Y', 1970));
    const std::int64_t year = field_or('u', field('G') == 0 ? 1 - year_of_era : year_of_era);
    if (uses_day_of_year()) return days_from_civil({year, 1, field_or('D', 1)});
    if (field('w') && !field('d')) {
      const std::int64_t first = dialect_ == Dialect::joda ? 2 : 1;
      const std::int64_t weekday = field_or('e', field_or('E', field_or(iso_weekday_letter, first - 1) + 1));
      return first_week_start(year, dialect_) + ((field_or('w', 1) - 1) * 7) + floor_mod(weekday - first, 7);
    }
    const std::int64_t month = field_or('M', (3 * field_or('Q', 1)) - 2);
    const std::int64_t days = days_from_civil({year, month, field_or('d', 1)});
    const std::int64_t last = days_from_civil({year, month + 1, 0});
    // DateTimeFormatter reads June 31 as June 30.
    if (field('d')) return is_lenient() ? days : std::min(days, last);
    for (std::int64_t day = days; day <= last && std::abs(day) < max_days; ++day) {
      if (agrees("WFEej", day * ms_per_day)) return day;
    }
    return days;
  }

  bool agrees(std::string_view letters, std::int64_t local_ms) const {
    return std::ranges::all_of(letters, [&](char letter) {
      const std::int64_t actual = field_value(letter, local_ms, dialect_);
      const std::int64_t given = field_or(letter, actual);
      if (letter == 'S' || letter == 'n' || letter == 'N') return given / 1'000'000 == actual / 1'000'000;
      if (letter == 'H' || letter == 'k') return given % 24 == actual % 24;
      return letter == 'h' ? given % 12 == actual % 12 : given == actual;
    });
  }

  // A text may have more fields than it needs, such as a month and a day of the year. They must all be true.
  bool agrees_with_date(std::int64_t days) const {
    const std::int64_t time = days * ms_per_day;
    const bool has_year = field('y') || field('u');
    if ((field('g') || uses_day_of_year()) && !agrees("d", time)) return false;
    // Without the other one, each kind of year stands for both.
    const bool is_week_date = field('w') && !field('d') && !field('D') && !field('g');
    if ((field('Y') || !is_week_date) && !agrees("yu", time)) return false;
    if (has_year && !agrees("Y", time)) return false;
    // Nothing can be said about the weekday of a date without its year.
    if (!has_year && !field('Y') && !field('g') && field('d')) return agrees("GQMD", time);
    return agrees("GQMwWFDEej", time);
  }

  bool agrees_with_time(std::int64_t ms) const { return agrees("aHkKhmsSnAN", ms); }

  std::int64_t resolve_time() const {
    const std::int64_t half_day_hour = field('h') == 12 ? 0 : field_or('h', field_or('K', 0));
    const std::int64_t hour = field_or('H', field_or('k', half_day_hour + (12 * field_or('a', 0))) % 24);
    const std::int64_t seconds = (hour * 3600) + (field_or('m', 0) * 60) + field_or('s', 0);
    const std::int64_t ms = field_or(millisecond_letter, field_or('S', field_or('n', 0)) / 1'000'000);
    return field('N') ? field_or('N', 0) / 1'000'000 : field_or('A', (seconds * 1000) + ms);
  }

  std::string_view rest_;
  TimeZone zone_;
  Dialect dialect_;
  std::optional<int> offset_;
  std::array<std::optional<std::int64_t>, 'z' - 'A' + 1> fields_;
};

}  // namespace

Result<std::int64_t> DatePattern::parse(std::string_view text, const TimeZone& zone) const {
  return parse_fields(text, &zone);
}

Result<std::int64_t> DatePattern::parse_local(std::string_view text) const { return parse_fields(text, nullptr); }

Result<std::int64_t> DatePattern::parse_fields(std::string_view text, const TimeZone* zone) const {
  PatternParser parser(text, zone != nullptr ? *zone : TimeZone(), dialect_);
  std::span<const Part> parts = parts_;
  if (const auto local = parser.read_section(parts) ? parser.resolve_local() : std::nullopt)
    return zone != nullptr ? parser.to_utc(*local) : *local;
  return failure("\"" + printable(text.substr(0, 80)) + "\" does not match the date pattern \"" + printable(pattern_) +
                 "\"");
}

}  // namespace highwater::datetime
