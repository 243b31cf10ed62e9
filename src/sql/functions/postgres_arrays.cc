// PostgreSQL's functions on the subscripts of arrays, and the arrays behind its functions that return rows.
#include <algorithm>
#include <array>
#include <unordered_set>

#include "serde/datetime/calendar.h"
#include "sql/functions/scalar.h"
#include "sql/types/database_type.h"
#include "sql/types/interval_value.h"
#include "sql/types/microseconds.h"
#include "sql/types/postgres_time.h"
#include "sql/types/system_type.h"

namespace highwater::sql {
namespace {

SqlResult<void> keep_lower_bound(SignatureMatch& match, std::span<const Argument> arguments) {
  const Type& array = arguments[0].type;
  if (match.types[0].element().is(TypeKind::array)) return invalid("The array must have one dimension.");
  if (is_vector(array)) match.types[0] = match.types[0].with_database_type(array.database_type());
  return {};
}

Value subscript_at(const Call& call, std::size_t index) {
  return Value::int32(static_cast<std::int32_t>(index) + (is_vector(call.match.types[0]) ? 0 : 1));
}

// An empty array has no dimension.
std::size_t dimension_size(const Call& call) { return call.integer(1) == 1 ? call[0].size() : 0; }

Value dimension_length(const Call& call) {
  return dimension_size(call) > 0 ? wrap_integer(TypeKind::integer, dimension_size(call)) : Value();
}

template <bool is_upper>
Value dimension_bound(const Call& call) {
  return dimension_size(call) > 0 ? subscript_at(call, is_upper ? dimension_size(call) - 1 : 0) : Value();
}

Value first_subscript_of(const Call& call) {
  const std::span<const Value> items = call[0].items();
  const auto found = std::ranges::find(items, call[1]);
  return found == items.end() ? Value() : subscript_at(call, static_cast<std::size_t>(found - items.begin()));
}

Value all_subscripts(const Call& call) {
  std::vector<Value> items;
  while (items.size() < dimension_size(call)) items.push_back(subscript_at(call, items.size()));
  return Value::array(std::move(items));
}

Value numbered_elements(const Call& call) {
  std::vector<Value> items;
  for (const Value& item : call[0].items())
    items.push_back(Value::structure({item, wrap_integer(TypeKind::integer, items.size() + 1)}));
  return Value::array(std::move(items));
}

SqlResult<void> type_of_numbered(SignatureMatch& match, std::span<const Argument> /*arguments*/) {
  match.result = Type::array(Type::structure({{"X", match.types[0].element()}, {"N", TypeKind::integer}}));
  return {};
}

// Each step is added to the time before it, so January 31 leads to February 29 and then March 29.
Value interval_series(const Call& call, const Interval& step) {
  const int direction = interval_length(calendar_interval(step)).sign();
  if (direction == 0) return call.fail("The step cannot be zero");
  const Type& type = call.match.result.element();
  if (step.microseconds % 1000 != 0 && !type.has_microseconds())
    return call.fail("The step must be whole milliseconds");
  const TimeZone zone = is_instant(call.match.types[0]) ? call.match.zone : TimeZone();
  std::vector<Value> items;
  for (Value time = call[0]; direction > 0 ? time.as_int() <= call.integer(1) : time.as_int() >= call.integer(1);) {
    if (items.size() >= max_result_elements) return call.too_large();
    items.push_back(time);
    const std::optional<Microseconds> later = time_after(time_of(time), step, zone);
    const std::optional<Value> next = later ? time_value(*later, type) : std::nullopt;
    if (!next) return call.fail("The time is out of range");
    time = *next;
  }
  return Value::array(std::move(items));
}

Value series_of(const Call& call) {
  if (call.has(2) && is_calendar_interval(call.match.types[2])) {
    const std::optional<Interval> step = interval_of(call[2]);
    return step ? interval_series(call, *step) : call.fail(interval_out_of_range);
  }
  const std::int64_t step = call.integer_or(2, 1);
  if (step == 0) return call.fail("The step cannot be zero");
  if (is_instant(call.match.types[0]) && call.match.zone.id() != "UTC" &&
      (step >= datetime::ms_per_day || step <= -datetime::ms_per_day))
    return call.fail(
        "In a time zone other than UTC, a step of a day or more must be an INTERVAL literal in days or in months");
  const __int128_t distance = __int128_t{call.integer(1)} - call.integer(0);
  if (distance != 0 && (distance < 0) != (step < 0)) return Value::array({});
  if (distance / step >= max_result_elements) return call.too_large();
  Value series = Value::container(serde::Type::array, static_cast<std::size_t>(distance / step) + 1);
  __int128_t next = call.integer(0);
  for (Value& item : series.mutable_items()) {
    item = Value::integer(call[0].type(), static_cast<std::int64_t>(next));
    next += step;
  }
  return series;
}

// For state with millisecond intervals, the planner writes such a step as months and days.
Value calendar_series(const Call& call) {
  constexpr std::int64_t max_step = 1'000'000, max_time = std::int64_t{1} << 56;
  const std::int64_t months = call.integer(2), days = call.integer(3);
  const auto exceeds = [](std::int64_t number, std::int64_t limit) { return number > limit || number < -limit; };
  if ((months == 0) == (days == 0) || exceeds(months, max_step) || exceeds(days, max_step))
    return call.fail("The step is zero or out of range");
  if (exceeds(call.integer(0), max_time) || exceeds(call.integer(1), max_time))
    return call.fail("The time is out of range");
  return interval_series(call, {static_cast<std::int32_t>(months), static_cast<std::int32_t>(days)});
}

SqlResult<void> type_of_time_series(SignatureMatch& match, std::span<const Argument> arguments) {
  if (arguments[0].type.is(TypeKind::string)) return invalid("CAST the bounds to TIMESTAMP or TIMESTAMPTZ.");
  HW_TRY(keep_argument_types(match, arguments));
  match.result = Type::array(with_precision_of(TypeKind::timestamp, match.types[0]));
  return {};
}

Value common_bits(const Call& call) { return Value::integer(call[0].type(), call.integer(0) & call.integer(1)); }

Value has_common_element(const Call& call) {
  const std::unordered_set<Value, serde::ValueHash> first(call[0].items().begin(), call[0].items().end());
  return Value::boolean(
      std::ranges::any_of(call[1].items(), [&](const Value& it) { return !it.is_null() && first.contains(it); }));
}

// The array has the bounds of two periods, each pair in any order. A period excludes its end, unless it is one instant.
Value periods_overlap(const Call& call) {
  const std::span<const Value> times = call[0].items();
  if (times.size() != 4) return call.fail("OVERLAPS needs four times");
  const auto period_at = [&](std::size_t at) {
    const Value &one = times[at], &other = times[at + 1];
    const bool is_reversed = one.is_null() || (!other.is_null() && other.as_int() < one.as_int());
    return is_reversed ? std::pair(other, one) : std::pair(one, other);
  };
  auto earlier = period_at(0), later = period_at(2);
  if (earlier.first.is_null() || later.first.is_null()) return {};
  if (later.first.as_int() < earlier.first.as_int()) std::swap(earlier, later);
  if (earlier.second.is_null()) return {};
  const bool starts_together = earlier.first == later.first;
  if (!starts_together && later.first.as_int() < earlier.second.as_int()) return Value::boolean(true);
  return later.second.is_null() ? Value() : Value::boolean(starts_together);
}

SqlResult<void> require_times(SignatureMatch& match, std::span<const Argument> /*arguments*/) {
  if (match.types[0].element().is_temporal()) return {};
  return invalid("OVERLAPS compares timestamps, dates or times. Add a CAST.");
}

constexpr auto array_override_table = std::to_array<ScalarFunction>({
    {"ARRAY_LENGTH(ARRAY<T>, INTEGER) INTEGER", dimension_length, Evaluation::strict, keep_lower_bound},
    {"ARRAY_LOWER(ARRAY<T>, INTEGER) INTEGER", dimension_bound<false>, Evaluation::strict, keep_lower_bound},
    {"ARRAY_POSITION(ARRAY<T>, T) INTEGER", first_subscript_of, Evaluation::takes_nulls, keep_lower_bound},
    {"ARRAY_UPPER(ARRAY<T>, INTEGER) INTEGER", dimension_bound<true>, Evaluation::strict, keep_lower_bound},
    // The parser and the planner write these for &&, &, _PG_EXPANDARRAY, OVERLAPS, GENERATE_SERIES and
    // GENERATE_SUBSCRIPTS.
    {"ARRAYS_OVERLAP(ARRAY<T>, ARRAY<T>) BOOLEAN", has_common_element},
    {"BITWISE_AND(INTEGER, INTEGER) INTEGER", common_bits},
    {"BITWISE_AND(BIGINT, BIGINT) BIGINT", common_bits},
    {"NUMBERED_ARRAY(ARRAY<T>) ARRAY<STRUCT>", numbered_elements, Evaluation::strict, type_of_numbered},
    {"OVERLAPS(ARRAY<T>) BOOLEAN", periods_overlap, Evaluation::strict, require_times},
    {"SERIES_ARRAY(INTEGER, INTEGER, [INTEGER]) ARRAY<INTEGER>", series_of},
    {"SERIES_ARRAY(BIGINT, BIGINT, [BIGINT]) ARRAY<BIGINT>", series_of},
    {"SERIES_ARRAY(TIMESTAMP, TIMESTAMP, INTERVAL) ARRAY<TIMESTAMP>", series_of, Evaluation::strict,
     type_of_time_series},
    {"SERIES_ARRAY(TIMESTAMP, TIMESTAMP, BIGINT, BIGINT) ARRAY<TIMESTAMP>", calendar_series, Evaluation::strict,
     type_of_time_series},
    {"SUBSCRIPT_ARRAY(ARRAY<T>, INTEGER) ARRAY<INTEGER>", all_subscripts, Evaluation::strict, keep_lower_bound},
});

}  // namespace

ScalarFunctions array_overrides() { return array_override_table; }

}  // namespace highwater::sql
