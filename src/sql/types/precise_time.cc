#include "sql/types/precise_time.h"

#include <fmt/core.h>

#include <algorithm>
#include <string>

#include "common/foundation/base/whole_number.h"
#include "serde/datetime/calendar.h"

namespace highwater::sql {

Type precise_type_of(const Type& timestamp) {
  using enum DatabaseType::Kind;
  return Type(TypeKind::string).with_database_type({is_instant(timestamp) ? precise_instant : precise_local_time});
}

Type timestamp_type_of(const Type& precise) { return is_precise_instant(precise) ? instant_type() : local_time_type(); }

std::optional<Value> precise_value(PreciseTime time, const Type& precise) {
  constexpr std::int64_t year_0 = -62'167'219'200'000, year_10000 = 253'402'300'800'000;
  if (time.milliseconds < year_0 || time.milliseconds >= year_10000) return std::nullopt;
  return Value::string(fmt::format("{}{:03}{}", datetime::format_iso_timestamp(time.milliseconds), time.microseconds,
                                   is_precise_instant(precise) ? "Z" : ""));
}

std::optional<PreciseTime> read_precise_time(std::string_view text) {
  const std::optional<std::int64_t> milliseconds = datetime::parse_iso_timestamp(text);
  return milliseconds ? std::optional(PreciseTime{*milliseconds, microseconds_in(text)}) : std::nullopt;
}

int microseconds_in(std::string_view text) {
  text.remove_prefix(std::min(text.find('.'), text.size()));
  std::string fraction(text.substr(0, text.find_first_not_of("0123456789", 1)));
  fraction.resize(7, '0');
  return whole_number<int>(std::string_view(fraction).substr(4)).value_or(0);
}

}  // namespace highwater::sql
