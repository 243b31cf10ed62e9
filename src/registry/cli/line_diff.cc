#include "registry/cli/line_diff.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdint>
#include <span>
#include <vector>

namespace highwater::registry {
namespace {

using Lines = std::span<const std::string_view>;

constexpr std::size_t context_lines = 3;
constexpr std::size_t max_table_cells = 32 << 20;  // so a common subsequence is shorter than 65,536 lines

struct Edit {
  char mark;
  std::string_view line;
};

std::vector<std::string_view> split_lines(std::string_view text) {
  std::vector<std::string_view> lines;
  while (!text.empty()) {
    lines.push_back(text.substr(0, text.find('\n')));
    text.remove_prefix(std::min(lines.back().size() + 1, text.size()));
  }
  return lines;
}

void append_all(char mark, Lines lines, std::vector<Edit>& edits) {
  for (const std::string_view line : lines) edits.push_back({mark, line});
}

// By the longest common subsequence.
void append_edits(Lines before, Lines after, std::vector<Edit>& edits) {
  std::size_t i = 0, j = 0;
  const std::size_t width = after.size() + 1;
  if ((before.size() + 1) * width <= max_table_cells) {
    std::vector<std::uint16_t> table((before.size() + 1) * width);
    const auto common = [&](std::size_t row, std::size_t column) -> std::uint16_t& {
      return table[row * width + column];
    };
    for (std::size_t row = before.size(); row-- > 0;)
      for (std::size_t column = after.size(); column-- > 0;)
        common(row, column) = before[row] == after[column] ? static_cast<std::uint16_t>(common(row + 1, column + 1) + 1)
                                                           : std::max(common(row + 1, column), common(row, column + 1));
    while (i < before.size() && j < after.size()) {
      if (before[i] == after[j]) {
        edits.push_back({' ', before[i++]});
        ++j;
      } else {
        edits.push_back(common(i + 1, j) >= common(i, j + 1) ? Edit{'-', before[i++]} : Edit{'+', after[j++]});
      }
    }
  }
  append_all('-', before.subspan(i), edits);
  append_all('+', after.subspan(j), edits);
}

std::vector<Edit> edits_between(Lines before, Lines after) {
  const std::size_t shorter = std::min(before.size(), after.size());
  std::size_t head = 0, tail = 0;
  while (head < shorter && before[head] == after[head]) ++head;
  while (head + tail < shorter && before[before.size() - 1 - tail] == after[after.size() - 1 - tail]) ++tail;
  std::vector<Edit> edits;
  append_all(' ', before.first(head), edits);
  append_edits(before.subspan(head, before.size() - head - tail), after.subspan(head, after.size() - head - tail),
               edits);
  append_all(' ', before.last(tail), edits);
  return edits;
}

std::string range(std::size_t lines_before, std::size_t count) {
  return fmt::format("{},{}", lines_before + (count > 0 ? 1 : 0), count);
}

}  // namespace

std::string line_diff(std::string_view before, std::string_view after) {
  const auto edits = edits_between(split_lines(before), split_lines(after));
  const auto is_shown = [&](std::size_t index) {
    const std::size_t first = index - std::min(index, context_lines);
    const auto near = std::span(edits).subspan(first, std::min(index + context_lines + 1, edits.size()) - first);
    return std::ranges::any_of(near, [](const Edit& edit) { return edit.mark != ' '; });
  };
  std::string out;
  std::size_t old_line = 0, new_line = 0;
  for (std::size_t i = 0; i < edits.size(); ++i, ++old_line, ++new_line) {
    const std::size_t old_start = old_line, new_start = new_line;
    std::string hunk;
    for (; i < edits.size() && is_shown(i); ++i) {
      hunk += fmt::format("{}{}\n", edits[i].mark, edits[i].line);
      old_line += edits[i].mark == '+' ? 0 : 1;
      new_line += edits[i].mark == '-' ? 0 : 1;
    }
    if (!hunk.empty())
      out += fmt::format("@@ -{} +{} @@\n{}", range(old_start, old_line - old_start),
                         range(new_start, new_line - new_start), hunk);
  }
  return out;
}

}  // namespace highwater::registry
