#include "sql/syntax/script.h"

#include <fmt/core.h>

#include <array>
#include <cerrno>
#include <istream>
#include <system_error>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/utf8_text.h"
#include "sql/syntax/lexer.h"

namespace highwater::sql {
namespace {

// Comments may be in any encoding, because they reach no row.
Result<void> check_encoding(std::string_view text) {
  if (is_utf8(text)) return {};
  Lexer lexer(text);
  for (Token token = lexer.next(); token.kind != TokenKind::end; token = lexer.next())
    if (!is_utf8(token.text)) return failure(fmt::format("line {} {}", token.position.line, not_utf8_predicate));
  return {};
}

void remove_carriage_returns(std::string& text) {
  for (std::size_t at = text.find('\n'); at != std::string::npos; at = text.find('\n', at + 1))
    if (at == 0 || text[at - 1] != '\r') return;
  std::size_t kept = 0;
  for (std::size_t at = 0; at < text.size(); ++at)
    if (text[at] != '\r' || text[at + 1] != '\n') text[kept++] = text[at];
  text.resize(kept);
}

}  // namespace

Result<std::string> read_script(std::istream& file) {
  std::string bytes;
  for (std::array<char, 65536> chunk{}; file;) {
    file.read(chunk.data(), chunk.size());
    bytes.append(chunk.data(), static_cast<std::size_t>(file.gcount()));
    if (bytes.size() > max_script_bytes)
      return failure(fmt::format("it is larger than {} MiB", max_script_bytes >> 20));
  }
  if (!file.eof()) return failure(std::generic_category().message(errno));
  HW_ASSIGN(SavedText saved, decode_saved_text(bytes));
  HW_TRY(check_encoding(saved.text));
  remove_carriage_returns(saved.text);
  return std::move(saved.text);
}

}  // namespace highwater::sql
