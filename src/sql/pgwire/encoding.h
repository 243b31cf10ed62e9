// The client encodings besides UTF-8. Each has one byte for a character, and includes ASCII.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/foundation/base/properties.h"
#include "sql/pgwire/message.h"
#include "sql/pgwire/values.h"

namespace highwater::sql::pg {

enum class Encoding : std::uint8_t { utf8, latin1, win1252 };

// The name that PostgreSQL shows, for any spelling of one of these.
std::optional<std::string> encoding_name(std::string_view written);
Encoding client_encoding(const Properties& settings);

// Of a value from the client. A statement is a text in the text format.
PgResult<std::string> to_utf8(std::string_view bytes, Oid type, Format format, Encoding encoding);

// These append messages in the client's encoding. Only a row fails on a character that it lacks; elsewhere that is '?'.
// For errors, notices, settings and descriptions of rows.
void append_recoded(std::string& out, std::string_view messages, Encoding encoding);
PgResult<void> append_recoded_row(std::string& out, const Message& row, std::span<const PgColumn> columns,
                                  Encoding encoding);

}  // namespace highwater::sql::pg
