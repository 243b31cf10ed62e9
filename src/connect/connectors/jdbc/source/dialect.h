// What the source needs of a database. PostgreSQL has one implementation, and MySQL with MariaDB the other.
#pragma once

#include <memory>
#include <vector>

#include "connect/connectors/jdbc/source/table_reader.h"

namespace highwater::connect::jdbc_source {

// The connections of a task. It outlives its readers.
class Database {
 public:
  virtual ~Database() = default;

  // Does nothing while it is connected. The calls below need that.
  virtual TaskResult<> connect() = 0;
  virtual void disconnect() = 0;
  // Fails if this server would hide rows.
  virtual TaskResult<> check_server() { return {}; }
  // Those that the options admit, for all tasks.
  virtual TaskResult<std::vector<TableName>> list_tables() = 0;
  virtual std::unique_ptr<TableReader> make_reader(TableName table) = 0;
};

std::unique_ptr<Database> postgres_database(const Options& options, SourceContext& context);
std::unique_ptr<Database> mysql_database(const Options& options, SourceContext& context);

}  // namespace highwater::connect::jdbc_source
