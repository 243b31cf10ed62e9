// The settings of the MySQL and MariaDB source, from Debezium's keys.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "connect/connectors/capture/options.h"
#include "connect/connectors/mysql/client/connection.h"
#include "connect/connectors/mysql/schema/table.h"
#include "connect/connectors/mysql/types/column_type.h"

namespace highwater::connect::mysql_source {

using mysql_schema::TableId;

enum class Locking : std::uint8_t { none, minimal, minimal_without_table_locks, extended };

struct Options : capture::Options {
  // Rejects the keys that are wrong. `connector` is "mysql" or "mariadb".
  Options(Config& config, std::string_view connector);

  bool captures_database(const std::string& database) const;
  bool captures(const TableId& table) const;
  bool is_signal_table(const TableId& table) const;
  // Whether the stream needs its rows.
  bool reads(const TableId& table) const { return captures(table) || is_signal_table(table); }
  // Whether the schema history has its definition.
  bool stores_database(const std::string& database) const;
  bool stores(const TableId& table) const;
  bool stores_all() const { return !stores_only_captured_tables && !stores_only_captured_databases; }
  // Differs whenever stores() may. Never 0.
  std::int64_t history_filter() const;

  std::string connector_name;  // in the source block. The server decides on the protocol
  mysql::Settings connection;
  std::vector<std::string> initial_statements;
  std::uint32_t server_id;

  capture::NameFilter databases;
  std::int64_t filter_checksum;  // of the keys that decide on reads()

  bool reads_whole_binlog;  // snapshot.mode=never
  Locking locking;
  Milliseconds lock_timeout;
  bool is_read_only;
  bool deletes_watermarks;

  std::string history_topic;
  bool stores_only_captured_tables;
  bool stores_only_captured_databases;
  bool skips_unreadable_ddl;
  bool writes_schema_changes;
  bool includes_query;
  bool accepts_zero_dates;            // as null or the epoch, without a gap
  mysql_types::TypeOptions types;     // `booleans` applies only to the next
  capture::Patterns boolean_columns;  // empty: all
  capture::Patterns literal_label_columns;
};

// mysql, sys and the like, which are never captured.
bool is_system_database(std::string_view database);

}  // namespace highwater::connect::mysql_source
