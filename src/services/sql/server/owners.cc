#include "services/sql/server/owners.h"

#include <algorithm>

#include "services/frame/cluster_user.h"
#include "services/sql/server/rights.h"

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

}  // namespace

Owners::Owners(services::Context& context, const ServerSettings& settings, const CommandLog& commands,
               const RegistryAccess& registry)
    : context_(context), settings_(settings), commands_(commands), registry_(registry), rights_(context) {}

void Owners::start(PersistentQueries& queries, std::function<bool()> may_start) {
  task_ = context_.runtime().create_task([this, &queries, may_start = std::move(may_start)] {
    return may_start() ? check(queries) : kafka::Task::until_woken;
  });
  task_.wake();
}

SqlResult<Json> Owners::record(const services::User& user, const PersistentQuery& query) {
  const auto grants = rights_.record(user, permissions_of(query));
  if (!grants) return unavailable(grants.error().text);
  return grants->grants.empty() ? Json() : grants->to_json();
}

SqlResult<std::string> Owners::find_loss(const PersistentQuery& query) {
  if (query.grants.is_null()) return "";
  const auto loss = rights_.find_loss(OwnerGrants::from_json(query.grants));
  if (!loss) return unavailable(loss.error().text);
  return loss->value_or("");
}

RegistryPtr Owners::registry_for(const std::string& owner) {
  const LogStatePtr state = commands_.state();
  for (const auto& [id, query] : state->engine.queries())
    if (query.creator == owner && !query.grants.is_null())
      return registry_.for_user(std::make_shared<StoredOwner>(rights_, OwnerGrants::from_json(query.grants)));
  return registry_.for_user(services::make_anonymous_user());
}

kafka::Milliseconds Owners::check(PersistentQueries& queries) {
  if (!commands_.replayed()) return replay_interval;
  const kafka::BlockingScope blocking;
  const LogStatePtr state = commands_.state();
  std::erase_if(causes_, [&](const auto& entry) {
    const bool has_ended = !state->engine.queries().contains(entry.first);
    if (has_ended) queries.hold(entry.first, "");  // a QUERY_ID can be used again
    return has_ended;
  });
  bool has_owners = false;
  bool can_check = true;  // each failed check may take long
  for (const auto& [id, query] : state->engine.queries()) {
    has_owners = has_owners || !query.grants.is_null();
    const SqlResult<void> writable = query.kind == PersistentQuery::Kind::source_table
                                         ? SqlResult<void>()
                                         : settings_.check_not_read_only(query.target->topic);
    if (writable && (!can_check || (query.grants.is_null() && !causes_.contains(id)))) continue;
    const SqlResult<std::string> cause = writable ? find_loss(query) : writable.error().text;
    if (!cause) {
      can_check = false;
      continue;
    }
    if (std::exchange(causes_[id], *cause) != *cause && !cause->empty())
      context_.log().warn("Pausing query {}: {}", id, *cause);
    queries.hold(id, *cause);
  }
  if (!std::exchange(has_started_queries_, true)) queries.start();
  if (!has_owners) return kafka::Task::until_woken;
  return std::max(shortest_interval, kafka::Milliseconds(context_.login_cache_time().nanoseconds / 1'000'000));
}

}  // namespace highwater::sql
