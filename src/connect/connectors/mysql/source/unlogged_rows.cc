#include "connect/connectors/mysql/source/unlogged_rows.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <set>

#include "common/foundation/base/try.h"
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

// The tools leave out the rows that a new unique index refuses, which only a truncate event can show.
bool keeps_rows(const mysql_schema::Effect& effect, const TableId& from, const TableId& to, const Options& options) {
  const KnownTable old = definition_before(effect, to), copy = definition_after(effect, to);
  return old && is_online_copy(from, to) &&
         (options.skips('t') || !copy || old->columns.empty() || !may_lose_rows(*old, *copy));
}

// The tool's ALTER TABLE was of the copy.
bool reads_online_copy(const mysql_schema::Effect& effect, const TableId& id, const Options& options,
                       const Logger& log) {
  const KnownTable old = definition_before(effect, id), copy = definition_after(effect, id);
  if (options.altered_tables.matches(id.to_string())) return true;
  return (!copy || changes_values(*old, *copy)) &&
         options.reads_altered(id.to_string(), capture::HasKey{!old->key.empty()}, log);
}

}  // namespace

TaskResult<Replacement> find_replacement(const mysql_schema::Effect& effect, const std::string& at,
                                         CanReadAgain can_read, const Options& options, const Logger& log) {
  for (const TableId& id : effect.unlogged_rows) {
    if (!options.captures(id)) continue;
    const std::string problem =
        fmt::format("{} has changed the rows of {} at {}, and the binlog has no events for that", effect.unlogged_by,
                    id.to_string(), at);
    HW_TRY(effect.only_loses_rows ? options.report_removed_rows(id.to_string(), problem, log)
                                  : options.report_gap(id.to_string(), problem, log));
  }
  std::set<TableId> unchanged;
  for (const auto& [to, from] : effect.moved)
    if (to == from || keeps_rows(effect, from, to, options)) unchanged.insert(to);
  Replacement replacement;
  for (const auto& table : effect.removed) {
    if (!options.captures(table->id) || table->is_sequence || unchanged.contains(table->id)) continue;
    const std::string name = table->id.to_string();
    const std::string problem = fmt::format("{} was dropped or renamed at {}", name, at);
    HW_ASSIGN(const bool truncates, options.truncates(name, problem, log));
    if (truncates) replacement.emptied.push_back(table);
  }
  // Without a snapshot and without truncates, the topics only add up the changes.
  const bool wants_rows = options.snapshot_mode != "no_data" || !options.skips('t');
  for (const auto& [to, from] : effect.moved) {
    if (!options.captures(to) || unchanged.contains(from)) continue;
    const std::string event = fmt::format("{} became {}", from.to_string(), to.to_string());
    if (!wants_rows || unchanged.contains(to)) {
      log.info("{}; its existing rows get no events", event);
    } else if (options.repairs(to.to_string(), event, log)) {
      replacement.filled.push_back(to);
    }
    if (unchanged.contains(to) && reads_online_copy(effect, to, options, log)) replacement.filled.push_back(to);
  }
  if ((effect.changes_values || effect.adds_columns) && options.captures(effect.tables.back())) {
    const TableId& id = effect.tables.back();
    const KnownTable altered = definition_after(effect, id);
    const capture::HasKey key{altered && !altered->key.empty()};
    const bool is_listed = options.altered_tables.matches(id.to_string());
    if (effect.only_adds_defaults && can_read == CanReadAgain::no && !is_listed) {
      log.warn("The old rows of {} get no events for the column that was added at {}; later events state its default",
               id.to_string(), at);
    } else if (effect.changes_values ? options.reads_altered(id.to_string(), key, log) : is_listed) {
      replacement.filled.push_back(id);
    }
  }
  return replacement;
}

}  // namespace highwater::connect::mysql_source
