#include "connect/connectors/jdbc/source/query_limit.h"

#include <algorithm>
#include <cctype>
#include <string>
#include <utility>

#include "common/http/message.h"

namespace highwater::connect::jdbc_source {
namespace {

bool is_word_byte(char letter) {
  const auto byte = static_cast<unsigned char>(letter);
  return std::isalnum(byte) != 0 || letter == '_' || letter == '$' || byte >= 0x80;
}

std::size_t end_of(std::string_view sql, std::string_view closer, std::size_t from) {
  const std::size_t found = sql.find(closer, from);
  return found == std::string_view::npos ? sql.size() : found + closer.size();
}

// Of the comment or white space at the start; 0 if there is none.
std::size_t blank_size(std::string_view sql, SqlDialect dialect) {
  if (sql.starts_with("--") || (dialect == SqlDialect::mysql && sql.starts_with('#'))) return end_of(sql, "\n", 1);
  if (sql.starts_with("/*")) return end_of(sql, "*/", 2);
  return std::isspace(static_cast<unsigned char>(sql.front())) != 0 ? 1 : 0;
}

// Of the word, quoted text or symbol at the start.
std::size_t token_size(std::string_view sql, SqlDialect dialect) {
  const char first = sql.front();
  if (first == '\'' || first == '"' || first == '`') {
    std::size_t end = 1;
    while (end < sql.size() && sql[end] != first) end += dialect == SqlDialect::mysql && sql[end] == '\\' ? 2U : 1U;
    return std::min(end + 1, sql.size());
  }
  if (first == '$' && dialect == SqlDialect::postgres) {
    const std::string_view tag = sql.substr(0, end_of(sql, "$", 1));
    return end_of(sql, tag, tag.size());
  }
  return std::max<std::size_t>(1, static_cast<std::size_t>(std::ranges::find_if_not(sql, is_word_byte) - sql.begin()));
}

}  // namespace

bool limits_rows(std::string_view query, SqlDialect dialect) {
  std::size_t other_depth = 0;  // of the parentheses from the first that does not follow FROM
  for (std::string previous = "from"; !query.empty();) {
    if (const std::size_t blank = blank_size(query, dialect); blank > 0) {
      query.remove_prefix(blank);
      continue;
    }
    std::string token = http::to_lower(query.substr(0, token_size(query, dialect)));
    query.remove_prefix(token.size());
    if (token == "(" && (other_depth > 0 || (previous != "from" && previous != "("))) ++other_depth;
    if (token == ")" && other_depth > 0) --other_depth;
    const bool is_limit = previous == "limit" ? std::isdigit(static_cast<unsigned char>(token.front())) != 0
                                              : previous == "fetch" && (token == "first" || token == "next");
    if (is_limit && other_depth == 0) return true;
    previous = std::move(token);
  }
  return false;
}

}  // namespace highwater::connect::jdbc_source
