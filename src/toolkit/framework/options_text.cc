// The table of options, laid out as jopt-simple does: two columns, 80 characters wide.
#include <fmt/format.h>

#include <algorithm>

#include "toolkit/framework/options.h"

namespace highwater::tools {
namespace {

constexpr std::size_t left_width = 39;
constexpr std::size_t right_width = 39;

std::string_view kind_name(Takes takes) {
  switch (takes) {
    case Takes::nothing:
      return "";
    case Takes::text:
    case Takes::text_or_nothing:
    case Takes::several:
      return "String";
    case Takes::short_integer:
      return "Short";
    case Takes::integer:
      return "Integer";
    case Takes::long_integer:
      return "Long";
    case Takes::number:
      return "Double";
  }
  return "";
}

std::string left_cell(const OptionRule& rule) {
  if (rule.takes == Takes::nothing) return fmt::format("--{}", rule.name);
  const std::string inside = fmt::format("{}: {}", kind_name(rule.takes), rule.value);
  return rule.takes == Takes::text_or_nothing ? fmt::format("--{} [{}]", rule.name, inside)
                                              : fmt::format("--{} <{}>", rule.name, inside);
}

// Lines of at most `width`; those after the first are indented.
std::vector<std::string> wrap(std::string_view text, std::size_t width) {
  std::vector<std::string> lines(1);
  while (!text.empty()) {
    const std::size_t end = std::min(text.find(' '), text.size());
    const std::string_view word = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    if (!lines.back().empty() && lines.back().size() + 1 + word.size() > width) lines.emplace_back(" ");
    if (!lines.back().empty()) lines.back() += ' ';
    lines.back() += word;
  }
  return lines;
}

void add_row(std::string& table, std::string_view left, std::string_view right) {
  const std::vector<std::string> lefts = wrap(left, left_width), rights = wrap(right, right_width);
  for (std::size_t line = 0; line < std::max(lefts.size(), rights.size()); ++line) {
    const std::string_view one = line < lefts.size() ? std::string_view(lefts[line]) : "";
    const std::string_view other = line < rights.size() ? std::string_view(rights[line]) : "";
    table += other.empty() ? fmt::format("{}\n", one) : fmt::format("{:<{}}  {}\n", one, left_width, other);
  }
}

}  // namespace

std::string options_text(OptionRules rules) {
  std::vector<const OptionRule*> sorted;
  for (const OptionRule& rule : rules) sorted.push_back(&rule);
  std::ranges::sort(sorted, {}, [](const OptionRule* rule) { return rule->name; });
  std::string table;
  add_row(table, "Option", "Description");
  add_row(table, "------", "-----------");
  for (const OptionRule* rule : sorted) add_row(table, left_cell(*rule), rule->meaning);
  return table;
}

}  // namespace highwater::tools
