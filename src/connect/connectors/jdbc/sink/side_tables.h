// What the sink stores about the origins of a table's rows: a line in its comment, and the list, a table with the
// origin of each key. A removal also has a temporary table with its marks. See docs/dev/formats/origins.md. No I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connect/connectors/jdbc/sink/dialect.h"

namespace highwater::connect::jdbc_sink {

origins::TableOrigins origins_in(std::string_view comment);
// Keeps the rest of the comment.
std::string with_origins(std::string_view comment, const origins::TableOrigins& origins);

// Unquoted. `random` tells it from the list of an earlier table with that name.
std::string new_list_name(std::string_view table, std::uint32_t random);
// Whether a quoted name is that of a list. One that was captured with its database is not copied.
bool is_list(std::string_view table);

using KeyColumns = std::vector<TableState::Column>;
// The table's columns for the statement's key, in its order; nothing if it lacks one.
std::optional<KeyColumns> key_columns_of(const Statement& statement, const TableState& table, const Dialect& dialect);
KeyColumns key_columns_of_list(const TableState& list);

// In the order of their names, so that they can be compared.
std::vector<std::string> names_of(const KeyColumns& keys);

std::string create_list_sql(const std::string& list, const KeyColumns& keys, const Dialect& dialect);
// Quoted.
std::string marks_table_for(const TableState& table, const Dialect& dialect);
std::string create_marks_sql(const std::string& marks, const KeyColumns& keys, const Dialect& dialect);

// These have the key of `of`. Their rows are from list_row() and marks_row().
Statement list_statement(Statement::Action action, const Statement& of, std::string list, const KeyColumns& keys);
Statement marks_statement(const Statement& of, std::string marks, const KeyColumns& keys);
// Looks up the row in the table itself, which gives an owner without a name.
Statement presence_statement(const Statement& of, const KeyColumns& keys);
Value list_row(const Change& change, const origins::Origin& owner);
Value marks_row(const Change& change, unsigned mark);

struct SideTable {
  std::string name;  // quoted
  KeyColumns keys;   // none if it does not exist
};

// Selects a table's rows by origins::fate_of().
class FateSql {
 public:
  FateSql(std::string table, SideTable list, SideTable marks, std::string_view origin, origins::Whose rest,
          const Dialect& dialect);

  // Each is empty if it would have no effect.
  std::string remove_rows() const;
  // After that: the removed rows that another origin may still have.
  std::string count_rows_of_rivals(const origins::TableOrigins& table) const;
  std::string forget_rival() const;      // where the origin is one, and has not sent the row again
  std::string remove_list_rows() const;  // those of the origin that the table no longer has
  std::string count_doubtful_rows() const;
  // Needs a list.
  std::string find_unlisted_row() const;

 private:
  std::string condition(origins::Fate fate) const;
  std::string matches(const SideTable& other) const { return matches(other, table_); }
  std::string matches(const SideTable& other, const std::string& table) const;

  std::string table_;
  SideTable list_, marks_;
  std::string origin_;  // as a literal
  origins::Whose rest_;
  const Dialect& dialect_;
};

}  // namespace highwater::connect::jdbc_sink
