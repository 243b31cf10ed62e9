#include <doctest/doctest.h>

#include <limits>

#include "serde/datetime/calendar.h"
#include "serde/datetime/date_pattern.h"

namespace highwater::datetime {
namespace {

std::string formatted(const char* pattern, const char* time, const char* zone = "UTC", Dialect dialect = {}) {
  return DatePattern::compile(pattern, dialect)
      .value()
      .format(parse_iso_timestamp(time).value_or(0), TimeZone::find(zone).value());
}

std::string parsed(const char* pattern, const char* text, Dialect dialect = {}) {
  const auto time = DatePattern::compile(pattern, dialect).value().parse(text);
  return time ? format_iso_timestamp(*time) : "refused";
}

TEST_CASE("patterns format names, weeks and offsets") {
  CHECK(formatted("EEE, ppd MMMM yy hh 'o''clock' a", "2024-02-03T00:10") == "Sat,  3 February 24 12 o'clock AM");
  CHECK(formatted("X xxx Z O z", "2024", "Asia/Kolkata") == "+0530 +05:30 +0530 GMT+5:30 IST");
  CHECK(formatted("HH zzzz", "2090-07-01T12", "PST") == "05 Pacific Daylight Time");
  CHECK(formatted("YYYY-ww W", "2024-12-29") == "2025-01 5");
  CHECK(formatted("YYYY xxxx-ww ZZ", "2021-01-03", "UTC", Dialect::joda) == "2021 2020-53 +00:00");
  CHECK(formatted("S", "1969-12-31T23:59:59.25") == "2");
  CHECK(formatted("S", "1969-12-31T23:59:59.25", "UTC", Dialect::simple_date) == "250");
}

TEST_CASE("each dialect parses as strictly as its Java class") {
  CHECK(parsed("yyyyMMddHHmm[ss]X", "202402291325-02") == "2024-02-29T15:25:00.000");
  CHECK(parsed("yyyy-MM-dd", "2023-02-30") == "2023-02-28T00:00:00.000");
  CHECK(parsed("yyyy-MM-dd", "2023-2-30 x", Dialect::simple_date) == "2023-03-02T00:00:00.000");
  for (const char* text : {"2023-2-03", "2023-13-01", "2023-01-01 ", ""})
    CHECK(parsed("yyyy-MM-dd", text) == "refused");
  CHECK(parsed("EEE yyyy-MM-dd", "Mon 2024-02-03") == "refused");
}

TEST_CASE("any field of a time may be added to a text, but not that of another time") {
  const std::string full = "yyyy-MM-dd HH:mm:ss.SSS ";
  const std::string text = formatted(full.c_str(), "2021-03-05T14:06:07.089");
  for (const char* field : {"yyyy", "uuuu", "YYYY", "QQ", "MMM", "ww", "W",  "F",  "DDD", "dd", "g", "EEE",
                            "e",    "a",    "HH",   "kk", "KK",  "hh", "mm", "ss", "SSS", "n",  "A", "N"}) {
    CAPTURE(field);
    const std::string pattern = full + field;
    CHECK(parsed(pattern.c_str(), (text + formatted(field, "2021-03-05T14:06:07.089")).c_str()) ==
          "2021-03-05T14:06:07.089");
    CHECK(parsed(pattern.c_str(), (text + formatted(field, "2022-08-23T05:16:17.189")).c_str()) == "refused");
  }
}

TEST_CASE("skipped and repeated local times use the earlier offset") {
  CHECK(parsed("yyyy-MM-dd HH:mm VV", "2024-03-31 02:30 Europe/Berlin") == "2024-03-31T01:30:00.000");
  CHECK(parsed("yyyy-MM-dd HH:mm VV", "2024-10-27 02:30 Europe/Berlin") == "2024-10-27T00:30:00.000");
}

TEST_CASE("bad patterns and zone ids are refused") {
  for (const char* pattern : {"yyyy-MM-ddTHH", "'open", "]", "ddd"}) CHECK_FALSE(DatePattern::compile(pattern));
  for (const char* id : {"", "Europe", "Europe/../UTC", "+19:00", "Mars/Olympus"}) CHECK_FALSE(TimeZone::find(id));
  CHECK(format_iso_timestamp(std::numeric_limits<std::int64_t>::max()) == "+292278994-08-17T07:12:55.807");
}

}  // namespace
}  // namespace highwater::datetime
