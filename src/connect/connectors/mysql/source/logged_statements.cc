#include "connect/connectors/mysql/source/logged_statements.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "connect/connectors/mysql/client/quoting.h"
#include "connect/connectors/mysql/schema/names.h"
#include "connect/connectors/mysql/schema/tokens.h"

namespace highwater::connect::mysql_source {
namespace {

using mysql_schema::Effect;

// The server lists triggers only to a user with this right. SHOW GRANTS includes the active roles.
TaskResult<bool> sees_triggers(mysql::Connection& connection, const TableId& id) {
  HW_ASSIGN(const mysql::Rows grants, connection.query("SHOW GRANTS"));
  for (int row = 0; row < grants.size(); ++row) {
    const std::string grant = replace_all(grants.text(row, 0), "\\_", "_");
    for (const std::string& scope :
         {std::string("*.*"), mysql::quote_name(id.database) + ".*", mysql::quote_name(id.database, id.table)}) {
      const std::size_t end = grant.find(" ON " + scope + " TO ");
      const std::string rights = grant.substr(0, end);
      if (end != std::string::npos && (rights.contains("TRIGGER") || rights.contains("ALL PRIVILEGES"))) return true;
    }
  }
  return false;
}

// Empty if a change of the table changes no other.
TaskResult<std::string> find_indirect_writes(mysql::Connection& connection, const TableId& id) {
  HW_ASSIGN(const mysql::Rows found,
            connection.query(fmt::format(
                "SELECT 'it is a view' FROM information_schema.VIEWS WHERE TABLE_SCHEMA = {0} AND TABLE_NAME = {1} "
                "UNION SELECT 'it has triggers' FROM information_schema.TRIGGERS "
                "WHERE EVENT_OBJECT_SCHEMA = {0} AND EVENT_OBJECT_TABLE = {1}",
                mysql::quote_text(id.database), mysql::quote_text(id.table))));
  if (found.size() > 0) return found.text(0, 0);
  HW_ASSIGN(const bool is_certain, sees_triggers(connection, id));
  return is_certain ? "" : "the user needs the right TRIGGER to see whether it has triggers";
}

std::optional<std::string> find_call(const Statement& statement, const mysql_schema::Server& dialect,
                                     const std::vector<std::string>& functions) {
  for (mysql_schema::Tokens tokens(statement.sql, dialect, statement.session);
       !functions.empty() && !tokens.at_end();) {
    if (!tokens.at_name()) {
      tokens.next();
    } else if (const std::string name = mysql_schema::lower_case(tokens.name());
               tokens.at("(") && std::ranges::binary_search(functions, name)) {
      return name;
    }
  }
  return std::nullopt;
}

}  // namespace

bool LoggedStatements::may_write(const TableId& id, const Effect& effect) const {
  const auto table = schemas_.catalog().find(id);
  return !table || effect.set_columns.empty() || std::ranges::any_of(effect.set_columns, [&](const std::string& name) {
    return table->find(name).has_value();
  });
}

TaskResult<> LoggedStatements::report(const TableId& id, const Coordinates& at, const std::string& reason) const {
  return options_.report_gap(
      id.to_string(),
      fmt::format(
          "The binlog has a change of {} at or before {} as a statement, which may also have changed a captured "
          "table: {}. Every session needs binlog_format=ROW",
          id.to_string(), at.text(), reason),
      context_.log());
}

TaskResult<> LoggedStatements::ask_server(const TableId& id, const Coordinates& at) {
  if (const TableId* child = cascades_.child_of(id))
    return report(id, at, "a foreign key leads from it to " + child->to_string());
  HW_ASSIGN(mysql::Connection connection, open_database(options_, context_));
  HW_ASSIGN(const std::string reason, find_indirect_writes(connection, id));
  if (!reason.empty()) return report(id, at, reason);
  HW_ASSIGN(const mysql::Rows functions,
            connection.query("SELECT ROUTINE_NAME FROM information_schema.ROUTINES WHERE ROUTINE_TYPE = 'FUNCTION' AND "
                             "ROUTINE_SCHEMA NOT IN ('mysql', 'sys')"));
  functions_.clear();
  for (int row = 0; row < functions.size(); ++row)
    functions_.push_back(mysql_schema::lower_case(functions.text(row, 0)));
  std::ranges::sort(functions_);
  HW_ASSIGN(const Position end, read_log_end(connection));
  last_answer_ = {id, end.at};
  return {};
}

TaskResult<> LoggedStatements::check(const Statement& statement, const Effect& effect, const Coordinates& at) {
  std::vector<TableId> written = effect.tables;
  std::erase_if(written, [&](const TableId& id) { return !may_write(id, effect); });
  const auto captured = std::ranges::find_if(written, [&](const TableId& id) { return options_.captures(id); });
  if (captured != written.end() || written.empty())
    return fatal(
        fmt::format("The binlog has a change of {} at {} as a statement, without its rows. Every session needs "
                    "binlog_format=ROW; then reset the connector's offsets to take a new snapshot",
                    written.empty() ? "unknown tables" : captured->to_string(), at.text()));
  for (const TableId& id : written) {
    if (is_system_database(id.database) || options_.incomplete_tables.matches(id.to_string())) continue;
    if (asked_.insert(id).second) HW_TRY(ask_server(id, at));
    if (const auto name = find_call(statement, schemas_.catalog().server(), functions_))
      return report(id, at, "it calls the stored function " + *name);
  }
  return {};
}

TaskResult<> LoggedStatements::follow(const Effect& effect, const Coordinates& at) {
  asked_.clear();
  if (effect.verb != Effect::Verb::drop_program || !last_answer_ || at >= last_answer_->second) return {};
  return report(last_answer_->first, at,
                "a trigger, a view or a function was dropped before the server could be asked");
}

}  // namespace highwater::connect::mysql_source
