#include "connect/connectors/mysql/types/timestamp_text.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "serde/datetime/calendar.h"

namespace highwater::connect::mysql_types {

Value zoned_timestamp(std::int64_t microseconds, int digits) {
  const datetime::CivilDate date = datetime::civil_from_days(datetime::floor_div(microseconds, us_per_day));
  const std::int64_t seconds = datetime::floor_mod(microseconds, us_per_day) / 1'000'000;
  char text[] = "0000-00-00T00:00:00.000000Z";
  const auto put = [&](std::size_t last, std::int64_t number) {
    for (; number > 0; number /= 10) text[last--] = static_cast<char>('0' + (number % 10));
  };
  put(3, date.year % 10'000);
  put(6, date.month);
  put(9, date.day);
  put(12, seconds / 3600);
  put(15, seconds / 60 % 60);
  put(18, seconds % 60);
  put(25, datetime::floor_mod(microseconds, 1'000'000));
  const std::size_t end = digits > 0 ? 20 + static_cast<std::size_t>(std::min(digits, 6)) : 19;
  text[end] = 'Z';
  return Value::string({text, end + 1});
}

Value without_trailing_zeros(const Value& timestamp) {
  std::string_view text = timestamp.as_string();
  if (!text.contains('.') || !text.ends_with("0Z")) return timestamp;
  text = text.substr(0, text.find_last_not_of("0Z") + 1);
  if (text.ends_with('.')) text.remove_suffix(1);
  return Value::string(std::string(text) + 'Z');
}

}  // namespace highwater::connect::mysql_types
