#include "sql/functions/posix_regex.h"

#include <algorithm>
#include <span>
#include <utility>

namespace highwater::sql {
namespace {

using RegexSpelling = std::pair<std::string_view, std::string_view>;

constexpr RegexSpelling bracket_spellings[] = {{"[:alnum:]", "\\p{Alnum}"},
                                               {"[:alpha:]", "\\p{Alpha}"},
                                               {"[:ascii:]", "\\p{ASCII}"},
                                               {"[:blank:]", "\\p{Blank}"},
                                               {"[:cntrl:]", "\\p{Cntrl}"},
                                               {"[:digit:]", "0-9"},
                                               {"[:graph:]", "\\p{Graph}"},
                                               {"[:lower:]", "\\p{Lower}"},
                                               {"[:print:]", "\\p{Print}"},
                                               {"[:punct:]", "\\p{Punct}"},
                                               {"[:space:]", "\\p{Space}"},
                                               {"[:upper:]", "\\p{Upper}"},
                                               {"[:word:]", "\\w"},
                                               {"[:xdigit:]", "\\p{XDigit}"},
                                               {"[:", "\\p{unknown}"},
                                               {"[.", "\\p{unknown}"},
                                               {"[=", "\\p{unknown}"},
                                               {"[", "\\["},
                                               {"&", "\\&"},
                                               {"\\b", "\\x08"},
                                               {"\\B", "\\\\"},
                                               {"\\v", "\\x0B"}};

constexpr RegexSpelling outer_spellings[] = {{"[[:<:]]", "\\b(?=\\w)"},
                                             {"[[:>:]]", "\\b(?<=\\w)"},
                                             {"\\m", "\\b(?=\\w)"},
                                             {"\\M", "\\b(?<=\\w)"},
                                             {"\\y", "\\b"},
                                             {"\\Y", "\\B"},
                                             {"\\Z", "\\z"},
                                             {"\\b", "\\x08"},
                                             {"\\B", "\\\\"},
                                             {"\\v", "\\x0B"}};

constexpr RegexSpelling caseless_spellings[] = {{"[:lower:]", "\\p{Alpha}"}, {"[:upper:]", "\\p{Alpha}"}};

bool respell_start(std::string_view& rest, std::span<const RegexSpelling> spellings, std::string& out) {
  const auto found = std::ranges::find_if(spellings, [&](const auto& it) { return rest.starts_with(it.first); });
  if (found == spellings.end()) return false;
  rest.remove_prefix(found->first.size());
  out += found->second;
  return true;
}

void copy_regex_character(std::string_view& rest, std::string& out) {
  const std::string_view taken = rest.substr(0, rest.starts_with('\\') ? 2 : 1);
  out += taken;
  rest.remove_prefix(taken.size());
}

// From the opening bracket to before the closing one.
void copy_bracket(std::string_view& rest, std::span<const RegexSpelling> preferred, std::string& out) {
  copy_regex_character(rest, out);
  if (rest.starts_with('^')) copy_regex_character(rest, out);
  if (rest.starts_with(']')) copy_regex_character(rest, out);
  while (!rest.empty() && !rest.starts_with(']'))
    if (!respell_start(rest, preferred, out) && !respell_start(rest, bracket_spellings, out))
      copy_regex_character(rest, out);
}

// Removes the groups of options at the start. Returns whether line breaks count, which both m and n ask for.
bool take_regex_options(std::string_view& rest, std::string& out) {
  bool has_lines = false;
  while (rest.starts_with("(?")) {
    const std::size_t end = rest.find_first_not_of("cimnsx", 2);
    if (end == std::string_view::npos || rest[end] != ')') break;
    for (const char option : rest.substr(2, end - 2)) {
      if (option == 'i' || option == 'x') out += {'(', '?', option, ')'};
      if (option == 'c') out += "(?-i)";
      if (option == 'm' || option == 'n' || option == 's') has_lines = option != 's';
    }
    rest.remove_prefix(end + 1);
  }
  return has_lines;
}

}  // namespace

std::string posix_to_java_regex(std::string_view pattern) {
  std::string out;
  const bool has_lines = take_regex_options(pattern, out);
  out += has_lines ? "(?Um)" : "(?Us)";
  const bool ignores_case = out.contains("(?i)") && !out.contains("(?-i)");
  while (!pattern.empty()) {
    if (respell_start(pattern, outer_spellings, out)) continue;
    if (pattern.starts_with('[')) {
      copy_bracket(pattern, ignores_case ? std::span(caseless_spellings) : std::span<const RegexSpelling>(), out);
    } else if (pattern.starts_with('$') && !has_lines) {
      out += "\\z";
      pattern.remove_prefix(1);
    } else {
      copy_regex_character(pattern, out);
    }
  }
  return out;
}

}  // namespace highwater::sql
