// A session without binlog_format=ROW logs a change as its statement. That is harmless only if it writes no captured
// table, also not through a trigger, a view or a stored function.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "connect/connectors/mysql/source/cascades.h"

namespace highwater::connect::mysql_source {

class LoggedStatements {
 public:
  // The references outlive it.
  LoggedStatements(const Schemas& schemas, const Cascades& cascades, IncrementalReader& incremental,
                   const Options& options, const TaskContext& context)
      : schemas_(schemas), cascades_(cascades), incremental_(incremental), options_(options), context_(context) {}

  // For the kind dml. Reports the captured tables that it can have changed.
  TaskResult<> check(const Statement& statement, const mysql_schema::Effect& effect, const Coordinates& at);
  // For the other kinds, which may define triggers.
  TaskResult<> follow(const mysql_schema::Effect& effect, const Coordinates& at);

 private:
  bool may_write(const TableId& id, const mysql_schema::Effect& effect) const;
  TaskResult<std::string> ask_server(const TableId& id);
  TaskResult<> report(const TableId& id, const Coordinates& at, const std::string& reason) const;

  const Schemas& schemas_;
  const Cascades& cascades_;
  IncrementalReader& incremental_;
  const Options& options_;
  const TaskContext& context_;
  // What the server has said since the last statement of another kind.
  std::map<TableId, std::string> asked_;  // why a change of each may change others; empty if it does not
  std::vector<std::string> functions_;    // in lower case
  // The last table that was asked about, and where the binlog ended then.
  std::optional<std::pair<TableId, Coordinates>> last_answer_;
};

}  // namespace highwater::connect::mysql_source
