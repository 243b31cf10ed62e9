#include "sql/server/rights.h"

#include <fmt/core.h>

#include <algorithm>

#include "service/host/group_account.h"
#include "service/host/owner_rights.h"
#include "sql/runtime/cluster.h"
#include "sql/runtime/persistent_queries.h"

namespace highwater::sql {
namespace {

using api::AclOperation;

std::unexpected<Error> hidden_from(const services::User& user, std::string_view topics) {
  return std::unexpected(Error{ErrorKind::denied, fmt::format("{} needs DESCRIBE on {}.", user.principal(), topics)});
}

// An index belongs to its view. Empty for an unknown index.
std::string changed_relation(const Statement& statement, const Catalog& catalog) {
  if (statement.kind != StatementKind::drop_index) return statement.name;
  const auto found = catalog.indexes.find(statement.name);
  return found == catalog.indexes.end() ? "" : found->second->view;
}

}  // namespace

SqlResult<bool> is_granted(const SqlResult<void>& checked) {
  if (checked || checked.error().kind == ErrorKind::denied) return checked.has_value();
  return std::unexpected(checked.error());
}

SqlResult<std::set<std::string>> describable_topics(const services::User& user,
                                                    const std::vector<std::string>& topics) {
  const auto allowed = user.may_each(AclOperation::describe, api::AclResource::topic, topics);
  if (!allowed) return unavailable(allowed.error().text);
  std::set<std::string> kept;
  for (std::size_t i = 0; i < topics.size(); ++i)
    if ((*allowed)[i]) kept.insert(topics[i]);
  return kept;
}

SqlResult<bool> is_or_is_in(const services::User& user, const std::string& owner) {
  const Result<bool> acts = services::acts_for(user, owner);
  if (!acts) return unavailable(acts.error().text);
  return *acts;
}

std::vector<services::Permission> permissions_of(const PersistentQuery& query) {
  std::vector<services::Permission> all;
  for (const auto& [alias, source] : query.plan->analysis.sources)
    all.push_back({AclOperation::read, api::AclResource::topic, source->topic});
  if (query.kind != PersistentQuery::Kind::source_table)
    all.push_back({AclOperation::write, api::AclResource::topic, query.target->topic});
  return all;
}

SqlResult<std::vector<SourcePtr>> Rights::visible_sources() const {
  std::vector<std::string> topics;
  for (const auto& [name, source] : engine_.catalog().sources) topics.push_back(source->topic);
  HW_ASSIGN(const std::set<std::string> allowed, describable_topics(user_, topics));
  std::vector<SourcePtr> visible;
  for (const auto& [name, source] : engine_.catalog().sources)
    if (allowed.contains(source->topic)) visible.push_back(source);
  return visible;
}

SqlResult<std::vector<std::shared_ptr<const PlainView>>> Rights::visible_views() const {
  std::vector<std::shared_ptr<const PlainView>> visible;
  if (engine_.catalog().views.empty()) return visible;
  HW_ASSIGN(const std::vector<SourcePtr> sources, visible_sources());
  std::set<std::string> names;
  for (const SourcePtr& source : sources) names.insert(source->name);
  for (const auto& [name, view] : engine_.catalog().views)
    if (std::ranges::includes(names, engine_.catalog().sources_behind(name))) visible.push_back(view);
  return visible;
}

SqlResult<void> Rights::require_relation(const std::string& name, Position position) const {
  if (!engine_.catalog().views.contains(name)) {
    HW_TRY(require_source(name, position));
    return {};
  }
  for (const std::string& source : engine_.catalog().sources_behind(name)) {
    const std::string& topic = engine_.catalog().sources.at(source)->topic;
    HW_ASSIGN(const bool is_visible, is_granted(require(user_, AclOperation::describe, topic)));
    if (!is_visible) return hidden_from(user_, "the topics behind " + quote_identifier(name));
  }
  return {};
}

SqlResult<SourcePtr> Rights::require_source(const std::string& name, Position position) const {
  if (SourcePtr source = engine_.catalog().find_source(name)) {
    HW_ASSIGN(const bool is_visible, is_granted(require(user_, AclOperation::describe, source->topic)));
    if (is_visible) return source;
    return hidden_from(user_, "the topic of " + quote_identifier(name));
  }
  if (engine_.catalog().views.contains(name)) return engine_.catalog().require_source(name, position);
  HW_ASSIGN(const std::vector<SourcePtr> sources, visible_sources());
  Catalog visible;
  for (const SourcePtr& source : sources) visible.sources[source->name] = source;
  return visible.require_source(name, position);
}

SqlResult<void> Rights::check_query_id(const Statement& statement) const {
  if (const auto found = engine_.queries().find(statement.name); found != engine_.queries().end())
    return to_describe(found->second);
  HW_ASSIGN(const std::vector<SourcePtr> sources, visible_sources());
  std::set<std::string> topics;
  for (const SourcePtr& source : sources) topics.insert(source->topic);
  std::vector<std::string_view> ids;
  for (const auto& [id, query] : engine_.queries())
    if (std::ranges::all_of(query.topics(), [&](const std::string& topic) { return topics.contains(topic); }))
      ids.emplace_back(id);
  return invalid(fmt::format("Unknown query id {}.{}", statement.name, suggest_name(statement.name, ids)),
                 statement.position);
}

SqlResult<void> Rights::check_names(const Statement& statement) const {
  if (user_.is_anonymous()) return {};
  if (statement.inner) return check_names(*statement.inner);
  const StatementKind kind = statement.kind;
  if (kind == StatementKind::explain || (controls_queries(kind) && !statement.all)) return check_query_id(statement);
  if (kind == StatementKind::create_index) return require_relation(statement.name, statement.position);
  if (kind == StatementKind::drop_index) {
    const std::string view = changed_relation(statement, engine_.catalog());
    if (view.empty()) return {};
    HW_ASSIGN(const bool is_visible, is_granted(require_relation(view, statement.position)));
    return is_visible ? SqlResult<void>() : hidden_from(user_, "the topic behind " + quote_identifier(statement.name));
  }
  if (names_source(kind) || changes_view(kind)) {
    const bool creates = kind == StatementKind::create_source || kind == StatementKind::create_as_select ||
                         kind == StatementKind::create_view;
    const bool exists = engine_.catalog().has_relation(statement.name);
    if (exists || (!creates && !statement.conditional)) HW_TRY(require_relation(statement.name, statement.position));
    if (exists && statement.conditional) return {};  // the engine does not look at the query
  }
  if (!statement.query) return {};
  for (const NameUse& input : statement.inputs)
    if (engine_.catalog().views.contains(input.name)) HW_TRY(require_relation(input.name, statement.position));
  for (const Relation& input : named_sources(*statement.query)) HW_TRY(require_relation(input.name, input.position));
  return {};
}

// A member counts only while the query is held, and if she may write its result. Otherwise a DENY is meant for her.
SqlResult<bool> Rights::is_own(const PersistentQuery& query) const {
  if (!services::is_group(query.creator)) return query.creator == user_.principal();
  if (running_ == nullptr || running_->report(query).hold_reason.empty()) return false;
  HW_ASSIGN(const bool may_write, is_granted(require(user_, AclOperation::write, query.target->topic)));
  return may_write ? is_or_is_in(user_, query.creator) : false;
}

// The owner must be able to learn why it was paused.
SqlResult<void> Rights::to_describe(const PersistentQuery& query) const {
  if (query.creator == user_.principal()) return {};
  for (const std::string& topic : query.topics()) {
    HW_ASSIGN(const bool is_visible, is_granted(require(user_, AclOperation::describe, topic)));
    if (is_visible) continue;
    HW_ASSIGN(const bool is_owner, is_own(query));
    if (is_owner) break;
    return hidden_from(user_, "all topics of the query");
  }
  return {};
}

SqlResult<void> Rights::to_read(const Plan& plan) const {
  for (const auto& [alias, source] : plan.analysis.sources) HW_TRY(require(user_, AclOperation::read, source->topic));
  return {};
}

SqlResult<void> Rights::to_run(const PersistentQuery& query) const {
  for (const services::Permission& needed : permissions_of(query))
    HW_TRY(require(user_, needed.operation, needed.name));
  return {};
}

SqlResult<void> Rights::to_control(const PersistentQuery& query, StatementKind kind) const {
  // An owner who has lost a right can still end the query.
  if (kind != StatementKind::resume && query.creator == user_.principal()) return {};
  HW_TRY(to_describe(query));
  if (kind == StatementKind::resume || query.kind == PersistentQuery::Kind::source_table) return to_run(query);
  return require(user_, AclOperation::write, query.target->topic);
}

// The engine would list their ids.
SqlResult<void> Rights::check_no_hidden_users(const std::string& name) const {
  const auto check = [&](const SqlResult<void>& seen, std::string_view what) -> SqlResult<void> {
    HW_ASSIGN(const bool is_visible, is_granted(seen));
    if (is_visible) return {};
    return invalid(
        fmt::format("Cannot drop {} while a {} that you may not see uses it.", quote_identifier(name), what));
  };
  for (const auto& [id, query] : engine_.queries())
    if (query.uses(name) || query.inputs.contains(name) || query.latest().inputs.contains(name))
      HW_TRY(check(to_describe(query), "query"));
  for (const auto& [reader, view] : engine_.catalog().views)
    if (view->inputs.contains(name)) HW_TRY(check(require_relation(reader, {}), "view"));
  return {};
}

SqlResult<void> Rights::to_change(const Statement& statement) const {
  const StatementKind kind = statement.kind;
  if (controls_queries(kind)) {
    for (const auto& [id, query] : engine_.queries())
      if (query.kind != PersistentQuery::Kind::source_table && (statement.all || id == statement.name))
        HW_TRY(to_control(query, kind));
    return {};
  }
  if (kind == StatementKind::drop_view) return check_no_hidden_users(statement.name);
  const bool drops = kind == StatementKind::drop_source;
  const bool alters = kind == StatementKind::alter_source || kind == StatementKind::rename_view || changes_index(kind);
  const SourcePtr source = engine_.catalog().find_source(changed_relation(statement, engine_.catalog()));
  if (!source || (!drops && !alters && !statement.or_replace)) return {};
  const std::string owner = engine_.source_owner(source->name);
  HW_ASSIGN(const bool is_owner, is_or_is_in(user_, owner));
  if (source->derived || (!owner.empty() && !is_owner)) HW_TRY(require(user_, AclOperation::write, source->topic));
  if (const PersistentQuery* own = engine_.query_of(source->name)) HW_TRY(to_control(*own, StatementKind::terminate));
  return drops ? check_no_hidden_users(source->name) : SqlResult<void>();
}

}  // namespace highwater::sql
