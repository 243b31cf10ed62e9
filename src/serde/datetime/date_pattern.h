// Java's date patterns, such as "yyyy-MM-dd'T'HH:mm:ss.SSSX", with the names and weeks of the locale en_US.
// A compiled pattern is immutable and safe to share between threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"
#include "serde/datetime/time_zone.h"

namespace highwater::datetime {

enum class Dialect : std::uint8_t {
  java_time,    // java.time.format.DateTimeFormatter
  simple_date,  // java.text.SimpleDateFormat: S counts milliseconds; parsing is lenient and ignores trailing text
  joda,         // Joda-Time: Y is the calendar year, and weeks are those of ISO 8601
};

class DatePattern {
 public:
  static constexpr std::size_t max_bytes = 1024;

  static Result<DatePattern> compile(std::string_view pattern, Dialect dialect = Dialect::java_time);

  std::string format(std::int64_t time_ms, const TimeZone& zone = {}) const;
  // Fields that the pattern lacks are those of 1970-01-01T00:00:00 in `zone`. Case does not matter. Fields that
  // contradict each other are an error, except in the lenient dialect. Two digits of a year mean 2000 to 2099 in
  // java_time, otherwise 1950 to 2049.
  Result<std::int64_t> parse(std::string_view text, const TimeZone& zone = {}) const;
  // The date and time as written: an offset or zone in the text is not applied.
  Result<std::int64_t> parse_local(std::string_view text) const;

  bool has_date_fields() const;
  bool has_time_fields() const;

  // A run of one letter, translated to DateTimeFormatter's; a bracket of an optional section; or a literal (0).
  struct Part {
    char letter = 0;
    std::size_t count = 0;
    std::size_t padding = 0;
    std::string literal;

    bool is_numeric() const;
  };

 private:
  Result<std::int64_t> parse_fields(std::string_view text, const TimeZone* zone) const;

  std::string pattern_;
  Dialect dialect_ = Dialect::java_time;
  std::vector<Part> parts_;
};

}  // namespace highwater::datetime
