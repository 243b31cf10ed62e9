// Classifies the statements that define no table: transaction control, data changes and administration.
#pragma once

#include "connect/connectors/mysql/schema/catalog.h"
#include "connect/connectors/mysql/schema/tokens.h"

namespace highwater::connect::mysql_schema {

// Sets the effect's kind, name and tables. A statement that is not known leaves an error in the cursor.
void classify_statement(Tokens& tokens, Effect& effect);

}  // namespace highwater::connect::mysql_schema
