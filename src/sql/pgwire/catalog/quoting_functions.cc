// Functions with which clients quote, split and format what they read from the catalog.
#include <fmt/core.h>

#include <array>

#include "sql/pgwire/catalog/functions.h"
#include "sql/pgwire/catalog/snapshot.h"
#include "sql/types/postgres_output.h"

namespace highwater::sql::pg {
namespace {

std::string quote_literal(std::string_view text) {
  std::string quoted = text.contains('\\') ? "E'" : "'";
  for (const char c : text) quoted.append(c == '\'' || c == '\\' ? 2 : 1, c);
  return quoted + '\'';
}

Value parts_of_name(const sql::Call& call) {
  const std::optional<std::vector<std::string>> parts = split_name(call.text(0));
  if (!parts) return call.fail("The text is not a valid name");
  std::vector<Value> items;
  for (const std::string& part : *parts) items.push_back(Value::string(part));
  return Value::array(std::move(items));
}

Value format_text(const sql::Call& call) {
  if (call[0].is_null()) return {};
  std::string out;
  std::size_t next = 1;
  for (std::string_view rest = call.text(0); !rest.empty(); rest.remove_prefix(rest[0] == '%' ? 2 : 1)) {
    if (out.size() > max_result_bytes) return call.too_large();
    if (rest[0] != '%' || rest.starts_with("%%")) {
      out += rest[0];
      continue;
    }
    if (rest.size() < 2 || !std::string_view("sIL").contains(rest[1]) || !call.has(next))
      return call.fail(
          "The format string may contain only %%, %s, %I and %L, and needs an argument for each %s, %I and %L");
    const Type& type = call.match.types[next];
    const Value& value = call[next++];
    if (rest[1] == 'I' && value.is_null()) return call.fail("A name cannot be NULL");
    std::string text;
    if (!value.is_null()) append_typed_output(text, value, type, call.match.zone);
    out += rest[1] == 's' ? text : rest[1] == 'I' ? quote_name(text) : value.is_null() ? "NULL" : quote_literal(text);
  }
  return Value::string(out);
}

// A unit is used up to 10,239, and halves are rounded up.
Value pretty_size(const sql::Call& call) {
  constexpr std::int64_t limit = 10'240;
  std::int64_t size = call.integer(0);
  if (size < 0) return call.fail("A size cannot be negative");
  if (size < limit) return Value::string(fmt::format("{} bytes", size));
  std::string_view units = "kMGTP";
  for (size /= 512; units.size() > 1 && size >= 2 * limit - 1; size /= 1024) units.remove_prefix(1);
  return Value::string(fmt::format("{} {}B", (size + 1) / 2, units[0]));
}

constexpr auto quoting_table = std::to_array<ScalarFunction>({
    {"FORMAT(STRING, ANY...) STRING", format_text, Evaluation::takes_nulls},
    {"PARSE_IDENT(STRING) ARRAY<STRING>", parts_of_name},
    {"PG_SIZE_PRETTY(BIGINT) STRING", pretty_size},
    {"QUOTE_IDENT(STRING) STRING", [](const sql::Call& call) { return Value::string(quote_name(call.text(0))); }},
    {"QUOTE_LITERAL(STRING) STRING", [](const sql::Call& call) { return Value::string(quote_literal(call.text(0))); }},
});

}  // namespace

ScalarFunctions quoting_functions() { return quoting_table; }

}  // namespace highwater::sql::pg
