// A session without binlog_format=ROW logs the statements on its temporary tables, which hide others of their names.
// The event's flag does not identify those: it stays set for the rest of a stored procedure, also with ROW, and
// MariaDB's RENAME TABLE lacks it. So the tables of each session are followed, as a replica does.
#pragma once

#include <set>
#include <utility>

#include "services/connectors/mysql_source/transaction.h"

namespace highwater::connect::mysql_source {

class TemporaryTables {
 public:
  // The references outlive it.
  TemporaryTables(std::set<TemporaryTable> tables, mysql_schema::Server dialect, const Options& options,
                  const Logger& log)
      : tables_(std::move(tables)), dialect_(std::move(dialect)), options_(options), log_(log) {}

  // True if the statement is to be ignored. Fails if it cannot be separated from a change of a captured table.
  TaskResult<bool> follow(const Statement& statement, const Coordinates& at);
  const std::set<TemporaryTable>& all() const { return tables_; }

 private:
  TemporaryTable key(const Statement& statement, const TableId& id) const;
  bool has(const Statement& statement, const TableId& id) const { return tables_.contains(key(statement, id)); }
  bool rename(const Statement& statement, const TableId& from, const TableId& to);
  bool follow_change(const Statement& statement, const mysql_schema::Effect& effect, const Coordinates& at);
  TaskResult<> refuse_if_captured(const mysql_schema::Effect& effect, const Coordinates& at) const;

  std::set<TemporaryTable> tables_;
  mysql_schema::Server dialect_;
  const Options& options_;
  const Logger& log_;
};

}  // namespace highwater::connect::mysql_source
