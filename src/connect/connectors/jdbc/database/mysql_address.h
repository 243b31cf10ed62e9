// Where a JDBC connector finds MySQL or MariaDB: the URLs of MySQL's and of MariaDB's Connector/J.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connect/connectors/jdbc/database/url.h"
#include "connect/connectors/mysql/client/connection.h"
#include "connect/connectors/mysql/client/tls_files.h"

namespace highwater::connect::jdbc {

// A sink needs a server that takes writes, and sets its own sql_mode.
enum class Access : std::uint8_t { read, write };

// What a source makes of 0000-00-00.
enum class ZeroDates : std::uint8_t { refuse, null, round };

struct MysqlAddress {
  std::vector<Endpoint> endpoints;  // tried in this order
  mysql::Settings settings;         // without host and port
  std::string session_variables;    // assignments for SET, each followed by a comma
  Properties stores;                // for mysql::TlsFiles
  bool creates_database = false;
  ZeroDates zero_dates = ZeroDates::refuse;
  bool has_booleans = false;  // TINYINT(1) and BIT(1)
  bool years_are_dates = true;
};

bool is_mysql_url(std::string_view url);

// From connection.url and the keys connection.NAME. No message quotes a value.
Result<MysqlAddress> read_mysql_url(Config& config, Access access, Milliseconds silence_limit);

// Opens the connections of a task. It must outlive them, and the address and the context must outlive it.
class MysqlDialer {
 public:
  MysqlDialer(const MysqlAddress& address, Access access, const TaskContext& context)
      : address_(address), access_(access), context_(context) {}

  // The session has the time zone UTC and autocommit.
  TaskResult<mysql::Connection> open();

 private:
  TaskResult<mysql::Settings> with_files();

  const MysqlAddress& address_;
  Access access_;
  const TaskContext& context_;
  mysql::TlsFiles files_;
  std::optional<mysql::Settings> settings_;  // with the checked paths
};

}  // namespace highwater::connect::jdbc
