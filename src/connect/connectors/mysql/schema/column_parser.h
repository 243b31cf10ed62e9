// Reads a column's definition: its type with all synonyms, and its attributes. Errors stay in the cursor.
#pragma once

#include <string>

#include "connect/connectors/mysql/schema/table.h"
#include "connect/connectors/mysql/schema/tokens.h"

namespace highwater::connect::mysql_schema {

constexpr int first_with_inline_references = 90000;  // earlier versions of MySQL ignore the clause

struct ColumnDefinition {
  Column column = {};  // its charset is empty if the table decides
  bool primary = false;
  bool unique = false;
  bool references = false;
  std::string constraint = {};  // the name of the foreign key
  bool on_update = false;
  bool row_start = false;
  bool row_end = false;
  bool versioned = false;       // WITH SYSTEM VERSIONING
  bool encoded_labels = false;  // a label is a hexadecimal or binary literal, so it is in the column's character set
};

// From the type on. Stops before FIRST, AFTER, a comma or a closing parenthesis.
ColumnDefinition read_column(Tokens& tokens, std::string name);
// What follows DEFAULT.
Default read_default(Tokens& tokens);
// Reads a CHARACTER SET or COLLATE clause, if there is one, and stores the character set that it implies. That is
// "default" for CHARACTER SET DEFAULT.
bool accept_charset(Tokens& tokens, std::string& charset);

// Gives a text column its character set. The server turns text in `binary` into a binary type, and a VARCHAR of more
// than 65,535 bytes into TEXT.
void set_charset(Column& column, const std::string& charset);

}  // namespace highwater::connect::mysql_schema
