// What records of one topic and one pair of schemas do to a table. Each dialect makes its SQL from that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "connect/api/record.h"
#include "connect/connectors/jdbc/sink/options.h"
#include "connect/connectors/origins/origin.h"

namespace highwater::connect::jdbc_sink {

struct Column {
  enum class Source : std::uint8_t { key, key_field, value_field, topic, partition, offset };

  std::string name;
  Schema schema;
  Source source = Source::value_field;
  std::size_t field = 0;
  std::string source_name;        // of the captured column, if the field's name was adjusted
  bool is_only_inserted = false;  // an upsert leaves the value of an existing row

  // `row` is the value that the statement was planned for.
  Value value_in(const Record& record, const Value& row) const;
};

struct Statement {
  enum class Action : std::uint8_t {
    write,
    amend,  // an upsert that lacks columns, so it can only update
    remove,
    truncate,  // no dialect has SQL for it; see row_remover.h
    look_up,   // reads the columns after the key
  };

  // `row` is needed to write, and to remove with a key from the value.
  static Result<Statement> plan(Action action, std::string table, const Record& record, const Schema& row,
                                const Options& options);
  // Updates the row, but not the columns with these ascending indexes.
  Statement without(std::span<const std::size_t> omitted, const Options& options) const;
  // The same statement, but an existing row keeps its values of the fields before that one.
  Statement keeping_fields_before(std::size_t field, const Options& options) const;
  // With the names that the columns have in a table. A new one gets its source_name, as in Debezium's FieldDescriptor.
  Statement named_for(const std::function<bool(const std::string&)>& has_column) const;

  bool removes() const { return action == Action::remove || action == Action::truncate; }

  Action action = Action::write;
  InsertMode mode = InsertMode::insert;  // of write and amend
  std::string table;                     // quoted
  std::vector<Column> columns;           // keys first
  std::size_t key_count = 0;
  bool is_internal = false;             // of one of side_tables.h, which is never created or altered for it
  bool is_captured = false;             // its rows were in a database, so a table like that one would take them
  const Statement* complete = nullptr;  // the one that without() made this from, and which outlives it
};

// A record with its statement. All three outlive the change.
struct Change {
  const Record* record = nullptr;
  const Value* row = nullptr;
  const Statement* statement = nullptr;
  origins::Origin origin;
  // An upsert conflicts with a row whose key has other bytes, as in a collation that ignores case. Otherwise it takes
  // that row over.
  bool needs_same_key = false;

  // What is written to one of the statement's columns.
  Value value_of(const Column& column, const Options& options) const;
  std::vector<Value> key() const;
  bool has_null_key() const;  // in any of its columns
};

// With a key from the value: whether the record's key has those fields too, so that a tombstone names its row.
bool has_key_fields(const Record& record, const Options& options);

// Whether no other origin reaches the record's table, which is named after the whole name of this one.
bool has_own_table(const Record& record, const Options& options);

// Quoted.
Result<std::string> table_of(const Record& record, const Options& options);

}  // namespace highwater::connect::jdbc_sink
