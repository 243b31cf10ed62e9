// The settings of the PostgreSQL source, from Debezium's keys.
#pragma once

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "connect/connectors/capture/options.h"
#include "connect/connectors/postgres/client/connection.h"
#include "connect/connectors/postgres/source/column_type.h"

namespace highwater::connect::postgres_source {

// The first differs from Debezium's in a few cases; see docs/dev/formats/connectors.md. Other bytes mean other
// partitions, so a connector keeps its format.
enum class KeyFormat : std::uint8_t { unknown, first, debezium };

struct Options : capture::Options {
  // Rejects the keys that are wrong.
  explicit Options(Config& config);

  bool captures(const std::string& schema, const std::string& table) const;
  // Whether snapshot.include.collection.list admits SCHEMA.TABLE.
  bool is_in_snapshot(const std::string& name) const {
    return snapshot_tables.empty() || snapshot_tables.matches(name) || snapshot_tables.matches(database + "." + name);
  }
  bool is_signal_table(const std::string& schema, const std::string& table) const;
  // Whether an item of table.include.list is SCHEMA.TABLE itself, rather than a pattern for it.
  bool lists_by_name(const std::string& name) const;
  // Whether a gap of SCHEMA.TABLE that nothing heals fails the task.
  bool needs_complete(const std::string& name) const {
    return decide(capture::TableEvent::unrecoverable, capture::HasKey::yes, policy_for(name)).stops;
  }
  // The least time between two checks of the catalog.
  Milliseconds check_interval() const { return std::max(status_interval, Milliseconds(1000)); }

  postgres::Settings connection;
  postgres::ConnectionOptions connection_options;
  std::string initial_statements;
  std::string database;
  std::string slot;
  std::string reader_name;  // of replication connections, if it is not the usual one; see slot_owner.h
  bool is_failover_slot;
  std::string publication;
  bool has_publication_mode;  // otherwise see choose_publication_mode()
  std::string publication_mode;
  bool publishes_via_root;
  std::vector<capture::TableRule> replica_identities;  // the value is DEFAULT, FULL, NOTHING or INDEX NAME
  Milliseconds status_interval;

  capture::NameFilter schemas;
  std::set<std::string> listed_names;  // of table.include.list, in lower case and without the syntax of patterns
  TypeOptions types;
  capture::Patterns text_types;
  bool has_unknown_types_as_text;  // outside keys
  KeyFormat key_format = KeyFormat::debezium;
  bool has_key_format;  // from its key; otherwise the task takes that of the offset
};

// For SQL; replication has its own connections.
TaskResult<postgres::Connection> open_database(const Options& options, const TaskContext& context);

}  // namespace highwater::connect::postgres_source
