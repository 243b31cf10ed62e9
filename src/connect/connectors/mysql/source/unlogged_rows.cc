#include "connect/connectors/mysql/source/unlogged_rows.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <set>

#include "connect/connectors/mysql/schema/table_edit.h"

namespace highwater::connect::mysql_source {
namespace {

// The names under which gh-ost, pt-online-schema-change, Spirit and LHM build a table with the same rows.
bool is_online_copy(const TableId& copy, const TableId& table) {
  if (copy.database != table.database) return false;
  if (copy.table == "lhmn_" + table.table) return true;
  return std::ranges::any_of(std::array{"_gho", "_new"}, [&](const char* suffix) {
    const std::string end = "_" + table.table + suffix;
    return copy.table.ends_with(end) && copy.table.find_first_not_of('_') > copy.table.size() - end.size();
  });
}

using KnownTable = std::shared_ptr<const mysql_schema::Table>;

// These two are null if there is none.
KnownTable definition_before(const mysql_schema::Effect& effect, const TableId& id) {
  const auto found = std::ranges::find(effect.removed, id, [](const KnownTable& table) { return table->id; });
  return found == effect.removed.end() ? nullptr : *found;
}

KnownTable definition_after(const mysql_schema::Effect& effect, const TableId& id) {
  KnownTable last;
  for (const mysql_schema::TableChange& change : effect.changes)
    if (change.id == id) last = change.table;
  return last;
}

using capture::TableEvent;

// The tool may have filled the copy with other values or fewer rows, and a new unique index is known to drop some.
void add_online_copy(const mysql_schema::Effect& effect, const TableId& id, const std::string& at,
                     std::vector<UnloggedRows>& found) {
  const KnownTable old = definition_before(effect, id), copy = definition_after(effect, id);
  const std::string swap = fmt::format("An online schema change of {} at {}", id.to_string(), at);
  found.push_back(
      {id, TableEvent::rebuilt, swap + " may have changed values or left out rows without producing change events"});
  if (copy && !old->columns.empty() && (may_lose_rows(*old, *copy) || changes_key(*old, *copy)))
    found.push_back({id, TableEvent::changed_rows,
                     swap + " may have removed rows or changed their keys without producing change events"});
}

void add_moves(const mysql_schema::Effect& effect, const std::string& at, std::vector<UnloggedRows>& found) {
  std::set<TableId> unchanged;  // names that have the same rows as before
  for (const auto& [to, from] : effect.moved)
    if (to == from || (definition_before(effect, to) && is_online_copy(from, to))) unchanged.insert(to);
  // The original that a tool sets aside has no rows that consumers lack.
  const auto gets_rows = [&](const TableId& id) {
    const auto move = effect.moved.find(id);
    return move != effect.moved.end() && !unchanged.contains(move->second);
  };
  for (const auto& table : effect.removed)
    if (!table->is_sequence && !unchanged.contains(table->id) && !gets_rows(table->id))
      found.push_back(
          {table->id, TableEvent::dropped,
           fmt::format("{} was dropped or renamed at {}, and its rows get no delete events", table->id.to_string(), at),
           table});
  for (const auto& [to, from] : effect.moved) {
    if (!gets_rows(to)) continue;
    const std::string problem = fmt::format("{} became {} at {}", from.to_string(), to.to_string(), at);
    if (unchanged.contains(to)) {
      add_online_copy(effect, to, at, found);
    } else if (definition_before(effect, to)) {
      found.push_back({to, TableEvent::replaced, problem + ", and the earlier rows get no delete events"});
    } else {
      found.push_back({to, TableEvent::gained_rows, problem + ", and its existing rows were not sent to Kafka"});
    }
  }
}

}  // namespace

std::vector<UnloggedRows> find_unlogged_rows(const mysql_schema::Effect& effect, const std::string& at,
                                             const Options& options) {
  std::vector<UnloggedRows> found;
  for (const TableId& id : effect.unlogged_rows)
    found.push_back({id, effect.only_loses_rows ? TableEvent::lost_rows : TableEvent::changed_rows,
                     fmt::format("{} has changed the rows of {} at {}, and the binlog has no events for that",
                                 effect.unlogged_by, id.to_string(), at)});
  add_moves(effect, at, found);
  // Consumers learn of a dropped column only from a row without it.
  const bool changes_values = effect.changes_values || (effect.drops_columns && options.is_copy);
  if (changes_values || effect.adds_columns || effect.changes_key) {
    const TableId& id = effect.tables.back();
    const auto problem = [&](const char* what) {
      return fmt::format("ALTER TABLE at {} may have changed {} of {} without producing change events", at, what,
                         id.to_string());
    };
    found.push_back({id, changes_values ? TableEvent::altered_values : TableEvent::altered_columns, problem("values")});
    if (effect.changes_key) found.push_back({id, TableEvent::changed_rows, problem("the keys")});
  }
  std::erase_if(found, [&](const UnloggedRows& rows) { return !options.captures(rows.id); });
  return found;
}

}  // namespace highwater::connect::mysql_source
