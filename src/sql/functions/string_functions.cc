#include <algorithm>
#include <array>
#include <cstdlib>

#include "common/foundation/base/utf8.h"
#include "common/foundation/json/json.h"
#include "serde/plain/conversion.h"
#include "sql/functions/java_text.h"
#include "sql/functions/scalar.h"

namespace highwater::sql {
namespace {

constexpr std::size_t not_found = std::string_view::npos;

// These four let a function serve both STRING and BYTES.
bool works_on_bytes(const Call& call) { return call.match.types[0].is(TypeKind::bytes); }
Value text_result(const Call& call, std::string_view text) {
  return works_on_bytes(call) ? Value::bytes(text) : Value::string(text);
}
std::int64_t length_of(const Call& call, std::size_t i) {
  return static_cast<std::int64_t>(works_on_bytes(call) ? call.text(i).size() : utf16_length(call.text(i)));
}
std::string part_of(const Call& call, std::size_t i, std::int64_t begin, std::int64_t end) {
  const auto from = static_cast<std::size_t>(begin);
  const auto to = static_cast<std::size_t>(end);
  return works_on_bytes(call) ? std::string(call.text(i).substr(from, to - from))
                              : utf16_substring(call.text(i), from, to);
}

Value join_texts(const Call& call, std::span<const Value> parts, std::string_view separator) {
  std::string out;
  std::string_view before;
  for (const Value& part : parts) {
    if (part.is_null()) continue;
    out.append(before).append(part.as_string());
    before = separator;
    if (out.size() > max_result_bytes) return call.too_large();
  }
  return text_result(call, out);
}

Value concat_with_separator(const Call& call) {
  return call[0].is_null() ? Value() : join_texts(call, call.args.subspan(1), call.text(0));
}

Value substring(const Call& call) {
  const std::int64_t length = length_of(call, 0);
  const std::int64_t position = call.integer(1);
  const auto begin = std::clamp<std::int64_t>(position < 0 ? length + position : position - 1, 0, length);
  return text_result(call, part_of(call, 0, begin, std::clamp(begin + call.integer_or(2, length), begin, length)));
}

enum class TextSide : std::uint8_t { left, right };

template <TextSide side>
Value pad(const Call& call) {
  const std::int64_t target = call.integer(1);
  const std::int64_t step = length_of(call, 2);
  if (target < 0 || step == 0) return {};
  if (static_cast<std::size_t>(target) > max_result_bytes) return call.too_large();
  std::int64_t missing = target - length_of(call, 0);
  if (missing <= 0) return text_result(call, part_of(call, 0, 0, target));
  std::string out;
  for (; missing >= step; missing -= step) out += call.text(2);
  out += part_of(call, 2, 0, missing);
  return text_result(call, out.insert(side == TextSide::left ? out.size() : 0, call.text(0)));
}

Value character_of_code(const Call& call) {
  const std::int64_t code = call.integer(0);
  if (code < 0 || code > 0x10FFFF) return {};
  std::string out;
  append_utf8(out, code >= 0xD800 && code <= 0xDFFF ? '?' : static_cast<std::uint32_t>(code));
  return Value::string(out);
}

Value character_of_escape(const Call& call) {
  if (!call.text(0).starts_with("\\u")) return {};
  const auto parsed = Json::parse("\"" + std::string(call.text(0)) + "\"");
  return parsed ? serde::text_value(parsed->text()) : Value();
}

Value capitalize_words(const Call& call) {
  const std::string lower = unicode_lower(call.text(0));
  std::string out;
  bool starts_word = true;
  for (std::string_view rest = lower; !rest.empty();) {
    const char* start = rest.data();
    const std::uint32_t point = take_code_point(rest);
    const std::string character(start, rest.data());
    out += starts_word ? unicode_upper(character) : character;
    starts_word = point == ' ' || (point >= '\t' && point <= '\r');
  }
  return Value::string(out);
}

Value position_in_string(const Call& call) {
  const std::int64_t position = call.integer_or(2, 1);
  std::int64_t occurrence = call.integer_or(3, 1);
  if (std::ranges::any_of(call.args, &Value::is_null) || position == 0 || occurrence < 1) return Value::int32(0);
  const std::int64_t length = length_of(call, 0);
  if (std::abs(position) > length) return Value::int32(0);
  std::string text = position > 0 ? part_of(call, 0, position - 1, length) : part_of(call, 0, 0, length + position + 1);
  std::string part(call.text(1));
  if (position < 0) {
    std::ranges::reverse(text);
    std::ranges::reverse(part);
  }
  std::size_t at = find_bytes(text, part);
  while (at != not_found && --occurrence > 0) at = find_bytes(text, part, at + 1);
  if (at == not_found) return Value::int32(0);
  const std::string_view before =
      position > 0 ? std::string_view(text).substr(0, at) : call.text(0).substr(0, text.size() - at - part.size());
  return wrap_integer(TypeKind::integer, utf16_length(before) + static_cast<std::size_t>(position > 0 ? position : 1));
}

// Masks the UTF-16 units from `begin` to `end`. The four replacements are the last arguments, if given.
Value mask_range(const Call& call, std::int64_t begin, std::int64_t end) {
  if (call[0].is_null()) return {};
  std::array<std::uint32_t, 4> masks{'X', 'x', 'n', '-'};
  for (std::size_t i = 0; call.has(4) && i < masks.size(); ++i) {
    std::string_view given = call.args.last(4)[i].as_string();
    masks[i] = given.empty() ? 0 : take_code_point(given);
    if (!given.empty()) return call.fail("A mask must be one character or NULL");
  }
  std::string out;
  std::int64_t at = 0;
  for (std::string_view rest = call.text(0); !rest.empty();) {
    const std::uint32_t point = take_code_point(rest);
    const std::uint32_t mask = masks[static_cast<std::size_t>(classify_character(point))];
    const std::int64_t next = at + (point > 0xFFFF ? 2 : 1);
    append_utf8(out, mask != 0 && next > begin && at < end ? mask : point);
    at = next;
  }
  return Value::string(out);
}

Value mask_all(const Call& call) { return mask_range(call, 0, INT64_MAX); }

template <TextSide counted, TextSide masked>
Value mask_side(const Call& call) {
  if (call[1].is_null() || call.integer(1) < 0) return call.fail("The number of characters must be 0 or more");
  const std::int64_t border = counted == TextSide::left ? call.integer(1) : length_of(call, 0) - call.integer(1);
  return masked == TextSide::left ? mask_range(call, 0, border) : mask_range(call, border, INT64_MAX);
}

// Stops early beyond max_result_elements. An empty delimiter separates all characters.
std::vector<Value> split_text(const Call& call, std::string_view text, std::string_view delimiter) {
  std::vector<Value> parts;
  parts.reserve(8);
  while (parts.size() <= max_result_elements) {
    std::size_t at = find_bytes(text, delimiter);
    if (delimiter.empty()) at = works_on_bytes(call) ? 1 : first_code_point(text).value_or(CodePoint{.bytes = 1}).bytes;
    parts.push_back(text_result(call, text.substr(0, at)));
    if (at >= text.size()) break;
    text.remove_prefix(at + delimiter.size());
  }
  return parts;
}

Value insert_around_characters(const Call& call) {
  std::vector<Value> parts = split_text(call, call.text(0), "");
  if (parts.size() > max_result_elements) return call.too_large();
  parts.push_back(call[1]);
  if (!call.text(0).empty()) parts.insert(parts.begin(), call[1]);
  return join_texts(call, parts, call.text(2));
}

Value replace_text(const Call& call) {
  if (call.text(1).empty()) return insert_around_characters(call);
  std::string_view rest = call.text(0);
  std::string out;
  out.reserve(rest.size());
  for (std::size_t at = 0; (at = find_bytes(rest, call.text(1))) != not_found;
       rest.remove_prefix(at + call.text(1).size())) {
    out.append(rest.substr(0, at)).append(call.text(2));
    if (out.size() > max_result_bytes) return call.too_large();
  }
  return Value::string(out.append(rest));
}

Value split_to_map(const Call& call) {
  if (call.text(1).empty() || call.text(2).empty() || call[1] == call[2]) return {};
  const std::vector<Value> entries = split_text(call, call.text(0), call.text(1));
  if (entries.size() > max_result_elements) return call.too_large();
  std::vector<Value> items;
  for (const Value& entry : entries) {
    const std::vector<Value> pair = split_text(call, entry.as_string(), call.text(2));
    if (pair.size() >= 2) items.insert(items.end(), {pair[0], pair[1]});
  }
  return Value::map(std::move(items));
}

Value nth_argument(const Call& call) {
  const auto index = static_cast<std::size_t>(call.integer(0));
  return index > 0 && call.has(index) ? call[index] : Value();
}

Value index_among_arguments(const Call& call) {
  const auto found = std::ranges::find(call.args.subspan(1), call[0]);
  return Value::int32(call[0].is_null() || found == call.args.end() ? 0 : static_cast<int>(found - call.args.begin()));
}

constexpr auto mask_left = mask_side<TextSide::left, TextSide::left>;
constexpr auto mask_right = mask_side<TextSide::right, TextSide::right>;
constexpr auto mask_keep_left = mask_side<TextSide::left, TextSide::right>;
constexpr auto mask_keep_right = mask_side<TextSide::right, TextSide::left>;

constexpr auto string_table = std::to_array<ScalarFunction>({
    {"CHR(INTEGER) STRING", character_of_code},
    {"CHR(STRING) STRING", character_of_escape},
    {"CONCAT(TEXT, TEXT...) TEXT", [](const Call& call) { return join_texts(call, call.args, ""); },
     Evaluation::takes_nulls},
    {"CONCAT_WS(TEXT, TEXT...) TEXT", concat_with_separator, Evaluation::takes_nulls},
    {"ELT(INTEGER, STRING...) STRING", nth_argument, Evaluation::takes_nulls},
    {"FIELD(STRING, STRING...) INTEGER", index_among_arguments, Evaluation::takes_nulls},
    {"INITCAP(STRING) STRING", capitalize_words},
    {"INSTR(STRING, STRING, [INTEGER], [INTEGER]) INTEGER", position_in_string, Evaluation::takes_nulls},
    {"LCASE(STRING) STRING", [](const Call& call) { return Value::string(unicode_lower(call.text(0))); }},
    {"LEN(TEXT) INTEGER", [](const Call& call) { return Value::int32(static_cast<int>(length_of(call, 0))); }},
    {"LPAD(TEXT, INTEGER, TEXT) TEXT", pad<TextSide::left>},
    {"MASK(STRING) STRING", mask_all},
    {"MASK(STRING, STRING, STRING, STRING, STRING) STRING", mask_all, Evaluation::takes_nulls},
    {"MASK_KEEP_LEFT(STRING, INTEGER) STRING", mask_keep_left},
    {"MASK_KEEP_LEFT(STRING, INTEGER, STRING, STRING, STRING, STRING) STRING", mask_keep_left, Evaluation::takes_nulls},
    {"MASK_KEEP_RIGHT(STRING, INTEGER) STRING", mask_keep_right},
    {"MASK_KEEP_RIGHT(STRING, INTEGER, STRING, STRING, STRING, STRING) STRING", mask_keep_right,
     Evaluation::takes_nulls},
    {"MASK_LEFT(STRING, INTEGER) STRING", mask_left},
    {"MASK_LEFT(STRING, INTEGER, STRING, STRING, STRING, STRING) STRING", mask_left, Evaluation::takes_nulls},
    {"MASK_RIGHT(STRING, INTEGER) STRING", mask_right},
    {"MASK_RIGHT(STRING, INTEGER, STRING, STRING, STRING, STRING) STRING", mask_right, Evaluation::takes_nulls},
    {"REPLACE(STRING, STRING, STRING) STRING", replace_text},
    {"RPAD(TEXT, INTEGER, TEXT) TEXT", pad<TextSide::right>},
    {"SPLIT(TEXT, TEXT) ARRAY<TEXT>",
     [](const Call& call) { return Value::array(split_text(call, call.text(0), call.text(1))); }},
    {"SPLIT_TO_MAP(STRING, STRING, STRING) MAP<STRING,STRING>", split_to_map},
    {"SUBSTRING(TEXT, INTEGER, [INTEGER]) TEXT", substring},
    {"TRIM(STRING) STRING", [](const Call& call) { return Value::string(trim_controls(call.text(0))); }},
    {"UCASE(STRING) STRING", [](const Call& call) { return Value::string(unicode_upper(call.text(0))); }},
});

}  // namespace

ScalarFunctions string_functions() { return string_table; }

}  // namespace highwater::sql
