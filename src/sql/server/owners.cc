#include "sql/server/owners.h"

#include <fmt/core.h>

#include <algorithm>

#include "service/host/cluster_user.h"
#include "sql/catalog/database_source.h"
#include "sql/runtime/cluster.h"
#include "sql/server/rights.h"

namespace highwater::sql {
namespace {

using services::OwnerGrants;
using services::Permission;

constexpr kafka::Milliseconds replay_interval{20};
constexpr kafka::Milliseconds shortest_interval{100};

// An owner without credentials, who has every permission that the ACLs do not certainly withhold.
class StoredOwner final : public services::User {
 public:
  StoredOwner(services::OwnerRights& rights, OwnerGrants grants) : rights_(rights), grants_(std::move(grants)) {
    grants_.grants.clear();
  }

  bool is_anonymous() const override { return false; }
  const std::string& principal() const override { return grants_.principal; }
  const std::string& id() const override { return grants_.principal; }
  kafka::Config client_config(kafka::Config /*base*/) const override { return {}; }
  std::optional<bool> may_cached(const Permission& /*permission*/) const override { return std::nullopt; }

  Result<bool> may(const Permission& permission) const override {
    OwnerGrants wanted = grants_;
    wanted.grants.push_back({permission.operation, permission.resource, std::string(permission.name)});
    HW_ASSIGN(const auto loss, rights_.find_loss(wanted));
    return !loss;
  }

  Result<std::vector<bool>> may_each(api::AclOperation operation, api::AclResource resource,
                                     std::span<const std::string> names) const override {
    std::vector<bool> all;
    for (const std::string& name : names) {
      HW_ASSIGN(const bool is_allowed, may({operation, resource, name}));
      all.push_back(is_allowed);
    }
    return all;
  }

