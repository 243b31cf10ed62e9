// Whether a table's primary key must change for the key of an upsert, and whether the sink may do that itself. No I/O.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "connect/connectors/jdbc/sink/evolution.h"

namespace highwater::connect::jdbc_sink {

using ColumnNames = std::set<std::string>;

struct TableKeys {
  ColumnNames primary;
  std::vector<ColumnNames> unique;  // with the primary key
  ColumnNames wanted;               // the statement's key, with the columns that the table lacks
  ColumnNames own;                  // columns that the sink has defined
  ColumnNames generated;            // those of the others that have no field, but a default or a sequence

  // `id` is its name in these sets.
  void add_column(const std::string& id, const StoredColumn& column);
};

struct KeyChange {
  bool extends = false;             // the new key has all columns of the old one
  bool is_own = false;              // the sink has defined the old key
  bool explains_conflicts = false;  // no other unique index can refuse a row
  std::string add_columns = {};     // SQL, as is the next; empty if the table has all of the key
  std::string replace_key = {};
};

// Without the SQL. Nothing if the primary key fits, or if the table needs only another unique index.
std::optional<KeyChange> compare_keys(const TableKeys& keys);
// Of the old key's columns: it stays NOT NULL without that key, and records have no value for it, as after a rename.
bool is_abandoned(const StoredColumn& column);
// Sentences that end with the statement to run.
std::string key_advice(const Statement& statement, const KeyChange& change);

}  // namespace highwater::connect::jdbc_sink
