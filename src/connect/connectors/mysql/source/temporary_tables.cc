#include "connect/connectors/mysql/source/temporary_tables.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "connect/connectors/capture/remedies.h"
#include "connect/connectors/mysql/schema/names.h"

namespace highwater::connect::mysql_source {
namespace {

using mysql_schema::Effect;

constexpr std::size_t max_tables = 1000;  // each offset lists them

}  // namespace

TemporaryTable TemporaryTables::key(const Statement& statement, const TableId& id) const {
  if (dialect_.lower_case_table_names == 0) return {statement.server_id, statement.thread, id.database, id.table};
  return {statement.server_id, statement.thread, mysql_schema::lower_case(id.database),
          mysql_schema::lower_case(id.table)};
}

bool TemporaryTables::rename(const Statement& statement, const TableId& from, const TableId& to) {
  if (tables_.erase(key(statement, from)) == 0) return false;
  tables_.insert(key(statement, to));
  return true;
}

TaskResult<bool> TemporaryTables::follow(const Statement& statement, const Coordinates& at) {
  if (tables_.empty() && !statement.is_thread_specific) return false;
  const auto effect = mysql_schema::Catalog(dialect_).apply(statement.sql, statement.session);
  if (!effect || effect->tables.empty()) return false;
  const std::vector<TableId>& named = effect->tables;
  if (effect->verb == Effect::Verb::create_temporary) {
    tables_.insert(key(statement, named.front()));
    if (tables_.size() > max_tables) HW_TRY(forget_one(at));
    return true;
  }
  if (effect->verb == Effect::Verb::drop_temporary) {
    for (const TableId& id : named) tables_.erase(key(statement, id));
    return true;
  }
  // MySQL's RENAME TABLE does not see temporary tables.
  if (effect->verb == Effect::Verb::rename && dialect_.mariadb) {
    std::size_t renamed = 0;
    for (std::size_t i = 0; i + 1 < named.size(); i += 2)
      if (rename(statement, named[i], named[i + 1])) renamed += 2;
    if (renamed > 0 && renamed < named.size()) HW_TRY(refuse_if_captured(*effect, at));
    return renamed == named.size();
  }
  if (effect->verb == Effect::Verb::alter || effect->kind == Effect::Kind::truncate)
    return follow_change(statement, *effect);
  if (!statement.is_thread_specific) return false;
  if (effect->original && has(statement, *effect->original)) {
    HW_TRY(refuse_if_captured(*effect, at));
    return true;
  }
  return effect->kind == Effect::Kind::dml && effect->unknown.empty() &&
         std::ranges::all_of(named, [&](const TableId& id) { return has(statement, id); });
}

bool TemporaryTables::follow_change(const Statement& statement, const Effect& effect) {
  const TableId& id = effect.tables.front();
  if (!statement.is_thread_specific) {
    // The restart of a server that this one replicates is not in the binlog.
    tables_.erase(key(statement, id));
    return false;
  }
  return rename(statement, id, effect.tables.back());
}

bool TemporaryTables::may_be_unknown(const Statement& statement, const Effect& effect) const {
  if (last_older_thread_ != 0 && statement.server_id == first_server_id_ && statement.thread > last_older_thread_)
    return false;
  if (effect.verb == Effect::Verb::rename) return dialect_.mariadb;
  return statement.is_thread_specific && (effect.verb == Effect::Verb::alter || effect.kind == Effect::Kind::truncate);
}

TaskResult<> TemporaryTables::report(const TableId& id, std::string problem, std::string_view remedy) {
  problem += ". Every session needs binlog_format=ROW";
  if (decide(capture::TableEvent::unrecoverable, capture::HasKey::yes, options_.policy_for(id.to_string())).stops)
    return fatal(fmt::format("{}; then {}", problem, remedy));
  gaps_.push_back({id.to_string(), std::move(problem)});
  return {};
}

// Statements on a forgotten table count as those on a real one, which matters only if that name is captured.
TaskResult<> TemporaryTables::forget_one(const Coordinates& at) {
  const auto other = std::ranges::find_if(
      tables_, [&](const TemporaryTable& table) { return !options_.reads({table.database, table.table}); });
  if (other != tables_.end()) {
    tables_.erase(other);
    return {};
  }
  const TemporaryTable oldest = std::move(tables_.extract(tables_.begin()).value());
  const TableId id{oldest.database, oldest.table};
  return report(id,
                fmt::format("At {}, the binlog has more than {} temporary tables with the same names as captured "
                            "tables, such as {}, which is more than the connector can track",
                            at.text(), max_tables, id.to_string()),
                "edit the connector's offset so that it has only the fields \"file\" and \"pos\"");
}

TaskResult<> TemporaryTables::refuse_if_captured(const Effect& effect, const Coordinates& at) {
  for (const TableId& id : effect.tables)
    if (options_.reads(id))
      HW_TRY(report(id,
                    fmt::format("The statement at {} names {}, and uses both temporary and other tables, so the "
                                "connector cannot determine its effect on the captured table",
                                at.text(), id.to_string()),
                    capture::reset_remedy));
  return {};
}

}  // namespace highwater::connect::mysql_source
