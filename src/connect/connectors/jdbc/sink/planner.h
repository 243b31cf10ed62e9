// Decides what a record does to its table, and keeps the statements for that. No I/O.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "connect/connectors/jdbc/sink/statement.h"
#include "connect/connectors/table_copy/row_change.h"

namespace highwater::connect::jdbc_sink {

class Planner {
 public:
  explicit Planner(const Options& options);

  // Nothing for a record that the options skip. A failure is a bad record.
  Result<std::optional<table_copy::RowChange>> read(const Record& record);
  // The same as the dialects take it.
  Result<std::optional<Change>> plan(const Record& record);

  std::size_t statement_count() const { return statement_count_; }
  // Invalidates the statements of all changes.
  void clear();

 private:
  struct Planned {
    Schema key;
    Schema row;
    Statement statement;
    std::map<std::vector<std::size_t>, Statement> updates;  // by the columns that they leave out
    std::optional<Statement> marking = {};                  // for a row with table_copy::delete_mark_of()
  };

  Result<Planned*> find_or_plan(Statement::Action action, const Record& record, const Schema& row);
  Result<const Statement*> statement_for(Planned& planned, table_copy::RowChange& change);
  Result<const Statement*> without_missing(Planned& planned, table_copy::RowChange& change);

  const Options& options_;
  table_copy::ChangeReader reader_;
  bool names_source_;                            // so the table depends on the record, not only on its topic
  std::multimap<std::string, Planned> planned_;  // by topic
  std::size_t statement_count_ = 0;              // in planned_, with the updates
};

// Of one from Planner::read().
Change change_of(const table_copy::RowChange& change);

}  // namespace highwater::connect::jdbc_sink