 private:
  services::OwnerRights& rights_;
  OwnerGrants grants_;
};

std::unexpected<Error> refusal(std::string text) { return std::unexpected(Error{ErrorKind::denied, std::move(text)}); }

Submission owner_change(const std::string& query_id, std::string owner, Json grants) {
  return {fmt::format("owner/{}/alter", query_id),
          {.query_id = query_id, .user = std::move(owner), .grants = std::move(grants), .changes_owner = true}};
}

std::unexpected<Error> owner_error(const services::OwnerRefusal& error) {
  using Kind = services::OwnerRefusal::Kind;
  if (error.kind == Kind::unavailable) return unavailable(error.text);
  return error.kind == Kind::invalid ? invalid(error.text) : refusal(error.text);
}

}  // namespace

Owners::Owners(services::Context& context, const ServerSettings& settings, CommandLog& commands,
               const RegistryAccess& registry)
    : context_(context), settings_(settings), commands_(commands), registry_(registry), rights_(context) {}

void Owners::start(PersistentQueries& queries, std::function<bool()> may_start) {
  task_ = context_.runtime().create_task([this, &queries, may_start = std::move(may_start)] {
    return may_start() ? check(queries) : kafka::Task::until_woken;
  });
  task_.wake();
  rights_.accounts().start([this] { return principals(); },
                           [this] {
                             has_new_answers_ = true;
                             wake();
                           });
}

void Owners::stop() {
  rights_.accounts().stop();
  task_.stop();
}

services::OwnerAccounts::Principals Owners::principals() const {
  services::OwnerAccounts::Principals all;
  const LogStatePtr state = commands_.state();
  for (const auto& [id, query] : state->engine.queries())
    if (is_checked(query)) all.insert(query.creator);
  return all;
}

SqlResult<Json> Owners::record(const services::User& user, const PersistentQuery& query) {
  const auto grants = rights_.record(user, permissions_of(query));
  if (!grants) return owner_error(grants.error());
  return grants->to_stored_json();
}

SqlResult<void> Owners::check_share(const services::User& user, const Engine& engine) const {
  const std::size_t limit = settings_.max_persistent_queries_per_user;
  const auto owned = std::ranges::count_if(engine.queries(), [&](const auto& entry) {
    return entry.second.creator == user.principal() &&
           source_of_table(engine.catalog(), entry.second.target->name) == nullptr;
  });
  if (user.is_anonymous() || std::cmp_less(owned, limit)) return {};
  return refusal(
      fmt::format("{} may own at most {} persistent queries. Terminate one, or raise "
                  "highwater.sql.max.persistent.queries.per.user.",
                  user.principal(), limit));
}

SqlResult<services::OwnerRights::Review> Owners::review(const PersistentQuery& query) {
  if (!is_checked(query)) return {};
  const OwnerGrants::Grants needs = services::as_grants(permissions_of(query));
  auto found = rights_.review(OwnerGrants::from_json(query.grants, query.creator), {&needs, 1});
  if (!found) return unavailable(found.error().text);
  return std::move(*found);
}

SqlResult<std::string> Owners::find_loss(const PersistentQuery& query) {
  HW_ASSIGN(auto found, review(query));
  return std::move(found.loss);
}

Json Owners::work_warning(const PersistentQuery& query) {
  if (!is_checked(query)) return {};
  const OwnerGrants::Grants needs = services::as_grants(permissions_of(query));
  return rights_.work_warning(OwnerGrants::from_json(query.grants, query.creator), {&needs, 1}, "sql", query.id);
}

SqlResult<services::UserPtr> Owners::find_owner(const services::UserPtr& caller, const std::string& principal,
                                                const PersistentQuery* present) {
  if (caller->is_anonymous()) return invalid("Queries have owners only on a server with authentication.");
  const auto found = rights_.find_owner(caller, principal,
                                        present != nullptr ? OwnerGrants::from_json(present->grants) : OwnerGrants());
  if (found) {
    HW_TRY(require(**found, settings_.command_permission, settings_.command_topic()));
    return *found;
  }
  return owner_error(found.error());
}

SqlResult<std::string> Owners::hand_over(const services::UserPtr& caller, const std::string& query_id,
                                         const std::string& principal) {
  if (caller->is_anonymous()) return invalid("Queries have owners only on a server with authentication.");
  HW_TRY(require(*caller, settings_.command_permission, settings_.command_topic()));
  HW_ASSIGN(const LogStatePtr state, commands_.latest_state());
  HW_TRY(Rights(*caller, state->engine).check_names({.kind = StatementKind::explain, .name = query_id}));
  HW_ASSIGN(const services::UserPtr user, find_owner(caller, principal, &state->engine.queries().at(query_id)));
  const Result<bool> is_operator = caller->may({api::AclOperation::alter, api::AclResource::cluster});
  if (!is_operator) return unavailable(is_operator.error().text);
  std::string previous;
  const auto prepare = [&](const Engine& engine) -> SqlResult<Submission> {
    HW_TRY(Rights(*caller, engine).check_names({.kind = StatementKind::explain, .name = query_id}));
    const PersistentQuery& query = engine.queries().at(query_id);
    previous = query.creator;
    // A member must not get around her own DENY through the group.
    if (!*is_operator) HW_TRY(Rights(*caller, engine).to_run(query));
    HW_TRY(Rights(*user, engine).to_run(query));
    if (previous != principal) HW_TRY(check_share(*user, engine));
    HW_ASSIGN(Json grants, record(*user, query));
    return owner_change(query_id, principal, std::move(grants));
  };
  HW_TRY(prepare(state->engine));  // a refusal must not fence another server's writer
  HW_ASSIGN(const CommandOutcome outcome, commands_.submit(prepare));
  HW_TRY(SqlResult<Applied>(outcome.applied));
  return previous;
}

SqlResult<void> Owners::store(const PersistentQuery& seen, const services::OwnerRights::Review& review) {
  HW_TRY(commands_.submit([&](const Engine& engine) -> SqlResult<Submission> {
    const auto found = engine.queries().find(seen.id);
    if (found == engine.queries().end() || found->second.grants != seen.grants ||
        found->second.creator != seen.creator || found->second.plan != seen.plan)
      return invalid("The query or its owner changed while the owner's permissions were being checked.");
    return owner_change(seen.id, seen.creator,
                        review.updated(OwnerGrants::from_json(seen.grants, seen.creator)).to_json());
  }));
  return {};
}

RegistryPtr Owners::registry_for(const PersistentQuery& query) {
  OwnerGrants grants = OwnerGrants::from_json(query.grants);
  if (grants.grants.empty()) return registry_.for_user(services::make_anonymous_user());
  return registry_.for_user(std::make_shared<StoredOwner>(rights_, std::move(grants)));
}

kafka::Milliseconds Owners::check(PersistentQueries& queries) {
  if (!commands_.replayed()) return replay_interval;
  const kafka::BlockingScope blocking;
  if (!has_started_queries_ && rights_.accounts().look_up(principals())) has_new_answers_ = true;
  // Only once for each answer. Otherwise two servers with different answers would overwrite each other without a pause.
  const bool may_store = has_new_answers_.exchange(false);
  std::vector<std::pair<const PersistentQuery*, services::OwnerRights::Review>> changed;
  const LogStatePtr state = commands_.state();
  std::erase_if(causes_, [&](const auto& entry) {
    const bool has_ended = !state->engine.queries().contains(entry.first);
    if (has_ended) queries.hold(entry.first, "");  // a QUERY_ID can be used again
    return has_ended;
  });
  bool has_owners = false;
  bool can_check = true;  // each failed check may take long
  for (const auto& [id, query] : state->engine.queries()) {
    has_owners = has_owners || is_checked(query);
    const SqlResult<void> writable = query.kind == PersistentQuery::Kind::source_table
                                         ? SqlResult<void>()
                                         : settings_.check_not_read_only(query.target->topic);
    if (writable && (!can_check || (!is_checked(query) && !causes_.contains(id)))) continue;
    auto found = writable ? review(query) : services::OwnerRights::Review{writable.error().text};
    if (!found) {
      can_check = false;
      continue;
    }
    if (std::exchange(causes_[id], found->loss) != found->loss && !found->loss.empty())
      context_.log().warn("Pausing query {}: {}", id, found->loss);
    queries.hold(id, found->loss);
    if ((found->account && may_store) || !found->late_grants.empty()) changed.emplace_back(&query, std::move(*found));
  }
  if (!std::exchange(has_started_queries_, true)) queries.start();
  for (const auto& [query, found] : changed) {
    const SqlResult<void> stored = store(*query, found);
    if (stored || stored.error().kind != ErrorKind::unavailable) continue;
    context_.log().warn("Cannot store the result of the permission check for the owner of query {}: {}", query->id,
                        stored.error().text);
    break;
  }
  if (!has_owners) return kafka::Task::until_woken;
  return std::max(shortest_interval, kafka::Milliseconds(context_.login_cache_time().nanoseconds / 1'000'000));
}

bool owner_has_left(const PersistentQuery& query) { return OwnerGrants::from_json(query.grants).has_left(); }

}  // namespace highwater::sql
