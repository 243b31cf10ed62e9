#include <array>

#include "sql/functions/posix_regex.h"
#include "sql/functions/scalar.h"
#include "sql/functions/standard_scalars.h"

namespace highwater::sql {
namespace {

Value group_value(const RegexMatch& match, std::size_t group) {
  return match.groups[group].transform(Value::string).value_or(Value());
}

Value extract_first_match(const Call& call) {
  const auto& regex = std::get<Regex>(call.compiled[0]);
  const auto group = static_cast<std::size_t>(call.integer_or(2, 0));
  if (group > regex.group_count()) return {};
  const auto found = Regex::Scanner(regex, call.text(1)).next();
  if (!found) return call.fail(found.error().text);
  return *found ? group_value(**found, group) : Value();
}

Value extract_all_matches(const Call& call) {
  const auto& regex = std::get<Regex>(call.compiled[0]);
  const auto group = static_cast<std::size_t>(call.integer_or(2, 0));
  if (group > regex.group_count()) return {};
  std::vector<Value> items;
  std::size_t bytes = 0;
  for (Regex::Scanner scanner(regex, call.text(1)); bytes <= max_result_bytes;) {
    const auto found = scanner.next();
    if (!found) return call.fail(found.error().text);
    if (!*found) return Value::array(std::move(items));
    bytes += items.emplace_back(group_value(**found, group)).memory_bytes();
  }
  return call.too_large();
}

Value has_match(const Call& call) {
  const auto found = Regex::Scanner(std::get<Regex>(call.compiled[1]), call.text(0)).next();
  return found ? Value::boolean(found->has_value()) : call.fail(found.error().text);
}

Value replace_matches(const Call& call) {
  const auto text = std::get<Regex>(call.compiled[1]).replace_all(call.text(0), call.text(2));
  return text ? Value::string(*text) : call.fail(text.error().text);
}

// Turns PostgreSQL's \1 and \& into Java's references. With `keeps_java`, the rest is in Java's notation already.
std::string java_replacement(std::string_view text, std::size_t groups, bool keeps_java) {
  const auto is_digit = [&](std::size_t at) { return at < text.size() && text[at] >= '0' && text[at] <= '9'; };
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char escaped = text[i] == '\\' && i + 1 < text.size() ? text[i + 1] : '\0';
    if (escaped == '&' || (escaped >= '1' && escaped <= '9')) {
      const char group = escaped == '&' ? '0' : escaped;
      if (static_cast<std::size_t>(group - '0') <= groups) out += {'$', group};
      if (is_digit(++i + 1)) out += {'\\', text[++i]};
    } else if (escaped == '\\' || (escaped != '\0' && keeps_java)) {
      out += {'\\', text[++i]};
    } else {
      if (!keeps_java && (text[i] == '$' || text[i] == '\\')) out += '\\';
      out += text[i];
    }
  }
  return out;
}

// Without flags, Java's form replaces every match.
Value replace_by_flags(const Call& call) {
  const bool is_java = !call.has(3) && call.match.parameters[1] == "REGEX";
  const std::string_view flags = call.has(3) ? call.text(3) : is_java ? "g" : "";
  if (flags.find_first_not_of("gi") != std::string_view::npos) return call.fail("Only the flags g and i are supported");
  Result<Regex> regex = std::get<Regex>(call.compiled[1]);
  if (flags.contains('i')) {
    const std::string caseless = "(?i)" + std::string(call.text(1));
    regex = Regex::compile(call.match.parameters[1] == "REGEX" ? caseless : posix_to_java_regex(caseless));
  }
  if (!regex) return call.fail(regex.error().text);
  const std::string replacement = java_replacement(call.text(2), regex->group_count(), is_java);
  const auto text = flags.contains('g') ? regex->replace_all(call.text(0), replacement)
                                        : regex->replace_first(call.text(0), replacement);
  return text ? Value::string(*text) : call.fail(text.error().text);
}

constexpr ScalarFunction flagged_replace{"REGEXP_REPLACE(STRING, REGEX, STRING, STRING) STRING", replace_by_flags};

Value split_at_matches(const Call& call) {
  const std::string_view text = call.text(0);
  std::vector<Value> items;
  const char* start = text.begin();
  for (Regex::Scanner scanner(std::get<Regex>(call.compiled[1]), text); items.size() <= max_result_elements;) {
    const auto found = scanner.next();
    if (!found) return call.fail(found.error().text);
    if (!*found) break;
    const std::string_view match = (*found)->groups[0].value_or("");
    if (match.empty() && (match.begin() == start || match.begin() == text.end())) continue;
    items.push_back(Value::string({start, match.begin()}));
    start = match.end();
  }
  items.push_back(Value::string({start, text.end()}));
  return Value::array(std::move(items));
}

constexpr auto regex_table = std::to_array<ScalarFunction>({
    {"REGEXP_EXTRACT(REGEX, STRING, [INTEGER]) STRING", extract_first_match},
    {"REGEXP_EXTRACT_ALL(REGEX, STRING, [INTEGER]) ARRAY<STRING>", extract_all_matches},
    {"REGEXP_LIKE(STRING, REGEX) BOOLEAN", has_match},
    {"REGEXP_REPLACE(STRING, REGEX, STRING) STRING", replace_matches},
    flagged_replace,
    {"REGEXP_SPLIT_TO_ARRAY(STRING, REGEX) ARRAY<STRING>", split_at_matches},
});

constexpr auto regex_override_table = std::to_array<ScalarFunction>({
    {"REGEXP_LIKE(STRING, POSIX_REGEX) BOOLEAN", has_match},
    {"REGEXP_REPLACE(STRING, POSIX_REGEX, STRING, [STRING]) STRING", replace_by_flags},
    {"REGEXP_SPLIT_TO_ARRAY(STRING, POSIX_REGEX) ARRAY<STRING>", split_at_matches},
});

}  // namespace

ScalarFunctions regex_functions() { return regex_table; }
ScalarFunctions regex_overrides() { return regex_override_table; }

const ScalarFunction& with_back_references(const ScalarFunction& function) {
  return function.body == replace_matches ? flagged_replace : function;
}

}  // namespace highwater::sql
