#include "sql/syntax/interval_text.h"

#include <algorithm>
#include <cmath>
#include <string>

#include "common/foundation/base/whole_number.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_interval_text_bytes = 256;

struct TextUnit {
  std::string_view names;  // between blanks
  Interval length;
};

constexpr TextUnit text_units[] = {{" US USEC USECS USECOND USECONDS MICROSECOND MICROSECONDS ", {0, 0, 1}},
                                   {" MS MSEC MSECS MSECOND MSECONDS MILLISECOND MILLISECONDS ", {0, 0, 1000}},
                                   {" S SEC SECS SECOND SECONDS ", {0, 0, us_per_second}},
                                   {" M MIN MINS MINUTE MINUTES ", {0, 0, 60 * us_per_second}},
                                   {" H HR HRS HOUR HOURS ", {0, 0, us_per_hour}},
                                   {" D DAY DAYS ", {0, 1}},
                                   {" W WEEK WEEKS ", {0, 7}},
                                   {" MON MONS MONTH MONTHS ", {1}},
                                   {" QUARTER QUARTERS ", {3}},
                                   {" Y YR YRS YEAR YEARS ", {12}},
                                   {" DEC DECS DECADE DECADES ", {120}},
                                   {" C CENT CENTURY CENTURIES ", {1200}},
                                   {" MIL MILS MILLENNIUM MILLENNIA ", {12'000}}};

class IntervalReader {
 public:
  explicit IntervalReader(std::string_view upper) : rest_(upper) {}

  std::optional<Interval> read() {
    take_any(" \t\n@");
    if (!(accept("P") ? read_iso_fields() : read_fields())) return std::nullopt;
    const int sign = accept("AGO") ? -1 : 1;
    take_any(" \t\n");
    return rest_.empty() ? Interval::of(sign * months_, sign * days_, sign * microseconds_) : std::nullopt;
  }

 private:
  // Both parts have the sign.
  struct Number {
    std::int64_t whole = 0;
    double fraction = 0;
    int sign = 1;
  };

  bool accept(std::string_view word) {
    const bool is_next = rest_.starts_with(word);
    if (is_next) rest_.remove_prefix(word.size());
    return is_next;
  }

  std::string_view take_any(std::string_view characters) {
    const std::string_view taken = rest_.substr(0, rest_.find_first_not_of(characters));
    rest_.remove_prefix(taken.size());
    return taken;
  }

  std::optional<Number> take_digits(int sign) {
    const std::string_view whole = take_any("0123456789");
    const std::string_view fraction = accept(".") ? take_any("0123456789") : "";
    const std::optional<std::int64_t> count =
        whole.empty() && !fraction.empty() ? 0 : whole_number<std::int64_t>(whole);
    if (!count) return std::nullopt;
    return Number{sign * *count, sign * whole_number<double>("0." + std::string(fraction) + "0").value_or(0), sign};
  }

  std::optional<Number> take_number() {
    const int sign = accept("-") ? -1 : 1;
    if (sign > 0) accept("+");
    take_any(" ");
    return take_digits(sign);
  }

  // The fraction of a year is rounded to months. That of a shorter unit goes to the days and the time.
  bool add(const Number& count, std::string_view name) {
    const std::string word = ' ' + std::string(name) + ' ';
    const TextUnit* unit =
        std::ranges::find_if(text_units, [&](const TextUnit& it) { return it.names.contains(word); });
    if (unit == std::end(text_units)) return false;
    const auto [months, days, microseconds] = unit->length;
    months_ += __int128_t{count.whole} * months + (months > 1 ? std::llrint(count.fraction * months) : 0);
    const double more_days = count.fraction * static_cast<double>(months == 1 ? days_per_month : days);
    days_ += __int128_t{count.whole} * days + static_cast<std::int64_t>(more_days);
    microseconds_ += __int128_t{count.whole} * microseconds +
                     std::llrint((count.fraction * static_cast<double>(microseconds)) +
                                 ((more_days - std::trunc(more_days)) * static_cast<double>(us_per_day)));
    return true;
  }

  // After the first colon of "H:M", "H:M:S.F" or "M:S.F".
  bool read_clock(const Number& first) {
    const auto is_below = [](const std::optional<Number>& it, int limit) { return it && std::abs(it->whole) < limit; };
    const std::optional<Number> second = take_digits(first.sign);
    if (first.fraction != 0 || !is_below(second, 60)) return false;
    if (second->fraction != 0) return is_below(first, 60) && add(first, "M") && add(*second, "S");
    const std::optional<Number> third = accept(":") ? take_digits(first.sign) : Number();
    return is_below(third, 61) && add(first, "H") && add(*second, "M") && add(*third, "S");
  }

  bool at_clock() const {
    const std::size_t end = rest_.find_first_not_of("+-0123456789");
    return end != std::string_view::npos && rest_[end] == ':';
  }

  bool read_field() {
    const std::optional<Number> count = take_number();
    if (!count) return false;
    if (accept(":")) return read_clock(*count);
    if (accept("-")) {
      const std::optional<Number> months = take_digits(count->sign);
      return months && std::abs(months->whole) < 12 && !rest_.starts_with('-') && add(*count, "Y") &&
             add(*months, "MON");
    }
    take_any(" ");
    if (rest_.empty()) return add(*count, "S");
    return add(*count, at_clock() ? "D" : take_any("ABCDEFGHIJKLMNOPQRSTUVWXYZ"));
  }

  bool read_fields() {
    do {
      if (!read_field()) return false;
      take_any(" \t\n,");
    } while (!rest_.empty() && !rest_.starts_with("AGO"));
    return true;
  }

  bool read_iso_fields() {
    if (rest_.empty()) return false;
    for (bool is_time = false; !rest_.empty();) {
      if (accept("T")) {
        is_time = true;
        continue;
      }
      const std::optional<Number> count = take_number();
      const std::string_view unit = rest_.substr(0, 1);
      if (!count || unit.empty() || !std::string_view(is_time ? "HMS" : "YMWD").contains(unit)) return false;
      accept(unit);
      add(*count, unit == "M" && !is_time ? "MON" : unit);
    }
    return true;
  }

  std::string_view rest_;
  __int128_t months_ = 0;
  __int128_t days_ = 0;
  __int128_t microseconds_ = 0;
};

}  // namespace

std::optional<Interval> Interval::of(__int128_t months, __int128_t days, __int128_t microseconds) {
  const Interval parts{static_cast<std::int32_t>(months), static_cast<std::int32_t>(days),
                       static_cast<std::int64_t>(microseconds)};
  const bool fits = parts.months == months && parts.days == days && parts.microseconds == microseconds;
  return fits ? std::optional(parts) : std::nullopt;
}

std::optional<Interval> read_interval_text(std::string_view text) {
  if (text.size() > max_interval_text_bytes) return std::nullopt;
  const std::string upper = upper_case(text);
  return IntervalReader(upper).read();
}

bool is_interval_of_months(const Expr& expr) {
  if (expr.kind == ExprKind::interval_literal) return !fixed_interval(expr);
  if (expr.kind == ExprKind::sign || (expr.kind == ExprKind::arithmetic && expr.text != "+" && expr.text != "-"))
    return std::ranges::any_of(expr.args, [](const ExprPtr& it) { return is_interval_of_months(*it); });
  if (expr.kind == ExprKind::cast && expr.type->name == "INTERVAL" && is_literal(*expr.args[0]))
    return read_interval_text(expr.args[0]->text).value_or(Interval()).months != 0;
  const auto is_given = [&](std::size_t index) { return index < expr.args.size() && expr.args[index]->text != "0"; };
  return expr.kind == ExprKind::call && expr.text == "MAKE_INTERVAL" && (is_given(0) || is_given(1));
}

}  // namespace highwater::sql
