#include "sql/shell/result_printer.h"

#include <fmt/core.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/io/linux/clock.h"
#include "sql/syntax/lexer.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_pending_rows = 1000;

// Of "`A` INTEGER, `B` STRUCT<`C` INTEGER>".
Cells column_names(std::string_view schema) {
  Cells names;
  std::ptrdiff_t depth = 0;
  Lexer lexer(schema);
  for (Token token = lexer.next(); token.kind != TokenKind::end; token = lexer.next()) {
    if (token.kind == TokenKind::symbol)
      depth += std::ranges::count(token.text, '<') - std::ranges::count(token.text, '>');
    if (token.kind == TokenKind::quoted_identifier && depth == 0) names.push_back(token.unquoted());
  }
  return names;
}

}  // namespace

void print_text(std::string_view text) { std::fwrite(text.data(), 1, text.size(), stdout); }

void ResultPrinter::begin(const http::Response& head) {
  is_text_ = head.content_type.starts_with("text/") || head.header("Content-Type").value_or("").starts_with("text/");
  notice_ = head.header("Highwater-Notice").value_or("");
  const auto keys = head.header("Highwater-Key-Columns");
  if (!keys || isatty(STDOUT_FILENO) == 0) return;
  std::vector<std::size_t>& columns = key_columns_.emplace();
  for (const std::string_view text : http::split_list(*keys))
    if (const auto column = whole_number<std::size_t>(text)) columns.push_back(*column);
}

bool ResultPrinter::add(std::string_view bytes) {
  for (std::size_t end = bytes.find('\n'); end != std::string_view::npos && rows_ != row_limit_;
       end = bytes.find('\n')) {
    partial_line_ += bytes.substr(0, end);
    bytes.remove_prefix(end + 1);
    if (is_text_) {
      print_text(partial_line_ + "\n");
      rows_ += partial_line_.starts_with("rowtime") ? 1 : 0;
    } else if (!partial_line_.empty()) {
      add_item(Json::parse(partial_line_, {.max_values = SIZE_MAX}).value_or(Json()));
    }
    partial_line_.clear();
  }
  partial_line_ += bytes;
  tick();
  return rows_ != row_limit_ && std::ferror(stdout) == 0;
}

void ResultPrinter::add_item(const Json& item) {
  if (item.contains("header")) return add_header(item["header"]["schema"].text());
  if (item.contains("row")) return add_row(item["row"]);
  if (item.contains("finalMessage")) return;
  if (item.contains("mayBeWrong")) return add_condition(item);
  if (item.contains("notice")) {
    skip_notice_ = item["notice"].text();
    return;
  }
  error_ = item.contains("errorMessage") ? item["errorMessage"]["message"].text() : "The server sent an unknown item.";
}

// At once, because a push query need not end.
void ResultPrinter::add_condition(const Json& item) {
  const std::string& text = item["notice"].text();
  const bool may_be_wrong = item["mayBeWrong"].as_bool() == true;
  flush();
  erase_frame();
  std::fflush(stdout);
  notice_ = may_be_wrong ? "" : text;
  fmt::print(stderr, "{}\n",
             may_be_wrong ? "Warning: " + printable(text) : "Note: The warning about the answer no longer applies.");
}

// Moves the cursor up and clears the rest of the screen.
void ResultPrinter::erase_frame() {
  if (!frame_.empty()) print_text(fmt::format("\r\x1b[{}A\x1b[J", std::ranges::count(frame_, '\n')));
  frame_.clear();
}

void ResultPrinter::add_header(const std::string& schema) {
  names_ = column_names(schema);
  flushed_ = io::read_monotonic();
  if (is_json_) return;
  Cells header;
  for (const std::string& name : names_) header.push_back(printable(name));
  if (key_columns_) {
    live_.emplace(header, *key_columns_);
  } else {
    table_.emplace(header);
  }
}

void ResultPrinter::add_row(const Json& item) {
  const Json& columns = item["columns"];
  const bool is_deletion = item["tombstone"].as_bool() == true;
  ++rows_;
  if (is_json_) {
    Json object = Json::object();
    for (std::size_t i = 0; i < names_.size(); ++i) object.add(names_[i], columns.at(i));
    if (is_deletion) object.set("@tombstone", true);
    return print_text(object.dump() + "\n");
  }
  Cells row;
  for (const Json& value : columns.items())
    row.push_back(is_deletion && value.is_null() ? "<TOMBSTONE>" : cell_text(value));
  if (live_) return is_deletion ? live_->remove(row) : live_->put(std::move(row));
  if (!table_) return;
  table_->add(std::move(row));
  if (table_->pending() >= max_pending_rows) flush();
}

void ResultPrinter::tick() {
  if (io::read_monotonic() - flushed_ > Duration::from_ms(200)) flush();
}

void ResultPrinter::flush() {
  if (table_) print_text(table_->take());
  if (live_) {
    winsize size{};
    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row == 0) size = {24, 80};
    std::string frame = live_->frame(size.ws_col, size.ws_row - 1U);
    if (frame != frame_) {
      erase_frame();
      print_text(frame_ = std::move(frame));
    }
  }
  std::fflush(stdout);
  flushed_ = io::read_monotonic();
}

Result<void> ResultPrinter::finish() {
  flush();
  if (!error_.empty()) return failure(error_);
  if (table_) print_text(fmt::format("({} row{})\n", rows_, rows_ == 1 ? "" : "s"));
  std::fflush(stdout);
  if (!notice_.empty()) fmt::print(stderr, "Note: {}\n", printable(notice_));
  if (!skip_notice_.empty()) fmt::print(stderr, "Warning: {}\n", printable(skip_notice_));
  return {};
}

}  // namespace highwater::sql
