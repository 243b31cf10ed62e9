// Persistent queries run with the server's credentials. This keeps them within the rights of their owners and out of
// read-only topics. Thread-safe.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "service/host/owner_rights.h"
#include "sql/runtime/persistent_queries.h"
#include "sql/server/registry_access.h"

namespace highwater::sql {

// Of a request: who owns what its statements create. It is not stored with a query.
inline constexpr std::string_view owner_property = "highwater.owner";

class Owners {
 public:
  // All of these outlive the object. It does not use them before start().
  Owners(services::Context& context, const ServerSettings& settings, CommandLog& commands,
         const RegistryAccess& registry);

  // Starts `queries` after the first check, so that a query without its rights does not run after a restart. That check
  // waits until `may_start` is true; call wake() then.
  void start(PersistentQueries& queries, std::function<bool()> may_start);
  void stop();
  // Checks soon, as after a command.
  void wake() const { task_.wake(); }

  // The owner that `caller` names; see OwnerRights::find_owner(). `present` is the query that is to change, or null.
  SqlResult<services::UserPtr> find_owner(const services::UserPtr& caller, const std::string& principal,
                                          const PersistentQuery* present);
  // For Command::grants, once `user` has the permissions of `query`.
  SqlResult<Json> record(const services::User& user, const PersistentQuery& query);
  // Fails if the user may own no further query.
  SqlResult<void> check_share(const services::User& user, const Engine& engine) const;
  // Why the query may not run in its owner's name; empty if it may.
  SqlResult<std::string> find_loss(const PersistentQuery& query);
  // See OwnerRights.
  Json service_warning() { return rights_.service_warning(); }
  Json work_warning(const PersistentQuery& query);
  // Makes `principal` the owner, who needs the rights to create the query. Returns the previous owner.
  SqlResult<std::string> hand_over(const services::UserPtr& caller, const std::string& query_id,
                                   const std::string& principal);
  // For ServerSettings::registry_for.
  RegistryPtr registry_for(const PersistentQuery& query);

 private:
  bool is_checked(const PersistentQuery& query) const { return rights_.applies_to(query.creator, query.grants); }
  SqlResult<services::OwnerRights::Review> review(const PersistentQuery& query);
  services::OwnerAccounts::Principals principals() const;
  SqlResult<void> store(const PersistentQuery& seen, const services::OwnerRights::Review& review);
  kafka::Milliseconds check(PersistentQueries& queries);

  services::Context& context_;
  const ServerSettings& settings_;
  CommandLog& commands_;
  const RegistryAccess& registry_;
  services::OwnerRights rights_;
  std::atomic<bool> has_new_answers_ = false;
  bool has_started_queries_ = false;           // only for the task
  std::map<std::string, std::string> causes_;  // by query id; only for the task
  kafka::Task task_;
};

bool owner_has_left(const PersistentQuery& query);

}  // namespace highwater::sql
