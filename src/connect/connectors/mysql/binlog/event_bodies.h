// Parsers of the events that need no state. Each reads what follows the header, and fails the cursor if it is damaged.
// Sources: MySQL's libbinlogevents and MariaDB's log_event.h.
#pragma once

#include <cstdint>

#include "connect/connectors/mysql/binlog/cursor.h"
#include "connect/connectors/mysql/binlog/event.h"

namespace highwater::connect::mysql_binlog {

struct QueryFormat {
  std::size_t further_fixed_bytes = 0;
  bool has_timestamp_flag = false;  // MariaDB keeps explicit_defaults_for_timestamp among the flags
};

Query read_query(Cursor& in, const QueryFormat& format);
// Without an id if the number is 0, as in an anonymous one.
GroupStart read_mysql_gtid(Cursor& in);
GroupStart read_tagged_gtid(Cursor& in);
GroupStart read_mariadb_gtid(Cursor& in, std::uint32_t server_id);
PreviousGtids read_gtid_list(Cursor& in);
XaPrepare read_xa_prepare(Cursor& in);
Heartbeat read_second_heartbeat(Cursor& in);

}  // namespace highwater::connect::mysql_binlog
