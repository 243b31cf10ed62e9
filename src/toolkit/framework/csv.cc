#include "toolkit/framework/csv.h"

#include <fmt/format.h>

#include "common/foundation/base/saved_text.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {

namespace {

class CsvParser {
 public:
  CsvParser(std::string_view text, std::string_view path, char delimiter, std::size_t field_bytes_max)
      : rest_(text), path_(path), delimiter_(delimiter), field_bytes_max_(field_bytes_max) {}

  bool is_done() const { return rest_.empty(); }

  // A blank row has no fields.
  Outcome<CsvRow> next_row() {
    CsvRow row{.line = line_};
    do {
      Outcome<std::string> next = field();
      if (!next) return std::unexpected(next.error());
      if (next->size() > field_bytes_max_)
        return csv_error(path_, row.line, fmt::format("a field is longer than {} bytes", field_bytes_max_));
      row.fields.push_back(std::move(*next));
    } while (!rest_.empty() && take() == delimiter_);
    while (!row.fields.empty() && row.fields.back().empty()) row.fields.pop_back();
    return row;
  }

 private:
  char take() {
    const char c = rest_.front();
    rest_.remove_prefix(1);
    if (c == '\n' || (c == '\r' && !rest_.starts_with('\n'))) ++line_;
    return c;
  }

  bool at_field_end() const { return rest_.empty() || rest_[0] == delimiter_ || rest_[0] == '\r' || rest_[0] == '\n'; }

  void skip_blanks() {
    while (!at_field_end() && (rest_[0] == ' ' || rest_[0] == '\t')) take();
  }

  Outcome<std::string> field() {
    skip_blanks();
    std::string text;
    if (!rest_.starts_with('"')) {
      while (!at_field_end()) text += take();
      return std::string(trimmed(text));
    }
    const std::size_t opened = line_;
    for (take();;) {
      if (rest_.empty()) return csv_error(path_, opened, "a quote is never closed");
      const char c = take();
      if (c == '"' && !rest_.starts_with('"')) break;
      text += c == '"' ? take() : c;
    }
    skip_blanks();
    if (!at_field_end())
      return csv_error(path_, opened, "text follows a closing quote; write a quote inside a field twice");
    return text;
  }

  std::string_view rest_;
  std::string_view path_;
  char delimiter_;
  std::size_t field_bytes_max_;
  std::size_t line_ = 1;
};

char delimiter_of(std::string_view text, CsvRowTest is_first) {
  char delimiter = ',';
  std::size_t first_line = 100;  // no title above the table is longer
  for (const char candidate : std::string_view(",;\t|")) {
    for (CsvParser parser(text, "", candidate, csv_field_bytes_max); !parser.is_done();) {
      const Outcome<CsvRow> row = parser.next_row();
      if (!row || row->line >= first_line) break;
      if (row->fields.empty() || !is_first(*row)) continue;
      first_line = row->line;
      delimiter = candidate;
    }
  }
  return delimiter;
}

}  // namespace

Outcome<std::vector<CsvRow>> parse_csv(std::string_view bytes, std::string_view path, CsvRowTest is_first,
                                       std::size_t field_bytes_max) {
  const Result<SavedText> saved = decode_saved_text(bytes);
  if (!saved) return csv_error(path, 1, saved.error().text);
  const std::string_view text = saved->text;
  const bool is_named = text.starts_with("sep=") && text.find_first_of("\r\n") == 5;
  CsvParser parser(text.substr(is_named ? 5 : 0), path, is_named ? text[4] : delimiter_of(text, is_first),
                   field_bytes_max);
  std::vector<CsvRow> rows;
  while (!parser.is_done()) {
    Outcome<CsvRow> row = parser.next_row();
    if (!row) return std::unexpected(row.error());
    if (!row->fields.empty()) rows.push_back(std::move(*row));
  }
  return rows;
}

std::unexpected<Refusal> csv_error(std::string_view path, std::size_t line, std::string_view cause) {
  return thrown("java.lang.RuntimeException", fmt::format("{}, line {}: {}", path, line, cause));
}

std::string csv_line(const std::vector<std::string>& fields) {
  std::string line;
  for (const std::string& field : fields) {
    if (&field != fields.data()) line += ',';
    if (field.find_first_of(",;\t\"\r\n") == std::string::npos && trimmed(field) == field) {
      line += field;
      continue;
    }
    line += '"';
    for (const char c : field) line.append(c == '"' ? 2 : 1, c);
    line += '"';
  }
  return line + '\n';
}

}  // namespace highwater::tools
