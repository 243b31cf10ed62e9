#include "sql/functions/postgres_text.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include "common/foundation/base/utf8.h"
#include "sql/functions/java_text.h"
#include "sql/types/postgres_output.h"

namespace highwater::sql {
namespace {

// Removes at most `count` characters from the start, and returns them.
std::string_view take_characters(std::string_view& text, std::int64_t count) {
  const std::string_view all = text;
  while (count-- > 0 && !text.empty()) take_code_point(text);
  return all.substr(0, all.size() - text.size());
}

// A negative count is that of the characters to leave out.
template <bool is_left>
Value outer_characters(const Call& call) {
  std::string_view rest = call.text(0);
  const std::int64_t length = character_count(rest);
  const std::int64_t kept = call.integer(1) + (call.integer(1) < 0 ? length : 0);
  const std::string_view first = take_characters(rest, is_left ? kept : length - kept);
  return Value::string(is_left ? first : rest);
}

Value inner_characters(const Call& call) {
  std::string_view rest = call.text(0);
  const std::int64_t skipped = call.integer(1) - 1;
  take_characters(rest, skipped);
  if (!call.has(2)) return Value::string(rest);
  if (call.integer(2) < 0) return call.fail("The length cannot be negative");
  return Value::string(take_characters(rest, call.integer(2) + std::min<std::int64_t>(skipped, 0)));
}

Value character_position(const Call& call) {
  const std::size_t at = call.text(1).empty() ? 0 : find_bytes(call.text(0), call.text(1));
  return Value::int32(at == std::string_view::npos ? 0 : character_count(call.text(0).substr(0, at)) + 1);
}

// Stops when `visit` returns false. An empty delimiter does not divide the text.
template <class Visit>
void visit_fields(std::string_view text, std::string_view delimiter, const Visit& visit) {
  while (true) {
    const std::size_t end = delimiter.empty() ? std::string_view::npos : find_bytes(text, delimiter);
    if (!visit(text.substr(0, end)) || end == std::string_view::npos) return;
    text.remove_prefix(end + delimiter.size());
  }
}

Value numbered_field(const Call& call) {
  std::int64_t number = call.integer(2);
  if (number == 0) return call.fail("The field position must not be 0; use 1 for the first field or -1 for the last");
  if (number < 0) {
    ++number;
    visit_fields(call.text(0), call.text(1), [&](std::string_view) {
      ++number;
      return true;
    });
  }
  std::string_view found;
  visit_fields(call.text(0), call.text(1), [&](std::string_view field) {
    if (--number == 0) found = field;
    return number > 0;
  });
  return Value::string(found);
}

// A NULL delimiter gives the characters.
Value array_of_fields(const Call& call) {
  if (call[0].is_null()) return {};
  std::vector<Value> items;
  const auto add = [&](std::string_view field) {
    items.push_back(Value::string(field));
    return items.size() <= max_result_elements;
  };
  std::string_view rest = call.text(0);
  if (!rest.empty() && !call[1].is_null()) visit_fields(rest, call.text(1), add);
  for (bool more = call[1].is_null(); more && !rest.empty();) more = add(take_characters(rest, 1));
  return items.size() > max_result_elements ? call.too_large() : Value::array(std::move(items));
}

template <bool by_database_type>
Value text_of_array(const Call& call) {
  std::string out;
  std::string_view delimiter;
  for (const Value& item : call[0].items()) {
    if (item.is_null()) continue;
    const Type& type = call.match.types[0].element();
    out += delimiter;
    by_database_type ? append_typed_output(out, item, type, call.match.zone) : append_postgres_output(out, item, type);
    if (out.size() > max_result_bytes) return call.too_large();
    delimiter = call.text(1);
  }
  return Value::string(out);
}

Value reversed_text(const Call& call) {
  std::string out(call.text(0));
  for (std::string_view rest = call.text(0); !rest.empty();) {
    const std::string_view character = take_characters(rest, 1);
    character.copy(&out[rest.size()], character.size());
  }
  return Value::string(out);
}

Value repeated_text(const Call& call) {
  const std::size_t size = call.text(0).size() * static_cast<std::size_t>(std::max<std::int64_t>(call.integer(1), 0));
  if (size > max_result_bytes) return call.too_large();
  std::string out;
  while (out.size() < size) out += call.text(0);
  return Value::string(out);
}

Value translated_text(const Call& call) {
  std::map<std::string_view, std::string_view> replacements;
  for (std::string_view from = call.text(1), to = call.text(2); !from.empty();)
    replacements.emplace(take_characters(from, 1), take_characters(to, 1));
  std::string out;
  for (std::string_view rest = call.text(0); !rest.empty() && out.size() <= max_result_bytes;) {
    const std::string_view character = take_characters(rest, 1);
    const auto found = replacements.find(character);
    out += found == replacements.end() ? character : found->second;
  }
  return Value::string(out);
}

Value first_code_point(const Call& call) {
  std::string_view text = call.text(0);
  return Value::int32(text.empty() ? 0 : static_cast<std::int32_t>(take_code_point(text)));
}

Value inner_bytes(const Call& call) {
  if (call.integer_or(2, 0) < 0) return call.fail("The length cannot be negative");
  const std::int64_t size = std::ssize(call.text(0));
  const std::int64_t begin = std::clamp<std::int64_t>(call.integer(1) - 1, 0, size);
  const std::int64_t end = call.has(2) ? std::clamp(call.integer(1) - 1 + call.integer(2), begin, size) : size;
  return Value::bytes(call.text(0).substr(static_cast<std::size_t>(begin), static_cast<std::size_t>(end - begin)));
}

template <bool is_left>
Value padded_text(const Call& call) {
  if (call.integer(1) > std::int64_t{max_result_bytes}) return call.too_large();
  std::string_view text = call.text(0);
  text = take_characters(text, call.integer(1));
  std::string_view fill = call.text(2);
  const std::int64_t step = character_count(fill);
  std::int64_t missing = call.integer(1) - character_count(text);
  std::string out;
  for (; step > 0 && missing >= step; missing -= step) out += fill;
  out += take_characters(fill, missing);
  return Value::string(out.insert(is_left ? out.size() : 0, text));
}

template <LetterCase wanted>
Value text_in_case(const Call& call) {
  std::string out;
  for (std::string_view rest = call.text(0); !rest.empty();) append_utf8(out, in_case(take_code_point(rest), wanted));
  return Value::string(out);
}

Value capitalized_text(const Call& call) {
  std::string out;
  bool is_in_word = false;
  for (std::string_view rest = call.text(0); !rest.empty();) {
    const std::uint32_t point = take_code_point(rest);
    append_utf8(out, in_case(point, is_in_word ? LetterCase::lower : LetterCase::upper));
    is_in_word = is_letter_or_digit(point);
  }
  return Value::string(out);
}

Value replaced_text(const Call& call) {
  std::string out;
  std::string_view before;
  visit_fields(call.text(0), call.text(1), [&](std::string_view field) {
    out.append(before).append(field);
    before = call.text(2);
    return out.size() <= max_result_bytes;
  });
  return Value::string(out);
}

Value text_of_code_point(const Call& call) {
  const std::int64_t code = call.integer(0);
  if (code < 1 || code > 0x10FFFF || (code >= 0xD800 && code <= 0xDFFF))
    return call.fail("The character code is not valid");
  std::string out;
  append_utf8(out, static_cast<std::uint32_t>(code));
  return Value::string(out);
}

constexpr auto text_override_table = std::to_array<ScalarFunction>({
    {"ARRAY_TO_STRING(ARRAY<PRIMITIVE>, STRING) STRING", text_of_array<true>, Evaluation::strict, keep_argument_types},
    {"CHR(INTEGER) STRING", text_of_code_point},
    {"INITCAP(STRING) STRING", capitalized_text},
    {"LCASE(STRING) STRING", text_in_case<LetterCase::lower>},
    {"LOWER(STRING) STRING", text_in_case<LetterCase::lower>},
    {"LPAD(STRING, INTEGER, STRING) STRING", padded_text<true>},
    {"REPLACE(STRING, STRING, STRING) STRING", replaced_text},
    {"RPAD(STRING, INTEGER, STRING) STRING", padded_text<false>},
    {"SUBSTRING(STRING, INTEGER, [INTEGER]) STRING", inner_characters},
    {"SUBSTRING(BYTES, INTEGER, [INTEGER]) BYTES", inner_bytes},
    {"TRIM(STRING) STRING", [](const Call& call) { return trim_characters(call, TrimmedEnd::both); }},
    {"UPPER(STRING) STRING", text_in_case<LetterCase::upper>},
});

constexpr auto postgres_string_table = std::to_array<ScalarFunction>({
    {"ASCII(STRING) INTEGER", first_code_point},
    {"LEFT(STRING, INTEGER) STRING", outer_characters<true>},
    {"LTRIM(STRING, [STRING]) STRING", [](const Call& call) { return trim_characters(call, TrimmedEnd::leading); }},
    {"OCTET_LENGTH(TEXT) INTEGER",
     [](const Call& call) { return Value::int32(static_cast<std::int32_t>(call.text(0).size())); }},
    {"REPEAT(STRING, INTEGER) STRING", repeated_text},
    {"REVERSE(STRING) STRING", reversed_text},
    {"RIGHT(STRING, INTEGER) STRING", outer_characters<false>},
    {"RTRIM(STRING, [STRING]) STRING", [](const Call& call) { return trim_characters(call, TrimmedEnd::trailing); }},
    {"SPLIT_PART(STRING, STRING, INTEGER) STRING", numbered_field},
    {"STARTS_WITH(STRING, STRING) BOOLEAN",
     [](const Call& call) { return Value::boolean(call.text(0).starts_with(call.text(1))); }},
    {"STRPOS(STRING, STRING) INTEGER", character_position},
    {"SUBSTR(STRING, INTEGER, [INTEGER]) STRING", inner_characters},
    {"TRANSLATE(STRING, STRING, STRING) STRING", translated_text},
});

constexpr auto postgres_array_table = std::to_array<ScalarFunction>({
    {"ARRAY_TO_STRING(ARRAY<PRIMITIVE>, STRING) STRING", text_of_array<false>},
    {"CARDINALITY(ARRAY<T>) INTEGER",
     [](const Call& call) { return Value::int32(static_cast<std::int32_t>(call[0].size())); }},
    {"STRING_TO_ARRAY(STRING, STRING) ARRAY<STRING>", array_of_fields, Evaluation::takes_nulls},
});

}  // namespace

std::int32_t character_count(std::string_view text) {
  const auto starts_character = [](char byte) { return (static_cast<unsigned char>(byte) & 0xc0U) != 0x80; };
  return static_cast<std::int32_t>(std::ranges::count_if(text, starts_character));
}

Value trim_characters(const Call& call, TrimmedEnd end) {
  std::set<std::uint32_t> trimmed;
  for (std::string_view rest = call.has(1) ? call.text(1) : " "; !rest.empty();) trimmed.insert(take_code_point(rest));
  const std::string_view text = call.text(0);
  std::string_view kept;
  for (std::string_view rest = text; !rest.empty();) {
    const char* start = rest.data();
    if (!trimmed.contains(take_code_point(rest))) kept = {kept.empty() ? start : kept.data(), rest.data()};
  }
  if (kept.empty()) return Value::string(kept);
  return Value::string({end != TrimmedEnd::trailing ? kept.begin() : text.begin(),
                        end != TrimmedEnd::leading ? kept.end() : text.end()});
}

ScalarFunctions text_overrides() { return text_override_table; }
ScalarFunctions postgres_string_functions() { return postgres_string_table; }
ScalarFunctions postgres_array_functions() { return postgres_array_table; }

}  // namespace highwater::sql
