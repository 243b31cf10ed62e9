#include "sql/pgwire/copy.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "sql/pgwire/message.h"

namespace highwater::sql::pg {
namespace {

using Style = CopyOptions::Style;

constexpr std::size_t max_copy_tokens = 10'000;
constexpr std::size_t max_null_bytes = 100;

std::unexpected<PgError> malformed_copy() {
  return pg_error(sqlstate::syntax_error,
                  "Write COPY name TO STDOUT or COPY (SELECT ...) TO STDOUT, and then the options.");
}

struct WrittenOptions {
  Style style = Style::text;
  std::optional<std::string> delimiter, quote, escape, null;
  bool has_header = false;
  bool quotes_all = false;

  // Of the list in parentheses, or of the older syntax without them.
  PgResult<void> read_option(TokenList& in, bool is_listed) {
    const std::string name = in.accept_all({"force", "quote"}) ? "force_quote" : in.take().value();
    if (name == "format" || name == "csv" || name == "binary") {
      const std::string format = name == "format" ? in.take().value() : name;
      if (format != "text" && format != "csv" && format != "binary")
        return pg_error(sqlstate::invalid_parameter_value, "The format of COPY must be text, csv or binary.");
      style = format == "text" ? Style::text : format == "csv" ? Style::csv : Style::binary;
    } else if (name == "header") {
      const bool has_value = is_listed && !in.peek().is_any({",", ")"});
      HW_ASSIGN(const Value flag, decode_value(has_value ? in.take().value() : "on", oids::boolean, Format::text));
      has_header = flag.as_bool();
    } else if (name == "force_quote" && in.accept("*")) {
      quotes_all = true;
    } else if (name == "delimiter" || name == "quote" || name == "escape" || name == "null") {
      in.accept("as");
      if (in.peek().kind != TokenKind::string) return malformed_copy();
      (name == "delimiter" ? delimiter
       : name == "quote"   ? quote
       : name == "escape"  ? escape
                           : null) = in.take().value();
    } else {
      return pg_error(sqlstate::not_supported,
                      "The options of COPY are FORMAT, HEADER, DELIMITER, NULL, QUOTE, ESCAPE and FORCE_QUOTE *.");
    }
    return {};
  }

