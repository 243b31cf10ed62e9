#include "toolkit/framework/times.h"

#include <doctest/doctest.h>

namespace highwater::tools {
namespace {

TEST_CASE("a datetime is UTC unless it says otherwise") {
  CHECK(parse_datetime("1970-01-01T00:00:00.000").value() == 0);
  CHECK(parse_datetime("2020-09-13T12:26:40.002Z").value() == 1'600'000'000'002);
  CHECK(parse_datetime("2020-09-13T14:26:40.002+02:00").value() == 1'600'000'000'002);
  CHECK(parse_datetime("2020-09-13T10:56:40.002-0130").value() == 1'600'000'000'002);
}

TEST_CASE("the fields of a datetime need no leading zeros") {
  CHECK(parse_datetime("2020-9-13T12:26:40.2").value() == 1'600'000'000'002);
  CHECK(parse_datetime("1970-1-2T3:4:5.0+01").value() == 93'845'000);
}

TEST_CASE("a datetime that does not exist is refused") {
  for (const char* text :
       {"2020-09-13", "someday", "2021-02-29T00:00:00.000", "2020-09-13T24:00:00.000", "2020-09-13T12:26:40",
        "2020-09-13T12:26:40.002Zulu", "2020--13T12:26:40.002", "2020-009-13T12:26:40.002"})
    CHECK_FALSE(parse_datetime(text).has_value());
}

TEST_CASE("a duration has days before T, and hours, minutes and seconds behind it") {
  CHECK(parse_duration("PT1H").value() == 3'600'000);
  CHECK(parse_duration("P2DT3H4M5.5S").value() == 183'845'500);
  CHECK(parse_duration("-PT1M").value() == -60'000);
  for (const char* text : {"tomorrow", "P", "PT", "1H", "P1H", "PT1D", "PT1", "PTH"})
    CHECK_FALSE(parse_duration(text).has_value());
}

}  // namespace
}  // namespace highwater::tools
