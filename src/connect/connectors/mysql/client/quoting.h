// Names and values in the SQL of MySQL and MariaDB. The results mean the same under every sql_mode, on a connection
// whose character set is utf8mb4.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace highwater::connect::mysql {

inline constexpr std::size_t max_name_characters = 64;

std::string quote_name(std::string_view name);
std::string quote_name(std::string_view database, std::string_view table);

// '...', or _utf8mb4 X'...' for text with a backslash or a NUL, which NO_BACKSLASH_ESCAPES would change, and for the
// empty text, which EMPTY_STRING_IS_NULL would. So this is an expression: it cannot follow COMMENT or SHOW ... LIKE.
void append_text(std::string& sql, std::string_view text);
std::string quote_text(std::string_view text);

// X'...'
void append_bytes(std::string& sql, std::string_view bytes);

}  // namespace highwater::connect::mysql
