// PostgreSQL's texts of money and of the rows of COPY.
#pragma once

#include <algorithm>
#include <iterator>

#include "common/foundation/base/whole_number.h"
#include "connect/api/record.h"

namespace highwater::connect::postgres {

// Such as -$1,234.50, in any locale. The last `scale` digits are the fraction.
inline std::optional<serde::Decimal> parse_money(std::string_view text, int scale) {
  std::string digits = text.contains('-') || text.contains('(') ? "-" : "";
  std::ranges::copy_if(text, std::back_inserter(digits), [](char letter) { return letter >= '0' && letter <= '9'; });
  const auto units = whole_number<std::int64_t>(digits);
  return units ? std::optional(serde::Decimal(*units, scale)) : std::nullopt;
}

// Calls `on_cell` with each cell of a line in COPY's text format. Cells with escapes point into `buffer`.
void split_copy_line(std::string_view line, std::string& buffer, auto on_cell) {
  constexpr std::string_view letters = "bfnrtv", meanings = "\b\f\n\r\t\v";
  if (line.ends_with('\n')) line.remove_suffix(1);
  buffer.clear();
  buffer.reserve(line.size());  // so that earlier cells do not move
  for (std::size_t start = 0; start <= line.size();) {
    const std::string_view text = line.substr(start, line.find('\t', start) - start);
    start += text.size() + 1;
    if (!text.contains('\\') || text == "\\N") {
      on_cell(text == "\\N" ? std::nullopt : std::optional(text));
      continue;
    }
    const std::size_t first = buffer.size();
    for (std::size_t i = 0; i < text.size(); ++i) {
      const bool is_escape = text[i] == '\\' && i + 1 < text.size();
      const std::size_t meaning = is_escape ? letters.find(text[++i]) : std::string_view::npos;
      buffer += meaning == std::string_view::npos ? text[i] : meanings[meaning];
    }
    on_cell(std::string_view(buffer).substr(first));
  }
}

}  // namespace highwater::connect::postgres
