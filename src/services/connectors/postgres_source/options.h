// The settings of the PostgreSQL source, from Debezium's keys.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "foundation/regex/regex.h"
#include "services/connectors/postgres/connection.h"
#include "services/connectors/postgres_source/column_type.h"

namespace highwater::connect::postgres_source {

// Regular expressions for a whole name, in any letter case.
class Patterns {
 public:
  Patterns() = default;
  // The list in the key's value.
  Patterns(Config& config, const std::string& key);

  Result<void> add(std::string_view pattern);
  bool empty() const { return patterns_.empty(); }
  bool matches(std::string_view name) const;

 private:
  std::vector<Regex> patterns_;
};

// NAME.include.list or NAME.exclude.list.
class NameFilter {
 public:
  NameFilter(Config& config, const std::string& name);
  bool admits(std::string_view name) const { return patterns_.matches(name) == includes_; }
  bool is_include_list() const { return includes_; }

 private:
  bool includes_;
  Patterns patterns_;
};

// An item of a key's value such as `public.a:x;public.b:y`.
struct TableRule {
  Patterns tables;
  std::string value;
};

// column.mask.with.N.chars or column.truncate.to.N.chars.
struct LengthRule {
  Patterns columns;
  std::size_t length = 0;
};

struct Options {
  // Rejects the keys that are wrong.
  explicit Options(Config& config);

  bool captures(const std::string& schema, const std::string& table) const;
  bool is_signal_table(const std::string& schema, const std::string& table) const;
  bool skips(char operation) const { return skipped_operations.contains(operation); }
  bool streams() const { return snapshot_mode != "initial_only"; }

  postgres::Settings connection;
  postgres::ConnectionOptions connection_options;
  std::string initial_statements;
  std::string database;
  std::string slot;
  bool is_failover_slot;
  std::string publication;
  std::string publication_mode;
  bool publishes_via_root;
  std::vector<TableRule> replica_identities;  // the value is DEFAULT, FULL, NOTHING or INDEX NAME
  Milliseconds status_interval;

  NameFilter schemas;
  NameFilter tables;
  NameFilter columns;
  std::string skipped_operations;
  bool skips_unchanged_rows;
  bool skips_bad_changes;

  std::string snapshot_mode;
  Patterns snapshot_tables;                             // empty: all
  std::map<std::string, std::string> snapshot_queries;  // by SCHEMA.TABLE
  std::int64_t chunk_rows;
  std::vector<std::string> signal_tables;
  std::string signal_topic;  // empty if that channel is off, as are the next two

  std::string heartbeat_topic;
  std::string transaction_topic;
  Milliseconds heartbeat_interval;
  std::string heartbeat_query;

  std::string prefix;
  bool writes_tombstones;
  std::string schema_name_mode;  // none, avro or avro_unicode
  std::string field_name_mode;
  std::vector<TableRule> key_columns;  // the value is a list of patterns
  std::vector<LengthRule> masks;
  std::vector<LengthRule> truncations;
  TypeOptions types;
  Patterns text_types;
  Patterns described_columns;  // whose schemas name the column's type
  Patterns described_types;
};

// For SQL; replication has its own connections.
TaskResult<postgres::Connection> open_database(const Options& options, const TaskContext& context);

// Replaces what a topic's name cannot contain.
std::string topic_name(std::string_view name);

}  // namespace highwater::connect::postgres_source
