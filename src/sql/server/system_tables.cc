#include "sql/server/system_tables.h"

#include <algorithm>
#include <set>

#include "sql/pgwire/catalog/system_catalog.h"
#include "sql/server/conditions.h"
#include "sql/server/statements.h"

namespace highwater::sql {
namespace {

std::optional<pg::Snapshot::Answer> answer_of(const Session& session, const Source& source) {
  const bool has_answer = source.kind == SourceKind::table || source.is_view;
  const PersistentQuery* query = has_answer ? session.engine().query_of(source.name) : nullptr;
  if (query == nullptr) return std::nullopt;
  AnswerCheck::Summary summary = AnswerCheck(session, {&query, 1}).summary();
  return pg::Snapshot::Answer{summary.age_ms, std::move(summary.text)};
}

SqlResult<void> add_sources(const Session& session, bool needs_rights, pg::Snapshot& snapshot) {
  HW_ASSIGN(const std::vector<SourcePtr> sources, session.rights().visible_sources());
  std::vector<std::string> topics;
  for (const SourcePtr& source : needs_rights ? sources : std::vector<SourcePtr>()) topics.push_back(source->topic);
  const auto reads = session.user->may_each(api::AclOperation::read, api::AclResource::topic, topics);
  const auto writes = session.user->may_each(api::AclOperation::write, api::AclResource::topic, topics);
  if (!reads || !writes) return unavailable((reads ? writes : reads).error().text);
  const Engine& engine = session.engine();
  for (const std::string& schema : engine.catalog().schemas) snapshot.add_schema(schema, engine.schema_owner(schema));
  std::set<std::string> readable;
  for (std::size_t i = 0; i < sources.size(); ++i) {
    const std::string& name = sources[i]->name;
    if (needs_rights && (*reads)[i]) readable.insert(name);
    snapshot.add({.source = sources[i],
                  .may_read = readable.contains(name),
                  .may_write = needs_rights && (*writes)[i],
                  .inputs = sources[i]->is_view ? engine.inputs_of(name) : std::set<std::string>(),
                  .defined_indexes = engine.catalog().indexes_of(name)},
                 engine.source_owner(name));
  }
  HW_ASSIGN(const auto views, session.rights().visible_views());
  for (const auto& view : views) {
    const std::string& name = view->shape->name;
    snapshot.add({.source = view->shape,
                  .may_read = needs_rights && std::ranges::includes(readable, engine.catalog().sources_behind(name)),
                  .view = view,
                  .inputs = view->inputs},
                 engine.source_owner(name));
  }
  HW_ASSIGN(const DefinedFunctions functions, session.visible_functions());
  snapshot.add(functions);
  snapshot.answer_of = std::bind_front(answer_of, session);
  snapshot.hides_sources = sources.size() < session.engine().catalog().sources.size();
  if (needs_rights) {
    HW_ASSIGN(snapshot.may_create, is_granted(session.require_command_permission()));
  }
  return {};
}

}  // namespace

SqlResult<void> open_system_catalog(Session& session, const Statement& statement, const Properties& settings) {
  if (session.system || statement.kind != StatementKind::select) return {};
  const pg::CatalogUse use = pg::catalog_use(*statement.query, session.engine().catalog());
  if (use == pg::CatalogUse::none) return {};
  pg::Snapshot snapshot(settings);
  if (use >= pg::CatalogUse::sources) {
    HW_TRY(session.refresh());
    HW_TRY(add_sources(session, use == pg::CatalogUse::rights, snapshot));
  }
  session.system = std::make_shared<pg::SystemCatalog>(*statement.query, std::move(snapshot));
  return {};
}

SqlResult<void> check_named_sources(Session& session, const Statement& statement) {
  const auto defined = [&]() -> const Catalog& { return session.engine().catalog(); };
  std::vector<Relation> named =
      statement.query ? named_sources(*statement.query) : std::vector<Relation>{{statement.name}};
  if (session.system) std::erase_if(named, [&](const Relation& it) { return pg::names_system_table(it, defined()); });
  if (!std::ranges::all_of(named, [&](const Relation& it) { return defined().sources.contains(it.name); })) {
    HW_TRY(session.refresh());
    HW_TRY(create_processing_log_stream(session, statement));
  }
  if (!session.system) return session.rights().check_names(statement);
  for (const NameUse& input : statement.inputs)
    if (defined().views.contains(input.name)) HW_TRY(session.rights().require_relation(input.name, statement.position));
  for (const Relation& source : named) HW_TRY(session.rights().require_source(source.name, source.position));
  return {};
}

}  // namespace highwater::sql
