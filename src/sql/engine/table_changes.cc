// The part of the engine that applies a new definition of a captured table, and finds the queries that it outdates.
#include <algorithm>
#include <set>

#include "sql/engine/captured_types.h"
#include "sql/engine/engine.h"
#include "sql/engine/shared_tables.h"
#include "sql/engine/source_rules.h"

namespace highwater::sql {
namespace {

// The command has only the stored members.
SourcePtr with_columns_of(const Source& table, const Source& changed) {
  const auto result = std::make_shared<Source>(table);
  result->columns = changed.columns;
  result->shown = changed.shown;
  result->absent = changed.absent;
  result->described = changed.described;
  result->described_ms = changed.described_ms;
  result->timestamp_column = changed.timestamp_column;
  return result;
}

// A table's own query gives the other columns their right values after the database has dropped one.
SourcePtr with_dropped_columns(const Source& read, const Source& current) {
  const auto result = std::make_shared<Source>(current);
  for (const Column& column : read.columns)
    if (column.role != ColumnRole::key && current.find(column.name) == nullptr) result->columns.push_back(column);
  return result;
}

}  // namespace

SourcePtr Engine::described_source(const std::string& name) const {
  const auto found = described_.find(name);
  return found != described_.end() ? found->second : latest_source(name);
}

SqlResult<Applied> Engine::change_table(const Source& changed) {
  const std::string& name = changed.name;
  const SourcePtr latest = latest_source(name);
  if (!latest) return Applied{};
  // A stored command without a definition has the labels, collations and microseconds of some events.
  if (changed.described.empty()) {
    for (auto* sources : {&catalog_.sources, &next_sources_})
      if (const auto found = sources->find(name); found != sources->end())
        if (std::optional<Source> table = with_new_types(*found->second, changed.columns))
          found->second = std::make_shared<Source>(std::move(*table));
    return Applied{};
  }
  const SourcePtr table = with_columns_of(*latest, changed);
  HW_TRY(check_source(*table));
  described_.erase(name);
  if (query_of(name) != nullptr && !stores_same_rows(*latest, *table)) {
    described_[name] = table;
  } else {
    (next_sources_.contains(name) ? next_sources_ : catalog_.sources)[name] = table;
    rebind_views(name);
  }
  return Applied{.topics = {table->topic}};
}

bool Engine::has_captured_input(const Source& source) const {
  std::set<std::string_view> visited;
  for (std::vector<const Source*> pending{&source}; !pending.empty();) {
    const Source& next = *pending.back();
    pending.pop_back();
    if (next.has_envelope) return true;
    const PersistentQuery* writer = next.is_view && visited.insert(next.name).second ? query_of(next.name) : nullptr;
    if (writer == nullptr) continue;
    for (const AliasedSource& read : writer->latest().plan->analysis.sources) pending.push_back(read.source.get());
  }
  return false;
}

TableChange Engine::find_change(const PersistentQuery& query) const {
  TableChange worst;
  for (const auto& [alias, read] : query.plan->analysis.sources) {
    SourcePtr current = read->has_envelope || read->is_view ? present_form_of(*read) : nullptr;
    if (!current || current == read) continue;
    if (query.kind == PersistentQuery::Kind::source_table) current = with_dropped_columns(*read, *current);
    if (std::string column = find_other_form(*query.plan, *current);
        !column.empty() && worst.kind < TableChange::Kind::converted)
      worst = {TableChange::Kind::converted, read->name, std::move(column)};
    if (read->has_envelope && current->described.empty()) continue;
    if (TableChange change = find_table_change(*query.plan, *read, *current);
        change.kind > worst.kind && has_captured_input(*current))
      worst = std::move(change);
  }
  return worst;
}

bool Engine::awaits_table(const PersistentQuery& query) const {
  return std::ranges::any_of(query.latest().plan->analysis.sources, [&](const AliasedSource& read) {
    const PersistentQuery* own = read.source->has_envelope ? query_of(read.source->name) : nullptr;
    return own != nullptr && own->id != query.id &&
           (described_.contains(read.source->name) || own->is_being_replaced());
  });
}

void Engine::note_table_changes() {
  using enum TableChange::Kind;
  std::erase_if(described_, [this](const auto& entry) { return !catalog_.sources.contains(entry.first); });
  for (auto& [id, query] : queries_) {
    query.change = find_change(query);
    query.is_frozen =
        query.change.kind > widened || (query.change.kind == widened && (query.successor || awaits_table(query)));
  }
}

}  // namespace highwater::sql
