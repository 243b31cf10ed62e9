#include "connect/connectors/mysql/source/unlogged_rows.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <set>

#include "connect/connectors/mysql/schema/table_edit.h"
#include "connect/connectors/mysql/source/table.h"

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

// What ALTER TABLE has left in another form in the earlier events, although it has kept the values.
struct OtherForms {
  bool values = false;
  bool key = false;
};

// Each event has its own schema, so other forms are no gap where the table cannot be read again.
OtherForms find_other_forms(const mysql_schema::Effect& effect, const Options& options) {
  if (!effect.altered || !options.is_copy) return {};
  const capture::TablePolicy policy = options.policy_for(effect.altered->id.to_string());
  const KnownTable changed = definition_after(effect, effect.altered->id);
  if (!changed || policy.altered == capture::TablePolicy::Altered::unlisted) return {};
  const Logger silent(silent_log_sink(), "");
  const auto before = Table::create(effect.altered, options, silent), after = Table::create(changed, options, silent);
  if (!before || !after) return {};
  OtherForms found;
  found.key = !policy.is_merged &&
              capture::form_of_key(before->events().key_schema()) != capture::form_of_key(after->events().key_schema());
  const std::span<const capture::Column> earlier = before->events().value_columns();
  found.values = std::ranges::any_of(after->events().value_columns(), [&](const capture::Column& column) {
    const auto old = std::ranges::find(earlier, column.name, &capture::Column::name);
    return old != earlier.end() && capture::form_of(old->field.schema) != capture::form_of(column.field.schema);
  });
  return found;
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
  const OtherForms forms = find_other_forms(effect, options);
  // Consumers learn of a dropped column only from a row without it.
  const bool changes_values = effect.changes_values || forms.values || (effect.drops_columns && options.is_copy);
  const bool changes_key = effect.changes_key || forms.key;
  if (changes_values || effect.adds_columns || changes_key) {
    const TableId& id = effect.tables.back();
    const auto problem = [&](const char* what) {
      return fmt::format("ALTER TABLE at {} may have changed {} of {} without producing change events", at, what,
                         id.to_string());
    };
    found.push_back({id, changes_values ? TableEvent::altered_values : TableEvent::altered_columns, problem("values")});
    if (changes_key) found.push_back({id, TableEvent::changed_rows, problem("the keys")});
  }
  std::erase_if(found, [&](const UnloggedRows& rows) { return !options.captures(rows.id); });
  return found;
}

}  // namespace highwater::connect::mysql_source
