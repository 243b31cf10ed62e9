#include "connect/verify/comparison/values.h"

#include <fmt/core.h>
#include <highwater/serde/decimal.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <iterator>
#include <utility>
#include <vector>

#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/json/json.h"
#include "common/http/message.h"
#include "connect/api/lists.h"
#include "connect/api/scanning.h"
#include "connect/verify/comparison/geometry.h"
#include "serde/datetime/calendar.h"

namespace highwater::connect::comparison {
namespace {

using datetime::floor_div;
using datetime::floor_mod;

constexpr std::int64_t second_ns = 1'000'000'000;
constexpr std::int64_t day_seconds = 86'400;
constexpr std::int64_t infinite_seconds = 9'223'372'036'825;  // from here on, Debezium means infinity

// -- Times --

// Since 1970, or a duration. `nanos` is not negative.
struct Moment {
  std::int64_t seconds = 0;
  std::int64_t nanos = 0;
};

Moment moment_of(std::int64_t count, std::int64_t unit_ns) {
  const std::int64_t per_second = second_ns / unit_ns;
  return {floor_div(count, per_second), floor_mod(count, per_second) * unit_ns};
}

// HH:MM[:SS[.FRACTION]][OFFSET]
std::optional<Moment> parse_clock(std::string_view text) {
  const std::int64_t hours = take_digits(text);
  const std::int64_t minutes = skip_prefix(text, ':') ? take_digits(text) : -1;
  const std::int64_t seconds = skip_prefix(text, ':') ? take_digits(text) : 0;
  if (hours < 0 || minutes < 0 || seconds < 0) return std::nullopt;
  Moment moment{(hours * 3600) + (minutes * 60) + seconds, take_fraction(text, 9)};
  if (moment.nanos < 0) return std::nullopt;
  if (!text.empty()) moment.seconds -= datetime::take_utc_offset(text).value_or(0);
  return text.empty() ? std::optional(moment) : std::nullopt;
}

Moment negated(Moment moment) {
  return moment.nanos == 0 ? Moment{-moment.seconds} : Moment{-moment.seconds - 1, second_ns - moment.nanos};
}

std::optional<Moment> parse_duration(std::string_view text) {
  const bool is_negative = skip_prefix(text, '-');
  const auto moment = parse_clock(text);
  return moment && is_negative ? negated(*moment) : moment;
}

// As SQL or ISO 8601 writes it. Nothing for a day that does not exist.
std::optional<Moment> parse_moment(std::string_view text) {
  const bool is_before_christ = text.ends_with(" BC");
  if (is_before_christ) text.remove_suffix(3);
  const bool is_negative = !skip_prefix(text, '+') && skip_prefix(text, '-');
  datetime::CivilDate date{take_digits(text)};
  date.month = skip_prefix(text, '-') ? take_digits(text) : -1;
  date.day = skip_prefix(text, '-') ? take_digits(text) : -1;
  if (date.year < 0 || date.month < 1 || date.month > 12 || date.day < 1 || date.day > 31) return std::nullopt;
  date.year = is_before_christ ? 1 - date.year : is_negative ? -date.year : date.year;
  const std::int64_t days = datetime::days_from_civil(date);
  if (date.day > 28 && datetime::civil_from_days(days).day != date.day) return std::nullopt;
  auto moment = skip_prefix(text, ' ') || skip_prefix(text, 'T') ? parse_clock(text)
                : text.empty()                                   ? std::optional(Moment())
                                                                 : std::nullopt;
  if (moment) moment->seconds += days * day_seconds;
  return moment;
}

void append_duration(std::string& out, Moment moment) {
  if (moment.seconds < 0) {
    out += '-';
    moment = negated(moment);
  }
  fmt::format_to(std::back_inserter(out), "{:02}:{:02}:{:02}", moment.seconds / 3600, moment.seconds / 60 % 60,
                 moment.seconds % 60);
  if (moment.nanos == 0) return;
  fmt::format_to(std::back_inserter(out), ".{:09}", moment.nanos);
  out.resize(out.find_last_not_of('0') + 1);
}

void append_moment(std::string& out, Moment moment, Form form) {
  const datetime::CivilDate date = datetime::civil_from_days(floor_div(moment.seconds, day_seconds));
  fmt::format_to(std::back_inserter(out), "{:04}-{:02}-{:02}", date.year > 0 ? date.year : 1 - date.year, date.month,
                 date.day);
  moment.seconds = floor_mod(moment.seconds, day_seconds);
  if (form == Form::timestamp || moment.seconds != 0 || moment.nanos != 0) {
    out += ' ';
    append_duration(out, moment);
  }
  if (date.year <= 0) out += " BC";
}

bool append_temporal(std::string& out, std::string_view text, const Rule& rule) {
  if (rule.unit_ns != 0) {
    const auto count = whole_number<std::int64_t>(text);
    if (count && rule.form == Form::date) append_date(out, *count);
    if (count && rule.form == Form::time) append_time(out, *count, rule.unit_ns);
    if (count && rule.form == Form::timestamp) append_timestamp(out, *count, rule.unit_ns);
    return count.has_value();
  }
  auto moment = rule.form == Form::time ? parse_duration(text) : parse_moment(text);
  if (!moment) return false;
  if (rule.cuts_to_milliseconds) moment->nanos -= moment->nanos % 1'000'000;
  if (rule.from_zone) moment->seconds = rule.from_zone->to_utc(moment->seconds * 1000) / 1000;
  if (rule.to_zone) moment->seconds += rule.to_zone->offset_at(moment->seconds * 1000);
  rule.form == Form::time ? append_duration(out, *moment) : append_moment(out, *moment, rule.form);
  return true;
}

// The offset is a part of the value, as in PostgreSQL's comparison.
bool append_zoned_time(std::string& out, std::string_view text, const Rule& rule) {
  if (rule.unit_ns != 0) return append_temporal(out, text, {.form = Form::time, .unit_ns = rule.unit_ns});
  const auto utc = parse_clock(text);
  auto local = parse_clock(text.substr(0, text.find_first_of("+-Z")));
  if (!utc || !local) return false;
  if (rule.cuts_to_milliseconds) local->nanos -= local->nanos % 1'000'000;
  append_duration(out, *local);
  const std::int64_t offset = local->seconds - utc->seconds;
  if (offset > 0) out += '+';
  if (offset != 0) append_duration(out, {offset});
  return true;
}

struct Interval {
  std::int64_t months = 0;
  Moment time;  // with 24 hours to a day, as in PostgreSQL's comparison
};

// PnYnMnDTnHnMn.nS, where each number may be negative.
std::optional<Interval> parse_interval(std::string_view text) {
  constexpr std::int64_t max_count = std::int64_t{1} << 40;
  if (!skip_prefix(text, 'P')) return std::nullopt;
  Interval interval;
  bool is_in_time = false;
  for (int parts = 0; !text.empty(); ++parts) {
    is_in_time = skip_prefix(text, 'T') || is_in_time;
    const std::size_t end = text.find_first_of(is_in_time ? "HMS" : "YMD");
    if (end == std::string_view::npos || parts == 6) return std::nullopt;
    const char unit = text[end];
    std::string_view number = text.substr(0, end);
    text.remove_prefix(end + 1);
    if (unit == 'S') {
      const bool is_negative = skip_prefix(number, '-');
      const auto seconds = parse_clock("0:0:" + std::string(number));
      if (!seconds || !text.empty()) return std::nullopt;
      const Moment rest = is_negative ? negated(*seconds) : *seconds;
      interval.time = {interval.time.seconds + rest.seconds, rest.nanos};
      continue;
    }
    const auto count = whole_number<std::int64_t>(number);
    if (!count || *count > max_count || *count < -max_count) return std::nullopt;
    if (is_in_time || unit == 'D') {
      interval.time.seconds += *count * (unit == 'D' ? day_seconds : unit == 'H' ? 3600 : 60);
    } else {
      interval.months += *count * (unit == 'Y' ? 12 : 1);
    }
  }
  return interval;
}

// A number is of microseconds. Months stay apart, because they have no fixed length.
bool append_interval(std::string& out, std::string_view text, const Rule& rule) {
  const auto interval = parse_interval(text);
  if (!interval) {
    const std::int64_t unit_ns = whole_number<std::int64_t>(text) ? 1000 : 0;
    return append_temporal(out, text,
                           {.form = Form::time, .unit_ns = unit_ns, .cuts_to_milliseconds = rule.cuts_to_milliseconds});
  }
  if (interval->months != 0) fmt::format_to(std::back_inserter(out), "{} months ", interval->months);
  append_duration(out, interval->time);
  return true;
}

// -- Numbers --

bool is_plain_integer(std::string_view text) {
  if (text == "0") return true;
  skip_prefix(text, '-');
  return !text.empty() && text.front() != '0' &&
         std::ranges::all_of(text, [](char letter) { return letter >= '0' && letter <= '9'; });
}

// Empty for other text.
std::string_view named_number(std::string_view text) {
  constexpr std::pair<std::string_view, std::string_view> names[] = {{"t", "1"},
                                                                     {"true", "1"},
                                                                     {"f", "0"},
                                                                     {"false", "0"},
                                                                     {"NAN", "NaN"},
                                                                     {"nan", "NaN"},
                                                                     {"-nan", "NaN"},
                                                                     {"NaN", "NaN"},
                                                                     {"inf", "Infinity"},
                                                                     {"-inf", "-Infinity"},
                                                                     {"Infinity", "Infinity"},
                                                                     {"-Infinity", "-Infinity"},
                                                                     {"POSITIVE_INFINITY", "Infinity"},
                                                                     {"NEGATIVE_INFINITY", "-Infinity"}};
  if (text.empty() || text.back() <= '9') return {};
  for (const auto& [name, number] : names)
    if (name == text) return number;
  return {};
}

bool append_number(std::string& out, std::string_view text, Form form) {
  if (const std::string_view named = named_number(text); !named.empty()) {
    out += named;
    return true;
  }
  if (form == Form::number) {
    const auto number = serde::Decimal::parse(text);
    if (number) out += number->sign() == 0 ? "0" : number->without_trailing_zeros().to_string();
    return number.has_value();
  }
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return false;
  number += 0.0;  // MySQL keeps no negative zero
  // The shortest text of the largest float is above it.
  if (form == Form::float32 && std::abs(number) <= 3.4028235e38) {
    fmt::format_to(std::back_inserter(out), "{}", static_cast<float>(number));
  } else {
    fmt::format_to(std::back_inserter(out), "{}", number);
  }
  return true;
}

bool append_bits(std::string& out, std::string_view text, Form form) {
  std::string bits;
  if (form == Form::bits_of_bytes) {
    for (auto byte = text.rbegin(); byte != text.rend(); ++byte)
      fmt::format_to(std::back_inserter(bits), "{:08b}", static_cast<unsigned char>(*byte));
  } else if (form == Form::bits_of_number) {
    const auto number = whole_number<std::uint64_t>(named_number(text).empty() ? text : named_number(text));
    if (!number) return false;
    bits = fmt::format("{:b}", *number);
  } else {
    bits = text;
  }
  const std::size_t first = bits.find_first_not_of('0');
  out += first == std::string::npos ? "0" : bits.substr(first);
  return true;
}

// -- Text, documents and lists --

void append_document(std::string& out, const Json& json) {
  if (json.is_number()) {
    if (!append_number(out, json.text(), Form::number)) out += json.text();
  } else if (json.is_array()) {
    out += '[';
    for (const Json& item : json.items()) append_document(out += &item == json.items().data() ? "" : ",", item);
    out += ']';
  } else if (json.is_object()) {
    auto members = map_items(json.members(), [&](const Json::Member& member) { return &member; });
    std::ranges::sort(members, {}, &Json::Member::key);
    out += '{';
    for (const Json::Member* member : members) {
      append_json_string(out += member == members.front() ? "" : ",", member->key);
      append_document(out += ':', member->value);
    }
    out += '}';
  } else {
    json.dump_to(out);
  }
}

std::string_view shortened(std::string_view text, const Rule& rule) {
  if (text.size() <= rule.max_length || rule.form == Form::bytes) return text.substr(0, rule.max_length);
  std::size_t end = 0;
  for (std::size_t characters = 0; end < text.size(); ++end)
    if ((text[end] & 0xc0) != 0x80 && characters++ == rule.max_length) break;
  return text.substr(0, end);
}

// False if the text is the result.
bool append_common(std::string& out, std::string_view text, const Rule& rule) {
  switch (rule.form) {
    case Form::text:
      return false;
    case Form::trimmed:
      out += text.substr(0, text.find_last_not_of(' ') + 1);
      return true;
    case Form::lower_case:
      out += http::to_lower(text);
      return true;
    case Form::number:
      return !is_plain_integer(text) && append_number(out, text, rule.form);
    case Form::float32:
    case Form::float64:
      return append_number(out, text, rule.form);
    case Form::json: {
      const auto json = Json::parse(text);
      if (json) append_document(out, *json);
      return json.has_value();
    }
    case Form::bytes:
      if (rule.encoding == Encoding::hex) append_hex(out, text);
      if (rule.encoding == Encoding::base64 || rule.encoding == Encoding::base64_url)
        for (const char letter : crypto::encode_base64(text))
          out += rule.encoding == Encoding::base64 ? letter : letter == '+' ? '-' : letter == '/' ? '_' : letter;
      return rule.encoding != Encoding::none;
    case Form::bits:
    case Form::bits_of_bytes:
    case Form::bits_of_number:
      return append_bits(out, text, rule.form);
    case Form::date:
    case Form::time:
    case Form::timestamp:
      return append_temporal(out, text, rule);
    case Form::zoned_time:
      return append_zoned_time(out, text, rule);
    case Form::interval:
      return append_interval(out, text, rule);
    case Form::geometry:
      return append_geometry(out, text);
    case Form::stored_geometry:
      return append_stored_geometry(out, text);
  }
  return false;
}

using Elements = std::vector<std::optional<std::string>>;

// Nothing for several dimensions, or a lower bound other than 1.
std::optional<Elements> parse_array(std::string_view text) {
  if (!skip_prefix(text, '{') || text.starts_with('{')) return std::nullopt;
  Elements elements;
  while (text.size() > 1) {
    std::string element;
    const bool is_quoted = skip_prefix(text, '"');
    for (; text.size() > 1 && text.front() != (is_quoted ? '"' : ','); text.remove_prefix(1)) {
      if (is_quoted) skip_prefix(text, '\\');
      element += text.front();
    }
    if (is_quoted) skip_prefix(text, '"');
    skip_prefix(text, ',');
    elements.push_back(!is_quoted && element == "NULL" ? std::nullopt : std::optional(std::move(element)));
  }
  return elements;
}

std::optional<Elements> parse_json_array(std::string_view text) {
  const auto json = Json::parse(text);
  if (!json || !json->is_array()) return std::nullopt;
  return map_items(json->items(), [&](const Json& item) {
    return item.is_null() ? std::nullopt : std::optional(item.is_string() ? item.text() : item.dump());
  });
}

bool append_list(std::string& out, std::string_view text, Rule rule) {
  const auto list = std::exchange(rule.list, Rule::List::none);
  const auto elements = list == Rule::List::array ? parse_array(text) : parse_json_array(text);
  if (!elements) return false;
  out += '{';
  std::string buffer;
  for (const auto& element : *elements)
    append_element(out += &element == elements->data() ? "" : ",", rule.apply(element, buffer));
  out += '}';
  return true;
}

// -- Pairs of types --

bool is_exact(Kind kind) { return kind <= Kind::decimal; }
bool is_numeric(Kind kind) { return kind <= Kind::float64; }
bool is_text(Kind kind) { return kind == Kind::text || kind == Kind::padded_text; }
bool is_timestamp(Kind kind) { return kind == Kind::timestamp || kind == Kind::instant; }

Rules same_form(Form form, bool is_certain) { return {{.form = form}, {.form = form}, is_certain}; }

std::int64_t nanoseconds_of(TimeUnit unit, int digits) {
  if (unit == TimeUnit::milliseconds || (unit == TimeUnit::by_digits && digits <= 3)) return 1'000'000;
  return unit == TimeUnit::nanoseconds ? 1 : 1000;
}

Rules timestamp_rules(const ColumnType& source, Kind copy, const Conversion& conversion) {
  Rules rules = same_form(Form::timestamp, is_timestamp(copy) || is_text(copy) || copy == Kind::integer);
  const bool is_instant = source.kind == Kind::instant;
  if (copy == Kind::integer) rules.copy.unit_ns = nanoseconds_of(conversion.timestamp_unit, source.digits);
  rules.source.cuts_to_milliseconds =
      source.digits > 3 &&
      (is_instant ? conversion.cuts_instants : conversion.timestamp_unit == TimeUnit::milliseconds);
  if (!is_instant && conversion.source_zone.id() != "UTC") rules.source.from_zone = conversion.source_zone;
  if (copy == Kind::timestamp && conversion.copy_zone.id() != "UTC" &&
      (is_instant ? conversion.shifts_instants : conversion.shifts_timestamps))
    rules.source.to_zone = conversion.copy_zone;
  return rules;
}

Rules duration_rules(const ColumnType& source, Kind copy, const Conversion& conversion) {
  const Form form = source.kind == Kind::interval || copy == Kind::interval ? Form::interval
                    : source.kind == Kind::zoned_time                       ? Form::zoned_time
                                                                            : Form::time;
  Rules rules =
      same_form(form, (copy >= Kind::time && copy <= Kind::interval) || copy == Kind::integer || is_text(copy));
  if (source.kind == Kind::interval) return rules;
  rules.source.cuts_to_milliseconds = source.digits > 3 && conversion.time_unit == TimeUnit::milliseconds;
  if (copy == Kind::integer) rules.copy.unit_ns = nanoseconds_of(conversion.time_unit, source.digits);
  return rules;
}

Rules geometry_rules(const ColumnType& source, const ColumnType& copy) {
  const auto form_of = [](const ColumnType& type) {
    const bool is_stored = type.kind == Kind::bytes || (type.kind == Kind::geometry && type.server == Server::mysql);
    return is_stored ? Form::stored_geometry : Form::geometry;
  };
  return {{.form = form_of(source)}, {.form = form_of(copy)}, copy.kind == Kind::geometry};
}

Rules scalar_rules(const ColumnType& type, const ColumnType& copy_type, const Conversion& conversion) {
  const Kind copy = copy_type.kind;
  const bool takes_numbers = is_numeric(copy) || is_text(copy) || copy == Kind::json;
  Rules rules;
  switch (type.kind) {
    case Kind::boolean:
    case Kind::integer:
    case Kind::decimal:
      if (copy == Kind::bits) return {{.form = Form::bits_of_number}, {.form = Form::bits}};
      return same_form(type.kind == Kind::decimal && conversion.makes_doubles ? Form::float64 : Form::number,
                       takes_numbers);
    case Kind::float32:
    case Kind::float64:
      return same_form(type.kind == Kind::float32 ? Form::float32 : Form::float64, takes_numbers);
    case Kind::text:
    case Kind::padded_text:
    case Kind::uuid:
    case Kind::json:
      if (type.kind == Kind::json || copy == Kind::json)
        return same_form(Form::json, is_text(copy) || copy == Kind::json);
      if (type.kind == Kind::uuid || copy == Kind::uuid)
        return same_form(Form::lower_case, is_text(copy) || copy == Kind::uuid);
      rules = same_form(type.kind == Kind::padded_text || copy == Kind::padded_text ? Form::trimmed : Form::text,
                        is_text(copy) || copy == Kind::bytes);
      rules.source.max_length = conversion.max_length;
      return rules;
    case Kind::bytes:
      if (type.is_array) return same_form(Form::text, copy == Kind::bytes);
      rules = same_form(Form::bytes, copy == Kind::bytes || (is_text(copy) && conversion.encoding != Encoding::none));
      rules.source.encoding = conversion.encoding;
      rules.source.max_length = conversion.max_length;
      return rules;
    case Kind::bits:
      // Leading zeros are a part of such a value.
      if (type.name == "varbit" && (copy_type.name == "varbit" || is_text(copy))) return same_form(Form::text, true);
      rules = same_form(Form::bits, copy == Kind::bits || is_exact(copy) || (copy == Kind::bytes && !type.is_array));
      if (copy != Kind::bits) rules.copy.form = is_exact(copy) ? Form::bits_of_number : Form::bits_of_bytes;
      return rules;
    case Kind::date:
      rules = same_form(Form::date, copy == Kind::date || copy == Kind::integer || is_timestamp(copy) || is_text(copy));
      rules.copy.unit_ns = copy == Kind::integer ? day_seconds * second_ns : 0;
      return rules;
    case Kind::time:
    case Kind::zoned_time:
    case Kind::interval:
      return duration_rules(type, copy, conversion);
    case Kind::timestamp:
    case Kind::instant:
      return timestamp_rules(type, copy, conversion);
    case Kind::geometry:
      return geometry_rules(type, copy_type);
    case Kind::other:
      break;
  }
  return same_form(Form::text, is_text(copy) || (type.name == copy_type.name && type.server == copy_type.server));
}

}  // namespace

std::string Rule::signature() const {
  return fmt::format("{} {} {} {} {} {} {} {} {}", std::to_underlying(form), std::to_underlying(list),
                     std::to_underlying(zero_dates), std::to_underlying(encoding), unit_ns, cuts_to_milliseconds,
                     max_length, from_zone ? from_zone->id() : "", to_zone ? to_zone->id() : "");
}

bool Rule::keeps_value() const {
  const bool is_lossy = form == Form::float32 || form == Form::float64 || form == Form::json ||
                        (form >= Form::bits && form <= Form::bits_of_number) || form >= Form::zoned_time;
  return !is_lossy && list == List::none && encoding == Encoding::none && unit_ns == 0 && !cuts_to_milliseconds &&
         max_length == SIZE_MAX && !from_zone && !to_zone;
}

Cell Rule::apply(Cell cell, std::string& buffer) const {
  if (!cell) return cell;
  if (zero_dates != Zero::none && cell->starts_with("0000-00-00")) {
    if (zero_dates == Zero::null) return std::nullopt;
    cell = "1970-01-01";
  }
  buffer.clear();
  if (list != List::none) return append_list(buffer, *cell, *this) ? Cell(buffer) : cell;
  cell = shortened(*cell, *this);
  return append_common(buffer, *cell, *this) ? Cell(buffer) : cell;
}

Rules rules_for(const ColumnType& source, const ColumnType& copy, const Conversion& conversion) {
  // In a search index, a field of any type takes an array.
  const bool is_in_json = source.is_array && !copy.is_array &&
                          (copy.kind == Kind::json || is_text(copy.kind) || copy.server == Server::search);
  Rules rules = scalar_rules(source, is_in_json ? ColumnType{Kind::text} : copy, conversion);
  if (source.is_array) {
    rules.source.list = Rule::List::array;
    rules.copy.list = is_in_json ? Rule::List::json : Rule::List::array;
    rules.source.max_length = SIZE_MAX;
  }
  if (is_in_json ? source.kind > Kind::json : source.is_array != copy.is_array) rules.is_certain = false;
  // The connectors write a zero date as null, or as the epoch where null is not allowed, and back.
  const Rule::Zero zero = source.is_required ? Rule::Zero::epoch : Rule::Zero::null;
  if (source.has_zero_dates) rules.source.zero_dates = zero;
  if (copy.has_zero_dates) rules.copy.zero_dates = zero;
  const auto both = [&](bool (*is)(Kind)) { return is(source.kind) && is(copy.kind); };
  const bool has_literals = source.kind == copy.kind || both(is_timestamp) ||
                            both([](Kind kind) { return kind == Kind::integer || kind == Kind::decimal; });
  rules.can_look_up = rules.is_certain && has_literals && source.kind != Kind::other && !source.has_zero_dates &&
                      !copy.has_zero_dates && rules.source.keeps_value() && rules.copy.keeps_value();
  return rules;
}

void append_date(std::string& out, std::int64_t days) {
  if (days >= INT32_MAX || days <= INT32_MIN) {
    out += days > 0 ? "infinity" : "-infinity";
  } else {
    append_moment(out, {days * day_seconds}, Form::date);
  }
}

void append_time(std::string& out, std::int64_t count, std::int64_t unit_ns) {
  append_duration(out, moment_of(count, unit_ns));
}

void append_timestamp(std::string& out, std::int64_t count, std::int64_t unit_ns) {
  const Moment moment = moment_of(count, unit_ns);
  if (moment.seconds >= infinite_seconds || moment.seconds <= -infinite_seconds) {
    out += count > 0 ? "infinity" : "-infinity";
  } else {
    append_moment(out, moment, Form::timestamp);
  }
}

void append_element(std::string& out, Cell element) {
  if (element) return append_element_text(out, *element);
  out += "NULL";
}

}  // namespace highwater::connect::comparison
