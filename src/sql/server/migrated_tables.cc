#include "sql/server/migrated_tables.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "common/io/linux/wait.h"
#include "sql/runtime/query_properties.h"
#include "sql/server/source_tables.h"

namespace highwater::sql {
namespace {

constexpr kafka::Milliseconds catalog_check{10};
constexpr kafka::Milliseconds new_table_wait{10'000};

}  // namespace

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
  return fmt::format("{} uses the column {} of {}, which the database has dropped. Replace or drop it.",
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

void await_new_tables(Session& session, const Query& query) {
  Backend& backend = session.backend;
  if (session.engine().catalog().databases.empty()) return;
  const Instant deadline = io::deadline_after(new_table_wait);
  for (const Relation& from : named_sources(query)) {
    const LogStatePtr before = session.state;
    const Catalog& catalog = before->engine.catalog();
    const DatabaseSource* source = catalog.has_relation(from.name) ? nullptr : source_of_table(catalog, from.name);
    if (source == nullptr) continue;
    // One request covers all tables of a connector.
    for (const SourcePtr& table : tables_of(*source, catalog)) {
      if (!backend.captures.as_of(table->topic) || !require(*session.user, api::AclOperation::read, table->topic))
        continue;
      static_cast<void>(backend.captures.await_present({table->topic}, deadline));
      break;
    }
    const auto is_due = [&] {
      const auto adds = [](const SourceStep& step) { return step.statement.starts_with("CREATE"); };
      const auto present = session.engine().catalog().databases.find(source->name);
      return !session.engine().catalog().has_relation(from.name) &&
             present != session.engine().catalog().databases.end() &&
             std::ranges::any_of(plan_source_tables(*present->second, session.engine(), backend.captures.definitions()),
                                 adds);
    };
    const kafka::BlockingScope blocking;
    for (session.state = backend.commands.state(); is_due() && !io::has_passed(deadline);
         session.state = backend.commands.state())
      io::wait_until(io::deadline_after(catalog_check));
  }
}

void await_present_columns(Session& session, const Query& query) {
  await_new_tables(session, query);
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
    io::wait_until(io::deadline_after(catalog_check));
}

}  // namespace highwater::sql
