// SHOW CREATE TABLE and information_schema print '?' for a character beyond U+FFFF in a label of an ENUM or SET. The
// server prints it only as a value of the column's type.
#pragma once

#include <string>
#include <vector>

#include "connect/connectors/mysql/source/server.h"

namespace highwater::connect::mysql_source {

// The column's labels, with the server's present ones for those that have a '?'. Fails if one differs otherwise.
TaskResult<std::vector<std::string>> read_labels(mysql::Connection& connection, const TableId& id,
                                                 const mysql_schema::Column& column);

}  // namespace highwater::connect::mysql_source
