#include "toolkit/framework/csv.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "common/foundation/base/saved_text.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {

namespace {

// The most frequent candidate outside quotes.
char detect_delimiter(std::string_view text) {
  constexpr std::string_view candidates = ",;\t";
  std::array<std::size_t, candidates.size()> counts{};
  bool quoted = false;
  for (const char c : text) {
    if (c == '"') quoted = !quoted;
    if (!quoted && candidates.contains(c)) ++counts[candidates.find(c)];
  }
  return candidates[static_cast<std::size_t>(std::ranges::max_element(counts) - counts.begin())];
}

class CsvParser {
 public:
  CsvParser(std::string_view text, std::string_view path)
      : rest_(text), path_(path), delimiter_(detect_delimiter(text)) {
    if (!rest_.starts_with("sep=") || rest_.find_first_of("\r\n") != 5) return;
    delimiter_ = rest_[4];
    rest_.remove_prefix(5);
  }

  Outcome<std::vector<CsvRow>> rows(std::size_t field_bytes_max) {
    std::vector<CsvRow> all;
    while (!rest_.empty()) {
      CsvRow row{.line = line_};
      do {
        Outcome<std::string> next = field();
        if (!next) return std::unexpected(next.error());
        if (next->size() > field_bytes_max)
          return csv_error(path_, row.line, fmt::format("a field is longer than {} bytes", field_bytes_max));
        row.fields.push_back(std::move(*next));
      } while (!rest_.empty() && take() == delimiter_);
      while (!row.fields.empty() && row.fields.back().empty()) row.fields.pop_back();
      if (!row.fields.empty()) all.push_back(std::move(row));
    }
    return all;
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
  std::size_t line_ = 1;
};

}  // namespace

Outcome<std::vector<CsvRow>> parse_csv(std::string_view bytes, std::string_view path, std::size_t field_bytes_max) {
  const Result<SavedText> saved = decode_saved_text(bytes);
  if (!saved) return csv_error(path, 1, saved.error().text);
  return CsvParser(saved->text, path).rows(field_bytes_max);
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
