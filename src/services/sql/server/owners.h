// Persistent queries run with the server's credentials. This keeps them within the rights of their owners and out of
// read-only topics. Thread-safe.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "services/frame/owner_rights.h"
#include "services/sql/runtime/persistent_queries.h"
#include "services/sql/server/registry_access.h"

namespace highwater::sql {

class Owners {
 public:
  // All of these outlive the object. It does not use them before start().
  Owners(services::Context& context, const ServerSettings& settings, const CommandLog& commands,
         const RegistryAccess& registry);

  // Starts `queries` after the first check, so that a query without its rights does not run after a restart. That check
  // waits until `may_start` is true; call wake() then.
  void start(PersistentQueries& queries, std::function<bool()> may_start);
  void stop() { task_.stop(); }
  // Checks soon, as after a command.
  void wake() const { task_.wake(); }

  // For Command::grants, once `user` has the permissions of `query`.
  SqlResult<Json> record(const services::User& user, const PersistentQuery& query);
  // Which permission its owner has lost; empty if none.
  SqlResult<std::string> find_loss(const PersistentQuery& query);
  // For ServerSettings::registry_for.
  RegistryPtr registry_for(const std::string& owner);

 private:
  kafka::Milliseconds check(PersistentQueries& queries);

  services::Context& context_;
  const ServerSettings& settings_;
  const CommandLog& commands_;
  const RegistryAccess& registry_;
  services::OwnerRights rights_;
  bool has_started_queries_ = false;           // only for the task
  std::map<std::string, std::string> causes_;  // by query id; only for the task
  kafka::Task task_;
};

}  // namespace highwater::sql
