#include "sql/shell/table_text.h"

#include <fmt/core.h>
#include <uniwidth.h>

#include <algorithm>
#include <ranges>

#include "common/foundation/base/utf8.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_padded_width = 100;
constexpr std::size_t max_live_rows = 1000;  // more than any terminal shows

// Removes the first character, and returns how many terminal columns it takes.
std::size_t take_character(std::string_view& text) {
  const CodePoint point = first_code_point(text).value_or(CodePoint{.value = 0xFFFD, .bytes = 1});
  text.remove_prefix(point.bytes);
  const int width = point.value < 0x80 ? 1 : uc_width(point.value, "UTF-8");
  return width < 0 ? 1 : static_cast<std::size_t>(width);
}

std::string line_of(const Cells& cells, const std::vector<std::size_t>& widths) {
  std::string line;
  for (std::size_t i = 0; i < cells.size(); ++i) {
    line += (i == 0 ? " " : " | ") + cells[i];
    if (i + 1 < cells.size() && i < widths.size())
      line.append(widths[i] - std::min(widths[i], width_of(cells[i])), ' ');
  }
  return line + "\n";
}

std::string cut_lines(std::string_view text, std::size_t width) {
  std::string cut;
  std::size_t column = 0;
  while (!text.empty()) {
    const std::string_view before = text;
    column += take_character(text);
    if (before.front() == '\n') column = 0;
    if (column < width) cut += before.substr(0, before.size() - text.size());
  }
  return cut;
}

}  // namespace

std::size_t width_of(std::string_view text, std::size_t characters) {
  std::size_t width = 0;
  for (; !text.empty() && characters > 0; --characters) width += take_character(text);
  return width;
}

std::string cell_text(const Json& value) { return printable(value.is_string() ? value.text() : value.dump()); }

std::string TableText::take() {
  std::string text;
  if (widths_.empty()) {
    std::string rule;
    for (std::size_t i = 0; i < header_.size(); ++i) {
      std::size_t width = std::max<std::size_t>(width_of(header_[i]), rows_.empty() ? 10 : 0);
      for (const Cells& row : rows_) width = std::max(width, i < row.size() ? width_of(row[i]) : 0);
      rule += (i == 0 ? "" : "+") + std::string(widths_.emplace_back(std::min(width, max_padded_width)) + 2, '-');
    }
    text = line_of(header_, widths_) + rule + "\n";
  }
  for (const Cells& row : rows_) text += line_of(row, widths_);
  rows_.clear();
  return text;
}

Cells LiveTable::key_of(const Cells& row) const {
  Cells key;
  for (const std::size_t column : key_columns_) key.push_back(column < row.size() ? row[column] : "");
  return key;
}

void LiveTable::remove(const Cells& row) {
  if (const auto old = rows_.extract(key_of(row))) keys_by_change_.erase(old.mapped().change);
  ++changes_;
}

void LiveTable::put(Cells row) {
  remove(row);
  Cells key = key_of(row);
  rows_[key] = {std::move(row), changes_};
  keys_by_change_[changes_] = std::move(key);
  if (rows_.size() > max_live_rows) rows_.erase(keys_by_change_.extract(keys_by_change_.begin()).mapped());
}

std::string LiveTable::frame(std::size_t width, std::size_t height) const {
  const std::size_t count = std::min(rows_.size(), std::max<std::size_t>(height, 4) - 3);
  const auto oldest = std::prev(keys_by_change_.end(), static_cast<std::ptrdiff_t>(count));
  TableText table(header_);
  for (const auto& [key, entry] : rows_)
    if (entry.change >= oldest->first) table.add(entry.row);
  const char* note = count < rows_.size() ? ", showing the rows that changed last" : "";
  return cut_lines(table.take() + fmt::format("{} changes{}. Press Ctrl-C to stop.\n", changes_, note), width);
}

}  // namespace highwater::sql
