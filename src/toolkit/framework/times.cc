#include "toolkit/framework/times.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>

#include "common/foundation/base/iso_duration.h"
#include "common/foundation/base/whole_number.h"

namespace highwater::tools {
namespace {

// Takes fields off the front of a text; after the first one that is missing everything is missing.
class Fields {
 public:
  explicit Fields(std::string_view text) : left_(text) {}

  std::int64_t number(std::size_t digits) {
    const auto value = left_.size() < digits || left_.front() == '-'
                           ? std::nullopt
                           : whole_number<std::int64_t>(left_.substr(0, digits));
    if (!value) return fail();
    left_.remove_prefix(digits);
    return *value;
  }
  // As in Java's SimpleDateFormat, leading zeros are optional: ".5" is 5 milliseconds.
  std::int64_t number_up_to(std::size_t digits) {
    const std::size_t found = std::min({digits, left_.size(), left_.find_first_not_of("0123456789")});
    return found == 0 ? fail() : number(found);
  }
  void mark(char wanted) {
    if (!left_.starts_with(wanted)) {
      fail();
    } else {
      left_.remove_prefix(1);
    }
  }
  std::string_view left() const { return left_; }
  bool whole() const { return good_ && left_.empty(); }

 private:
  std::int64_t fail() {
    good_ = false;
    left_ = {};
    return 0;
  }

  std::string_view left_;
  bool good_ = true;
};

// `Z`, "+01", "+0100" or "+01:00" in minutes.
std::int64_t take_zone(Fields& fields) {
  if (fields.left().empty() || fields.left() == "Z") {
    if (!fields.left().empty()) fields.mark('Z');
    return 0;
  }
  const bool west = fields.left().front() == '-';
  fields.mark(west ? '-' : '+');
  std::int64_t minutes = fields.number(2) * 60;
  if (fields.left().starts_with(':')) fields.mark(':');
  if (!fields.left().empty()) minutes += fields.number(2);
  return west ? -minutes : minutes;
}

}  // namespace

Outcome<std::int64_t> parse_datetime(std::string_view text) {
  if (text.find('T') == std::string_view::npos)
    return thrown("java.text.ParseException",
                  "Error parsing timestamp. It does not contain a 'T' according to ISO8601 format");
  Fields fields(text);
  const std::int64_t year = fields.number(4);
  fields.mark('-');
  const auto month = static_cast<unsigned>(fields.number_up_to(2));
  fields.mark('-');
  const auto day = static_cast<unsigned>(fields.number_up_to(2));
  fields.mark('T');
  const std::int64_t hour = fields.number_up_to(2);
  fields.mark(':');
  const std::int64_t minute = fields.number_up_to(2);
  fields.mark(':');
  const std::int64_t second = fields.number_up_to(2);
  fields.mark('.');
  const std::int64_t ms = fields.number_up_to(3);
  const std::int64_t zone = take_zone(fields);
  const std::chrono::year_month_day date{std::chrono::year(static_cast<int>(year)), std::chrono::month(month),
                                         std::chrono::day(day)};
  if (!fields.whole() || !date.ok() || hour > 23 || minute > 59 || second > 59)
    return thrown("java.text.ParseException", fmt::format("Unparseable date: \"{}\"", text));
  const std::int64_t days = std::chrono::sys_days(date).time_since_epoch().count();
  return (((days * 24 + hour) * 60 + minute - zone) * 60 + second) * 1000 + ms;
}

Outcome<std::int64_t> parse_duration(std::string_view text) {
  if (const auto ms = parse_iso_duration(text)) return *ms;
  return thrown("java.time.format.DateTimeParseException", "Text cannot be parsed to a Duration");
}

}  // namespace highwater::tools