  PgResult<CopyOptions> checked() const {
    const bool is_csv = style == Style::csv;
    if ((!is_csv && (quote || escape || quotes_all)) || (style == Style::binary && (delimiter || null || has_header)))
      return pg_error(sqlstate::not_supported, "An option does not apply to this format of COPY.");
    const std::string characters =
        delimiter.value_or(is_csv ? "," : "\t") + quote.value_or("\"") + escape.value_or(quote.value_or("\""));
    const std::string null_text = null.value_or(is_csv ? "" : "\\N");
    const auto is_one = [](const std::optional<std::string>& text) { return !text || text->size() == 1; };
    const auto is_odd = [](char c) { return c == '\r' || c == '\n' || (c & 0x80) != 0; };
    if (!is_one(delimiter) || !is_one(quote) || !is_one(escape) || null_text.size() > max_null_bytes ||
        std::ranges::any_of(characters + null_text, is_odd) || null_text.contains(characters[0]) ||
        (is_csv ? characters[0] == characters[1] || null_text.contains(characters[1])
                : std::string_view("\\.abcdefghijklmnopqrstuvwxyz0123456789").contains(characters[0])))
      return pg_error(sqlstate::invalid_parameter_value,
                      "DELIMITER, QUOTE and ESCAPE of COPY must each be one ASCII character that is not reserved by "
                      "the format and does not occur in the NULL string.");
    return CopyOptions{style, characters[0], characters[1], characters[2], has_header, quotes_all, null_text};
  }
};

// From TO on.
PgResult<CopyOptions> read_copy_options(TokenList& in) {
  if (in.peek().is("from")) return pg_error(sqlstate::not_supported, "COPY FROM is not supported. Use INSERT.");
  if (!in.accept("to")) return malformed_copy();
  if (!in.accept("stdout") && !in.accept("stdin"))  // PostgreSQL takes either for the client
    return pg_error(sqlstate::not_supported, "COPY can write only to STDOUT. In psql, use \\copy.");
  in.accept("with");
  WrittenOptions options;
  if (in.accept("(")) {
    do {
      HW_TRY(options.read_option(in, true));
    } while (in.accept(","));
    if (!in.accept(")") || !in.at_end()) return malformed_copy();
  }
  while (!in.at_end()) HW_TRY(options.read_option(in, false));
  return options.checked();
}

PgResult<std::string> read_copied_table(TokenList& in) {
  std::string table, columns;
  do {
    if (!in.peek().is_name()) return malformed_copy();
    table.append(table.empty() ? "" : ".") += in.take().text;
  } while (in.accept("."));
  for (bool more = in.accept("("); more; more = in.accept(",")) {
    if (!in.peek().is_name()) return malformed_copy();
    columns.append(columns.empty() ? "" : ", ") += in.take().text;
  }
  if (!columns.empty() && !in.accept(")")) return malformed_copy();
  return fmt::format("SELECT {} FROM {}", columns.empty() ? "*" : columns, table);
}

}  // namespace

PgResult<CopyStatement> parse_copy(std::string_view statement) {
  CopyStatement copy;
  Lexer lexer(statement, Spelling::postgres);
  lexer.next();
  Token token = lexer.next();
  if (token.is("(")) {
    token = lexer.next();
    copy.offset = token.offset_in(statement);
    if (token.is_any({"insert", "update", "delete"}))
      return pg_error(sqlstate::not_supported, "COPY of INSERT, UPDATE or DELETE is not supported.");
    if (!token.is_any({"select", "with", "values", "("})) return malformed_copy();
    for (std::size_t depth = 0; depth > 0 || !token.is(")"); token = lexer.next()) {
      if (token.kind == TokenKind::end) return malformed_copy();
      if (token.is("(")) ++depth;
      if (token.is(")")) --depth;
    }
    copy.query = statement.substr(copy.offset, token.offset_in(statement) - copy.offset);
    token = lexer.next();
  }
  HW_ASSIGN(TokenList in, read_tokens(statement.substr(token.offset_in(statement)), max_copy_tokens));
  if (copy.query.empty()) {
    HW_ASSIGN(copy.query, read_copied_table(in));
  }
  HW_ASSIGN(copy.options, read_copy_options(in));
  return copy;
}

CopyWriter::CopyWriter(std::string& out, const CopyOptions& options, std::span<const PgColumn> columns)
    : options_(options), width_(columns.size()) {
  const int format = options.style == Style::binary ? 1 : 0;
  // It is followed by flags and the size of an extension.
  if (format == 1) signature_ = {"PGCOPY\n\377\r\n\0\0\0\0\0\0\0\0\0", 19};
  {
    MessageWriter response(out, 'H');
    append_integer(out, format, 1);
    response.int16(std::ssize(columns));
    for (std::size_t i = 0; i < width_; ++i) response.int16(format);
  }
  if (!options.has_header) return;
  const MessageWriter header(out, 'd');
  for (const PgColumn& column : columns) {
    if (&column != columns.data()) out += options.delimiter;
    append_field(out, column.name, Field::name);
  }
  out += '\n';
}

void CopyWriter::append_field(std::string& out, std::string_view text, Field field) const {
  if (options_.style == Style::text) {
    for (const char c : text) {
      const std::size_t control = c >= '\b' && c <= '\r' ? static_cast<std::size_t>(c - '\b') : std::string_view::npos;
      if (control != std::string_view::npos || c == '\\' || c == options_.delimiter) out += '\\';
      out += control != std::string_view::npos ? "btnvfr"[control] : c;
    }
    return;
  }
  const char special[] = {options_.delimiter, options_.quote, '\n', '\r'};
  // A line with only \. would end the data.
  if ((field == Field::name || !options_.quotes_all) && text != options_.null && (width_ > 1 || text != "\\.") &&
      text.find_first_of(special, 0, std::size(special)) == std::string_view::npos) {
    out += text;
    return;
  }
  out += options_.quote;
  for (const char c : text) out.append(c == options_.quote || c == options_.escape ? 1 : 0, options_.escape) += c;
  out += options_.quote;
}

void CopyWriter::add(std::string& out, std::string_view row) {
  MessageWriter data(out, 'd');
  if (options_.style == Style::binary) {
    data.bytes(std::exchange(signature_, {})).bytes(row);
    return;
  }
  FieldReader in(row.substr(2));
  for (std::size_t i = 0; i < width_; ++i) {
    if (i > 0) out += options_.delimiter;
    const std::optional<std::string_view> text = in.sized();
    text ? append_field(out, *text, Field::value) : void(out += options_.null);
  }
  out += '\n';
}

void CopyWriter::end(std::string& out) {
  if (options_.style == Style::binary) MessageWriter(out, 'd').bytes(signature_).int16(-1);
  append_message(out, 'c');
}

}  // namespace highwater::sql::pg
