#include "sql/server/migrated_tables.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "common/io/linux/wait.h"
#include "sql/runtime/query_properties.h"

namespace highwater::sql {

std::string migration_failure(const Session& session, const PersistentQuery& query) {
  const TableChange& change = query.change;
  if (!query.is_frozen) return {};
  const Engine& engine = session.engine();
  const bool is_lost = change.kind == TableChange::Kind::lost;
  // A successor may have been planned without the column.
  if (query.successor && engine.find_change(query.latest()).kind < TableChange::Kind::converted) return {};
  std::string refusal = session.backend.replacements.refusal(query.id);
  if (const PersistentQuery* own = engine.query_of(change.table); own != nullptr && engine.awaits_table(query))
    refusal = session.backend.replacements.refusal(own->id);
  if (!is_lost && refusal.empty()) return {};
  if (!session.rights().to_describe(query) || !session.rights().to_read(*query.plan))
    return "An upstream query cannot follow a change of its database.";
  if (!is_lost) return refusal;
  return fmt::format("{} uses the column {} of {}, which the database no longer has. Replace or drop it.",
                     quote_identifier(query.target->name), quote_identifier(change.column),
                     quote_identifier(change.table));
}

std::string find_changed_column(const Source& table, const std::optional<std::set<std::string>>& names,
                                const Engine& engine) {
  const SourcePtr present = engine.present_form_of(table);
  if (!present || present->described.empty()) return {};
  for (const Column& column : table.columns) {
    const Column* now = present->find(column.name);
    const bool is_same = now != nullptr && is_same_column(*now, column) && now->role == column.role &&
                         now->type == column.type && now->type.database_type().kind == column.type.database_type().kind;
    if (!is_same && (column.role == ColumnRole::key || !names || names->contains(column.name))) return column.name;
  }
  for (const Column& key : present->columns_of(RecordPart::key))
    if (const Column* before = table.find(key.name); before == nullptr || before->role != ColumnRole::key)
      return key.name;
  return {};
}

void await_present_columns(Session& session, const Query& query) {
  constexpr kafka::Milliseconds rebuild_check{10};
  if (property_or(session.overrides, recency_property, "") != "true" || session.read_point->held() ||
      session.read_stage == ReadStage::fetch)
    return;
  Backend& backend = session.backend;
  std::set<std::string> names, topics;
  for (const Relation& from : named_sources(query)) {
    const SourcePtr table = session.engine().catalog().find_source(from.name);
    if (!table || table->described.empty() || !require(*session.user, api::AclOperation::read, table->topic)) continue;
    names.insert(table->name);
    topics.insert(table->topic);
  }
  const Instant deadline = io::deadline_after(backend.settings.pull_timeout);
  if (names.empty() || !backend.captures.await_present(topics, deadline)) return;
  const auto is_pending = [&](const std::string& name) {
    const Engine& engine = session.engine();
    const PersistentQuery* own = engine.query_of(name);
    return own != nullptr && engine.described_source(name) != engine.catalog().find_source(name) &&
           backend.replacements.refusal(own->id).empty();
  };
  const kafka::BlockingScope blocking;
  for (session.state = backend.commands.state(); std::ranges::any_of(names, is_pending) && !io::has_passed(deadline);
       session.state = backend.commands.state())
    io::wait_until(io::deadline_after(rebuild_check));
}

}  // namespace highwater::sql
