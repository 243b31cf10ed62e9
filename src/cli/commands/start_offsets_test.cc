#include "cli/commands/start_offsets.h"

#include <doctest/doctest.h>

namespace highwater::tools {
namespace {

TEST_CASE("a start time is a date, an age or milliseconds") {
  constexpr std::int64_t day = 1'612'483'200'000;  // 2021-02-05
  constexpr std::int64_t hour = 3'600'000;
  const auto time = [](std::string_view text) { return parse_start_time(text, day).value_or(-1); };
  CHECK(time("2021-02-05") == day);
  CHECK(time("2021-02-05 02:00") == day + 2 * hour);
  CHECK(time("2021-02-05T02:00:01Z") == day + 2 * hour + 1000);
  CHECK(time("2021-02-05T02:00:00.5-01:00") == day + 3 * hour + 500);
  CHECK(time("2021-02-05T00:00:00.123456+00:00") == day + 123);
  CHECK(time("1612483200001") == day + 1);
  CHECK(time("90m") == day - 3 * hour / 2);
  CHECK(time("2000000000d") == 0);
  CHECK(time("1960-01-01") == 0);
  for (const char* text : {"", "5", "1612483200", "-5m", "m", "1.5h", "2021-02-30", "05.02.2021", "2021-02-05T"})
    CHECK_MESSAGE(time(text) == -1, text);
}

}  // namespace
}  // namespace highwater::tools
