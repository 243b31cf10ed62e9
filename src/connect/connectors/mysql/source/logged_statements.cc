#include "connect/connectors/mysql/source/logged_statements.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "connect/connectors/mysql/catalog/catalog.h"
#include "connect/connectors/mysql/schema/names.h"
#include "connect/connectors/mysql/schema/tokens.h"

namespace highwater::connect::mysql_source {
namespace {

using mysql_schema::Effect;

// Empty if a change of the table changes no other.
TaskResult<std::string> find_indirect_writes(mysql::Connection& connection, const TableId& id) {
  HW_ASSIGN(const bool is_view, mysql_catalog::is_view(connection, id.database, id.table));
  if (is_view) return "it is a view";
  HW_ASSIGN(const bool has_triggers, mysql_catalog::has_triggers(connection, id.database, id.table));
  if (has_triggers) return "it has triggers";
  HW_ASSIGN(const bool is_certain, mysql_catalog::sees_triggers(connection, id.database, id.table));
  return is_certain ? "" : "the user needs the TRIGGER privilege to see whether it has triggers";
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
  return incremental_.on_unknown_write(fmt::format(
      "The binlog has a change of {} at or before {} as a statement, which may also have changed a captured "
      "table: {}. Every session needs binlog_format=ROW",
      id.to_string(), at.text(), reason));
}

TaskResult<std::string> LoggedStatements::ask_server(const TableId& id) {
  if (const auto known = asked_.find(id); known != asked_.end()) return known->second;
  HW_ASSIGN(mysql::Connection connection, open_database(options_, context_));
  HW_ASSIGN(const std::string reason, find_indirect_writes(connection, id));
  HW_ASSIGN(functions_, mysql_catalog::list_functions(connection));
  for (std::string& name : functions_) name = mysql_schema::lower_case(name);
  std::ranges::sort(functions_);
  HW_ASSIGN(const Position end, read_log_end(connection));
  last_answer_ = {id, end.at};
  return asked_[id] = reason;
}

TaskResult<> LoggedStatements::check(const Statement& statement, const Effect& effect, const Coordinates& at) {
  const auto problem = [&](const std::string& tables) {
    return fmt::format(
        "The binlog has a change of {} at {} as a statement, without its rows. Every session needs binlog_format=ROW",
        tables, at.text());
  };
  std::vector<TableId> written = effect.tables;
  std::erase_if(written, [&](const TableId& id) { return !may_write(id, effect); });
  if (written.empty()) return incremental_.on_unknown_write(problem("unknown tables"));
  for (const TableId& id : written) {
    if (options_.captures(id))
      HW_TRY(incremental_.on_event(id, capture::TableEvent::unlogged_write, problem(id.to_string())));
    if (is_system_database(id.database) || options_.incomplete_tables.matches(id.to_string())) continue;
    for (const TableId& child : cascades_.children_of(id))
      HW_TRY(
          incremental_.on_event(child, capture::TableEvent::cascaded,
                                problem(fmt::format("{}, which cascades to {},", id.to_string(), child.to_string()))));
    HW_ASSIGN(const std::string reason, ask_server(id));
    if (!reason.empty()) {
      HW_TRY(report(id, at, reason));
    } else if (const auto name = find_call(statement, schemas_.catalog().server(), functions_)) {
      HW_TRY(report(id, at, "it calls the stored function " + *name));
    }
  }
  return {};
}

TaskResult<> LoggedStatements::follow(const Effect& effect, const Coordinates& at) {
  asked_.clear();
  if (effect.verb != Effect::Verb::drop_program || !last_answer_ || at >= last_answer_->second) return {};
  return report(last_answer_->first, at,
                "a trigger, a view or a function was dropped before the connector could check whether this statement "
                "changed captured tables through it, so changes may have been missed");
}

}  // namespace highwater::connect::mysql_source
