// The settings of the JDBC sink, from the keys of Confluent's or Debezium's JDBC sink.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "connect/connectors/jdbc/database/address.h"
#include "serde/datetime/time_zone.h"

namespace highwater::connect::jdbc_sink {

enum class InsertMode : std::uint8_t { insert, upsert, update };
enum class KeyMode : std::uint8_t { none, kafka, record_key, record_value };

struct Options {
  jdbc::Address address;
  bool is_debezium = false;  // reads change events and Debezium's logical types
  InsertMode insert_mode = InsertMode::insert;
  KeyMode key_mode = KeyMode::none;
  std::vector<std::string> key_fields;
  std::vector<std::string> included_fields;  // FIELD or TOPIC:FIELD; empty: all
  std::vector<std::string> excluded_fields;
  std::string table_format = "${topic}";
  std::string placeholder;  // of an unchanged TOAST value; empty: none
  Milliseconds missing_row_timeout{0};
  bool is_copy = false;         // without highwater.copy=false
  bool states_inserts = false;  // insert.mode=insert is given
  bool deletes = false;
  bool truncates = false;
  bool skips_truncates = false;  // on request
  bool hides_values = false;     // in errors
  bool replaces_null = false;    // with the default of the field's schema
  bool creates_tables = false;
  bool adds_columns = false;
  bool keeps_case = true;
  bool may_round = false;
  bool may_round_uncaptured = false;  // in PostgreSQL, with highwater.copy=false
  std::size_t batch_size = 1;
  datetime::TimeZone zone;

  bool has_row_keys() const { return key_mode == KeyMode::record_key || key_mode == KeyMode::record_value; }
  // Otherwise each record is a row of its own.
  bool replaces_rows() const { return insert_mode != InsertMode::insert && has_row_keys(); }
  // With the key of a record's place in Kafka, the table is meant to have a row for each change.
  bool only_adds_rows() const { return !replaces_rows() && key_mode != KeyMode::kafka; }
  // Whether the user has said that the table is to have a row for each record.
  bool is_history() const { return key_mode == KeyMode::kafka || (states_inserts && !truncates && !deletes); }
};

// Rejects the keys that are wrong.
Options read_options(Config& config);

}  // namespace highwater::connect::jdbc_sink
