// The settings of the JDBC source, from the keys of Confluent's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/regex/regex.h"
#include "connect/connectors/jdbc/database/address.h"
#include "serde/datetime/time_zone.h"

namespace highwater::connect::jdbc_source {

struct TableName {
  std::string schema;  // in MySQL, the database
  std::string name;
  std::string database;  // empty in MySQL

  std::string full() const { return schema + "." + name; }
  // SCHEMA.TABLE and DATABASE.SCHEMA.TABLE, plain and quoted. Which one Confluent's source uses depends on its driver.
  std::vector<std::string> spellings() const;
  // As an entry of table.whitelist: the name alone, or a spelling.
  bool is_named_by(const std::string& entry) const;
};

// The columns that order each table's rows.
struct ColumnChoice {
  struct Mapping {
    Regex tables;
    std::vector<std::string> columns;
  };

  std::vector<std::string> columns;  // unless a mapping matches
  std::vector<Mapping> mappings;

  const std::vector<std::string>& of(const TableName& table) const;
};

enum class NumericMapping : std::uint8_t { none, precision_only, best_fit, best_fit_eager_double };

struct Options {
  jdbc::Address address;
  std::string topic_prefix;
  std::string query;           // empty: tables are read
  std::string suffix;          // of each query
  std::int64_t row_limit = 0;  // taken out of it for MySQL, which has no WITH TIES; 0: none

  std::string schema_pattern;  // for LIKE
  std::string relation_kinds;  // as in pg_class.relkind
  std::vector<std::string> whitelist, blacklist;
  std::vector<Regex> included, excluded;

  bool uses_time = false;
  bool uses_id = false;
  ColumnChoice time_columns, id_column;
  bool requires_not_null = true;
  std::optional<std::int64_t> initial_time_ms;  // -1: when the table is first read
  std::int64_t delay_ms = 0;
  std::int64_t open_transaction_wait_ms = 0;

  std::int64_t poll_interval_ms = 0;
  std::int64_t table_poll_interval_ms = 0;
  std::size_t batch_rows = SIZE_MAX;

  NumericMapping numeric_mapping = NumericMapping::none;
  std::string granularity = "connect_logical";
  datetime::TimeZone zone;

  bool is_bulk() const { return !uses_time && !uses_id; }
  const char* pattern_key() const { return address.mysql ? "catalog.pattern" : "schema.pattern"; }
  std::string quote_name(std::string_view name) const;
  bool admits(const TableName& table) const;
};

// Rejects the keys that are wrong.
Options read_options(Config& config);

}  // namespace highwater::connect::jdbc_source
