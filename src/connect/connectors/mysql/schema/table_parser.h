// Reads the clauses of CREATE TABLE, ALTER TABLE and CREATE INDEX, up to the statement's end. Errors stay in the
// cursor. A clause that is not known is an error, because it may change the columns.
#pragma once

#include "connect/connectors/mysql/schema/table_edit.h"
#include "connect/connectors/mysql/schema/tokens.h"

namespace highwater::connect::mysql_schema {

// Both start after the table's name.
TableEdit read_create_table(Tokens& tokens);
TableEdit read_alter_table(Tokens& tokens);
// Starts at the parenthesis. Stops before a comma, a closing parenthesis or a partitioning clause.
void read_index_parts(Tokens& tokens, TableEdit::NewIndex& added);
// MariaDB's WAIT n and NOWAIT.
void skip_lock_wait(Tokens& tokens);

}  // namespace highwater::connect::mysql_schema
