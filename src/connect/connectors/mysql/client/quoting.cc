#include "connect/connectors/mysql/client/quoting.h"

#include "connect/api/scanning.h"

namespace highwater::connect::mysql {
namespace {

void append_quoted(std::string& sql, std::string_view text, char quote) {
  sql += quote;
  for (auto at = text.find(quote); at != std::string_view::npos; at = text.find(quote)) {
    sql += text.substr(0, at + 1);
    sql += quote;
    text.remove_prefix(at + 1);
  }
  sql += text;
  sql += quote;
}

}  // namespace

std::string quote_name(std::string_view name) {
  std::string sql;
  append_quoted(sql, name, '`');
  return sql;
}

std::string quote_name(std::string_view database, std::string_view table) {
  return quote_name(database) + '.' + quote_name(table);
}

void append_text(std::string& sql, std::string_view text) {
  if (text.empty() || text.contains('\\') || text.contains('\0')) {
    sql += "_utf8mb4 ";
    append_bytes(sql, text);
  } else {
    append_quoted(sql, text, '\'');
  }
}

std::string quote_text(std::string_view text) {
  std::string sql;
  append_text(sql, text);
  return sql;
}

void append_bytes(std::string& sql, std::string_view bytes) {
  append_hex(sql += "X'", bytes);
  sql += '\'';
}

}  // namespace highwater::connect::mysql
