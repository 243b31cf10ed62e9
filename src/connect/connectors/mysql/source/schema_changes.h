// The records of the topic of schema changes, with the statements that Debezium writes there.
#pragma once

#include <string>
#include <vector>

#include "connect/connectors/mysql/source/definitions.h"
#include "connect/connectors/mysql/source/table.h"

namespace highwater::connect::mysql_source {

// Appends to `records`. It lives no longer than its arguments.
struct SchemaChanges {
  const Origin& origin;
  const Options& options;
  std::vector<Record>& records;

  // One record for each table change, or one for a statement without any.
  void add_statement(const std::string& ddl, const mysql_schema::Effect& effect) const;

  // A snapshot's records are a script that replaces the databases: the server's character set, the drop of each table,
  // then each database followed by the statements of its tables.
  void add_charset(const std::string& charset, const std::string& collation) const;
  void add_drop(const TableId& table) const;
  void add_database(const std::string& database, const Definition& definition) const;
};

}  // namespace highwater::connect::mysql_source
