#include "serde/datetime/date_pattern.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "serde/datetime/calendar.h"
#include "serde/datetime/pattern_fields.h"

namespace highwater::datetime {
namespace {

bool is_one_of(char letter, std::string_view letters) { return letters.contains(letter); }

std::size_t max_letter_count(char letter) {
  if (is_one_of(letter, "aFW")) return 1;
  if (is_one_of(letter, "dHhKkmswV")) return 2;
  if (letter == 'D') return 3;
  if (is_one_of(letter, "zO")) return 4;
  if (is_one_of(letter, "GMLQqEecXxZ")) return 5;
  if (letter == 'S') return 9;
  return is_one_of(letter, "yuYgAnNp") ? 19 : 0;
}

// Returns false for letters that the dialect lacks.
bool translate_letter(DatePattern::Part& part, Dialect dialect) {
  const auto rename = [&](std::string_view from, std::string_view to) {
    if (from.contains(part.letter)) part.letter = to[from.find(part.letter)];
  };
  if (dialect == Dialect::java_time) {
    rename("Lqc", "MQe");
    return part.count <= max_letter_count(part.letter);
  }
  if (dialect == Dialect::simple_date) {
    if (!is_one_of(part.letter, "GyYMLwWDdFEuaHkKhmsSzZX")) return false;
    rename("LSu", "Mij");
    if (part.letter == 'Z') part.count = 1;
  } else {
    if (!is_one_of(part.letter, "GYxweEyDMdaKhHkmsSzZ")) return false;
    rename("Yyxe", "yuYj");
    if (part.letter == 'Z' && part.count > 1) part = {.letter = part.count == 2 ? 'x' : 'V', .count = 3};
  }
  part.count = std::min<std::size_t>(part.count, part.is_numeric() ? 9 : 4);
  if (part.letter == 'G') part.count = 1;
  return true;
}

// `rest` starts after the opening quote.
bool take_quoted_literal(std::string_view& rest, std::string& literal) {
  while (rest.contains('\'')) {
    literal += rest.substr(0, rest.find('\''));
    rest.remove_prefix(rest.find('\'') + 1);
    if (!rest.starts_with('\'')) {
      if (literal.empty()) literal = "'";
      return true;
    }
    literal += '\'';
    rest.remove_prefix(1);
  }
  return false;
}

std::string format_offset(char letter, std::size_t count, int offset) {
  if (letter == 'Z')
    return count < 4 ? format_offset('x', 2, offset) : format_offset(count == 4 ? 'O' : 'X', count, offset);
  if (offset == 0 && letter != 'x') return letter == 'X' ? "Z" : "GMT";
  const bool localized = letter == 'O';
  const int seconds = std::abs(offset);
  const char* colon = localized || count == 3 || count == 5 ? ":" : "";
  std::string text = fmt::format("{}{}{:0{}}", localized ? "GMT" : "", offset < 0 ? '-' : '+', seconds / 3600,
                                 localized && count == 1 ? 1 : 2);
  if (count > 1 || seconds % 3600 != 0) text += fmt::format("{}{:02}", colon, seconds / 60 % 60);
  if (count > 3 && seconds % 60 != 0) text += fmt::format("{}{:02}", colon, seconds % 60);
  return text;
}

void append_field(std::string& out, const DatePattern::Part& part, std::int64_t value, Dialect dialect) {
  if (!part.is_numeric()) {
    out += field_name(part, value).value_or("");
    return;
  }
  const bool is_year = is_one_of(part.letter, "yuY");
  if (is_year && part.count == 2) value = std::abs(value) % 100;
  for (std::size_t digit = part.count; part.letter == 'S' && digit < 9; ++digit) value /= 10;
  const std::string digits = std::to_string(std::abs(value));
  if (value < 0) {
    out += '-';
  } else if (is_year && dialect == Dialect::java_time && part.count >= 4 && digits.size() > part.count) {
    out += '+';
  }
  out.append(part.count - std::min(part.count, digits.size()), '0').append(digits);
}

}  // namespace

bool DatePattern::Part::is_numeric() const {
  return is_one_of(letter, "yuYwWFDdgHkKhmsSnANij") || (count < 3 && is_one_of(letter, "MQe"));
}

Result<DatePattern> DatePattern::compile(std::string_view pattern, Dialect dialect) {
  if (pattern.size() > max_bytes) return failure(fmt::format("A date pattern may have at most {} bytes", max_bytes));
  const auto refuse = [&](std::string_view cause) {
    return failure(fmt::format("The date pattern \"{}\" has {}", printable(pattern), cause));
  };
  DatePattern compiled;
  compiled.pattern_ = pattern;
  compiled.dialect_ = dialect;
  std::size_t padding = 0;
  int open_sections = 0;
  for (std::string_view rest = pattern; !rest.empty();) {
    const char next = rest[0];
    rest.remove_prefix(1);
    Part part;
    if ((next >= 'a' && next <= 'z') || (next >= 'A' && next <= 'Z')) {
      for (part = {.letter = next, .count = 1}; rest.starts_with(next); rest.remove_prefix(1)) ++part.count;
      if (!translate_letter(part, dialect)) {
        return refuse("the unknown field " + std::string(part.count, next) + ". Put plain text in single quotes");
      }
      part.padding = std::exchange(padding, next == 'p' ? part.count : 0);
      if (next == 'p') continue;
    } else if (next == '\'') {
      if (!take_quoted_literal(rest, part.literal)) return refuse("a quote that is not closed");
    } else if (dialect == Dialect::java_time && is_one_of(next, "[]")) {
      open_sections += next == '[' ? 1 : -1;
      if (open_sections < 0) return refuse("a ] without a [");
      part.letter = next;
    } else {
      part.literal = next;
    }
    compiled.parts_.push_back(std::move(part));
  }
  return compiled;
}

std::string DatePattern::format(std::int64_t time_ms, const TimeZone& zone) const {
  const std::int64_t local_ms = zone.to_local(time_ms);
  std::string out;
  for (const Part& part : parts_) {
    const std::size_t start = out.size();
    if (part.count == 0) {
      out += part.literal;
    } else if (part.letter == 'V') {
      out += zone.id();
    } else if (part.letter == 'z') {
      out += part.count < 4 ? zone.abbreviation_at(time_ms) : zone.name_at(time_ms);
    } else if (is_one_of(part.letter, "XxZO")) {
      out += format_offset(part.letter, part.count, zone.offset_at(time_ms));
    } else {
      append_field(out, part, field_value(part.letter, local_ms, dialect_), dialect_);
    }
    if (out.size() < start + part.padding) out.insert(start, start + part.padding - out.size(), ' ');
  }
  return out;
}

bool DatePattern::has_date_fields() const {
  return std::ranges::any_of(parts_, [](const Part& part) { return is_one_of(part.letter, "GyuYQMwWFDdgEej"); });
}

bool DatePattern::has_time_fields() const {
  return std::ranges::any_of(parts_, [](const Part& part) { return is_one_of(part.letter, "aHkKhmsSnANi"); });
}

}  // namespace highwater::datetime
