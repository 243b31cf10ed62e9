// A session without binlog_format=ROW logs a change as its statement. That is harmless only if it writes no captured
// table, also not through a trigger, a view or a stored function.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "connect/connectors/mysql/source/cascades.h"

namespace highwater::connect::mysql_source {

class LoggedStatements {
 public:
  // The references outlive it.
  LoggedStatements(const Schemas& schemas, const Cascades& cascades, const Options& options, const TaskContext& context)
      : schemas_(schemas), cascades_(cascades), options_(options), context_(context) {}

  // For the kind dml. Fails unless it is harmless.
  TaskResult<> check(const Statement& statement, const mysql_schema::Effect& effect, const Coordinates& at);
  // For the other kinds, which may define triggers.
  TaskResult<> follow(const mysql_schema::Effect& effect, const Coordinates& at);

 private:
  bool may_write(const TableId& id, const mysql_schema::Effect& effect) const;
  TaskResult<> ask_server(const TableId& id, const Coordinates& at);
  TaskResult<> report(const TableId& id, const Coordinates& at, const std::string& reason) const;

  const Schemas& schemas_;
  const Cascades& cascades_;
  const Options& options_;
  const TaskContext& context_;
  // What the server has said since the last statement of another kind.
  std::set<TableId> asked_;
  std::vector<std::string> functions_;  // in lower case
  // The last table that was asked about, and where the binlog ended then.
  std::optional<std::pair<TableId, Coordinates>> last_answer_;
};

}  // namespace highwater::connect::mysql_source
