// The columns of MySQL's results as the types that Connector/J reports for them. No I/O.
#pragma once

#include "connect/connectors/jdbc/source/row_format.h"

namespace highwater::connect::jdbc_source {

// The type is PostgreSQL's with the same values and text, or one of int1, blob, flag, year and duration.
ResultColumn mysql_column(const mysql::Field& field, const jdbc::MysqlAddress& address);

// What must follow the column in a query, so that its text is an exact number. Usually null.
const char* mysql_conversion(const mysql::Field& field);

}  // namespace highwater::connect::jdbc_source
