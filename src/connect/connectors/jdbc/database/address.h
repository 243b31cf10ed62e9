// Where a JDBC connector finds its database: the driver's URL and the keys beside it. PostgreSQL may be behind a
// pooler, which gives each transaction another session, so these connectors keep nothing in its sessions.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connect/connectors/jdbc/database/mysql_address.h"
#include "connect/connectors/postgres/client/connection.h"

namespace highwater::connect::jdbc {

struct Address {
  std::optional<MysqlAddress> mysql;  // if set, the others are not used
  postgres::Settings settings;
  postgres::ConnectionOptions limits{.sets_formats = false};
  std::string search_path;  // empty: the server's
};

// connection.url, connection.password and the limit on silence.
void add_address_keys(std::vector<ConfigKey>& keys);
// Also the keys that Confluent's source and sink share. It ends with the prefix "connection.", so call it last.
void add_confluent_address_keys(std::vector<ConfigKey>& keys);

// jdbc:DRIVER://HOST:PORT,HOST:PORT/DATABASE?NAME=VALUE. Rejects what is wrong. No message quotes a value.
Address read_address(Config& config, std::string_view user_key, Access access);

// The rest is for PostgreSQL.

TaskResult<postgres::Connection> open_connection(const Address& address, const TaskContext& context);

// A statement that sets the search path, and how times are read, until the end of its transaction.
std::string transaction_settings(const Address& address);

// A literal that reads the same with any standard_conforming_strings.
std::string literal(std::string_view text);

}  // namespace highwater::connect::jdbc
