// Parts of the grammar that standard SQL has and ksqlDB lacks: intervals, window frames and further type names.
#include <algorithm>
#include <charconv>
#include <cmath>

#include "common/foundation/base/text.h"
#include "common/foundation/base/whole_number.h"
#include "sql/syntax/grammar.h"
#include "sql/syntax/interval_text.h"

namespace highwater::sql {
namespace {

// Doubles hold these exactly.
constexpr std::int64_t max_interval = std::int64_t{1} << 52;

struct IntervalUnit {
  std::string_view name;  // may have an S appended
  std::int64_t milliseconds = 0;
  std::int64_t months = 0;
};

constexpr IntervalUnit interval_units[] = {
    {"MILLISECOND", 1}, {"MS", 1},           {"SECOND", 1000},  {"SEC", 1000},         {"S", 1000},
    {"MINUTE", 60'000}, {"MIN", 60'000},     {"M", 60'000},     {"HOUR", 3'600'000},   {"HR", 3'600'000},
    {"H", 3'600'000},   {"DAY", 86'400'000}, {"D", 86'400'000}, {"WEEK", 604'800'000}, {"MONTH", 0, 1},
    {"MON", 0, 1},      {"QUARTER", 0, 3},   {"YEAR", 0, 12}};

const IntervalUnit* find_interval_unit(std::string_view text) {
  const std::string word = upper_case(text);
  for (const IntervalUnit& unit : interval_units)
    if (word == unit.name || word == std::string(unit.name) + "S") return &unit;
  return nullptr;
}

struct IntervalSum {
  double milliseconds = 0;
  double months = 0;
  double days = 0;  // they are among the milliseconds
};

// ":MM:SS.fff", after the hours.
std::optional<double> clock_milliseconds(std::string_view text) {
  if (text.size() < 6 || text[3] != ':') return std::nullopt;
  const auto minutes = whole_number<unsigned>(text.substr(1, 2));
  const double seconds = whole_number<double>(text.substr(4)).value_or(-1);
  return minutes && *minutes < 60 && seconds >= 0 && seconds < 60 ? std::optional((*minutes * 60 + seconds) * 1000)
                                                                  : std::nullopt;
}

// "1 day -2.5 hours" or "1 day 2:30:00"
std::optional<IntervalSum> parse_interval(std::string_view text) {
  const auto skip = [&](std::string_view set) {
    const std::string_view skipped = text.substr(0, text.find_first_not_of(set));
    text.remove_prefix(skipped.size());
    return skipped;
  };
  IntervalSum sum;
  do {
    skip(" +");
    const std::string_view digits = skip("-0123456789.");
    double count = 0;
    const auto [end, error] = std::from_chars(digits.begin(), digits.end(), count);
    if (text.starts_with(':') && error == std::errc() && end == digits.end()) {
      const std::optional<double> rest = clock_milliseconds(text);
      if (!rest) return std::nullopt;
      sum.milliseconds += count * 3'600'000 + std::copysign(*rest, count);
      break;
    }
    skip(" ");
    const IntervalUnit* unit = find_interval_unit(skip("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"));
    if (error != std::errc() || end != digits.end() || unit == nullptr) return std::nullopt;
    sum.milliseconds += count * static_cast<double>(unit->milliseconds);
    sum.months += count * static_cast<double>(unit->months);
    sum.days += std::trunc(count * static_cast<double>(unit->milliseconds / 86'400'000));
    skip(" ");
  } while (!text.empty());
  return sum;
}

// PostgreSQL's reading of INTERVAL 'number' field, which drops the fraction or rounds the seconds to `digits`.
std::string interval_of_field(const std::string& number, std::string_view field, std::int64_t digits) {
  const std::size_t point = number.find('.');
  const std::optional<IntervalSum> sum = parse_interval(number + "S");
  if (point == std::string::npos || !sum) return number + std::string(field);
  if (upper_case(field) != "SECOND") return std::to_string(std::trunc(sum->milliseconds / 1000)) + std::string(field);
  if (digits < 0 || digits >= 6) return number + std::string(field);
  const double scale = std::pow(10, digits);
  return std::to_string(std::round(sum->milliseconds * scale / 1000) / scale) + std::string(field);
}

// Nothing stands for UNBOUNDED, which must be followed by `side`.
std::optional<std::int64_t> read_frame_bound(TokenCursor& in, bool is_range, std::string_view side) {
  if (in.accept("UNBOUNDED", side)) return std::nullopt;
  if (in.accept("CURRENT", "ROW")) return 0;
  const Position at = in.position();
  const std::int64_t distance = is_range && at_interval(in) ? read_fixed_interval(in) : in.integer();
  if (distance < 0 || distance > max_interval) in.fail("The offset of a window frame must be from 0 to 2^52.", at);
  if (in.accept("PRECEDING")) return -distance;
  if (!in.accept("FOLLOWING")) in.unexpected();
  return distance;
}

Frame read_frame(TokenCursor& in) {
  Frame frame;
  const Position at = in.position();
  frame.is_range = !in.accept("ROWS");
  if (frame.is_range && !in.accept("RANGE")) return frame;
  const bool has_end = in.accept("BETWEEN");
  frame.start = read_frame_bound(in, frame.is_range, "PRECEDING");
  if (has_end) {
    in.expect("AND");
    frame.end = read_frame_bound(in, frame.is_range, "FOLLOWING");
  }
  if (frame.start && frame.end && *frame.start > *frame.end) in.fail("The frame ends before it starts.", at);
  return frame;
}

TypeName read_element_type(TokenCursor& in) {
  skip_qualifiers(in);
  TypeName type{.position = in.position()};
  if (in.peek().is("DECIMAL") || in.peek().is("NUMERIC")) {
    in.take();
    type.name = "NUMERIC";
    if (!in.accept("(")) return type;
    type.name = "DECIMAL";
    type.parameters = {in.integer(), in.accept(",") ? in.integer() : 0};
    in.expect(")");
    return type;
  }
  type = read_type(in);
  if (type.name == "DOUBLE") in.accept("PRECISION");
  if ((type.name == "CHARACTER" || type.name == "CHAR") && in.peek().is("VARYING") && in.accept("VARYING")) {
    type.name = "VARCHAR";
    if (in.peek().is("(")) type.parameters = {read_text_length(in)};
  }
  if (type.name == "TIME" && in.peek().is("WITHOUT") && in.peek(1).is("TIME"))
    for (const std::string_view word : {"WITHOUT", "TIME", "ZONE"}) in.expect(word);
  if (!type.name.starts_with("TIMESTAMP")) return type;
  const bool has_zone = in.peek().is("WITH");
  if (in.peek(1).is("TIME") && (in.accept("WITH") || in.accept("WITHOUT"))) {
    in.accept("TIME", "ZONE");
    if (has_zone && type.name == "TIMESTAMP") type.name = "TIMESTAMP WITH TIME ZONE";
  }
  return type;
}

}  // namespace

TypeName read_cast_type(TokenCursor& in) {
  TypeName type = read_element_type(in);
  if (!in.peek().is("[") || !in.peek(1).is("]") || !in.accept("[", "]")) return type;
  return {.name = "[]", .arguments = {type}, .position = type.position};
}

TypeName read_declared_type(TokenCursor& in) {
  TypeName type = read_cast_type(in);
  if (type.name == "[]") type.name = "ARRAY";
  TypeName& scalar = type.name == "ARRAY" && !type.arguments.empty() ? type.arguments[0] : type;
  if (scalar.name == "TIMESTAMP WITH TIME ZONE") scalar.name = "TIMESTAMPTZ";
  return type;
}

std::string read_collation_name(TokenCursor& in) {
  if (in.peek().kind == TokenKind::string) return in.string();
  if (in.postgres() != nullptr && in.peek().is_name()) {
    const std::size_t first = in.tokens().position();
    if (in.peek(1).is(".") && in.peek(2).is_name()) in.tokens().seek(first + 2);
    const std::string name = in.take().value();
    in.postgres()->spell(in.tokens(), first, quote_string(name));
    return name;
  }
  return in.peek().kind == TokenKind::word ? lower_case(in.take().text) : in.identifier();
}

std::int64_t read_text_length(TokenCursor& in) {
  constexpr std::int64_t max_length = 10 << 20;  // PostgreSQL's
  in.expect("(");
  const Position at = in.position();
  const std::int64_t length = in.integer();
  if (length < 1 || length > max_length) in.fail("The length of a VARCHAR must be from 1 to 10485760.", at);
  in.expect(")");
  return length;
}

bool at_interval(const TokenCursor& in) {
  const TokenKind next = in.peek(1).kind;
  return (in.peek().is("INTERVAL") && (next == TokenKind::string || next == TokenKind::integer)) ||
         at_interval_cast(in);
}

bool at_interval_field(const TokenCursor& in) {
  constexpr std::string_view fields[] = {"YEAR", "MONTH", "DAY", "HOUR", "MINUTE", "SECOND"};
  return std::ranges::any_of(fields, [&](std::string_view field) { return in.peek().is(field); });
}

ExprPtr read_interval(TokenCursor& in) {
  const Position at = in.position();
  const bool is_cast = at_interval_cast(in);
  if (!is_cast) in.take();
  const bool is_quoted = in.peek().kind == TokenKind::string;
  std::string text = is_quoted ? in.string() : std::string(in.take().text);
  if (is_cast && in.accept("::", "INTERVAL"))
    in.postgres()->spell(in.tokens(), in.tokens().position() - 3, "INTERVAL " + quote_string(text));
  TypeName type{.name = "INTERVAL"};
  const bool has_field = at_interval_field(in);
  const bool is_number = text.find_first_not_of(" +-.0123456789") == std::string::npos;
  // A name may be a misspelled unit.
  if (is_number && is_quoted && !in.at_identifier() && find_interval_unit(in.peek().text) == nullptr) {
    text += " seconds";
  } else if (is_number) {
    if (find_interval_unit(in.peek().text) == nullptr) in.unexpected("a unit of time, such as MINUTE");
    const std::string unit(in.take().text);
    std::int64_t digits = -1;
    if (in.peek().is("(") && in.accept("(")) {  // the number of digits, as in DAY (3)
      digits = in.integer();
      in.expect(")");
    }
    text = has_field ? interval_of_field(text, unit, digits) : text + unit;
  } else if (has_field) {
    type.field_names = {upper_case(in.peek().text)};
  }
  const auto restricted = type.field_names.empty() ? nullptr : std::make_shared<TypeName>(type);
  const std::optional<IntervalSum> sum = parse_interval(text);
  const auto fits = [](double number) { return std::abs(number) <= static_cast<double>(max_interval); };
  const bool is_mixed = sum && sum->months != 0 && (sum->milliseconds != 0 || sum->months != std::floor(sum->months));
  // Only PostgreSQL's rules compute with such an interval.
  if ((!sum || is_mixed) && read_interval_text(text)) {
    return make_expr({.kind = ExprKind::cast,
                      .args = {make_literal(ExprKind::string_literal, text)},
                      .type = std::make_shared<TypeName>(type),
                      .position = at,
                      .interval_text = text});
  }
  if (!sum || is_mixed) {
    in.unsupported(
        "This form of an interval is not supported. Write an interval as in INTERVAL '90' MINUTE or INTERVAL '1 hour "
        "30 minutes'.",
        at);
  } else if (!fits(sum->milliseconds) || !fits(sum->months * 31 * 86'400'000)) {
    in.unsupported("An interval may be at most 2^52 milliseconds.", at);
  } else if (sum->months == 0) {
    Expr interval = *make_interval(std::llround(sum->milliseconds), at);
    if (fits(sum->days * 86'400'000)) interval.calendar_days = std::llround(sum->days);
    interval.interval_text = text;
    interval.type = restricted;
    return make_expr(std::move(interval));
  } else {
    return make_expr({.kind = ExprKind::interval_literal,
                      .text = std::to_string(std::llround(sum->months)),
                      .names = {"MONTH"},
                      .type = restricted,
                      .position = at,
                      .interval_text = text});
  }
  return make_interval(0, at);
}

std::int64_t read_fixed_interval(TokenCursor& in) {
  const Position at = in.position();
  const int sign = in.accept("-") ? -1 : 1;
  if (!at_interval(in)) in.unexpected("an interval, such as INTERVAL '5' MINUTE");
  const ExprPtr interval = read_interval(in);
  const std::optional<std::int64_t> length = fixed_interval(*interval);
  if (is_interval_of_months(*interval)) {
    in.unsupported("Months have no fixed length. Group by DATE_TRUNC('month', time) instead.", at);
  } else if (!length) {
    in.unsupported("Write this interval as in INTERVAL '90' MINUTE or INTERVAL '1 hour 30 minutes'.", at);
  }
  return sign * length.value_or(0);
}

OverCall read_window_definition(TokenCursor& in, EnclosingQuery* query) {
  OverCall over;
  in.expect("(");
  for (bool more = in.accept("PARTITION", "BY"); more; more = in.accept(","))
    over.window.partition_by.push_back(read_expression(in, query));
  for (bool more = in.accept("ORDER", "BY"); more; more = in.accept(","))
    over.window.order_by.push_back(read_sort_item(in, read_expression(in, query)));
  over.frame = read_frame(in);
  in.expect(")");
  return over;
}

std::string similar_regex(std::string_view pattern, std::string_view escape) {
  std::string regex = "(?s)\\A(?:";
  bool in_brackets = false;
  for (std::size_t i = 0; i < pattern.size(); ++i) {
    const bool is_escaped = pattern.substr(i, 1) == escape && i + 1 < pattern.size();
    const char c = pattern[is_escaped ? ++i : i];
    if (is_escaped || c == '\\' || (!in_brackets && (c == '.' || c == '^' || c == '$'))) {
      // As in PostgreSQL, an escaped letter is a class such as \d.
      regex += {'\\', c};
    } else if (!in_brackets && (c == '%' || c == '_')) {
      regex += c == '%' ? ".*" : ".";
    } else {
      regex += c;
      in_brackets = c == '[' || (in_brackets && c != ']');
    }
  }
  return regex + ")\\z";
}

}  // namespace highwater::sql
