// What a user may see and change in one state of the catalog (docs/sql/sql-server.md). Calls may block.
//
// The engine knows no users, and its errors name other sources, their columns and queries. So check_names() comes
// before the engine gets a statement.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "service/host/user.h"
#include "sql/engine/engine.h"

namespace highwater::sql {

// Turns a denial into false.
SqlResult<bool> is_granted(const SqlResult<void>& checked);
// Those of `topics` that the user may describe.
SqlResult<std::set<std::string>> describable_topics(const services::User& user, const std::vector<std::string>& topics);

// Whether the user is that owner, or a member of it.
SqlResult<bool> is_or_is_in(const services::User& user, const std::string& owner);

// What a persistent query does in its owner's name. The names point into `query`.
std::vector<services::Permission> permissions_of(const PersistentQuery& query);

class PersistentQueries;

class Rights {
 public:
  // All outlive the object. With `running`, the members of a group can see and end its held queries.
  Rights(const services::User& user, const Engine& engine, const PersistentQueries* running = nullptr)
      : user_(user), engine_(engine), running_(running) {}

  SqlResult<std::vector<SourcePtr>> visible_sources() const;
  // A plain view has no topic. Its reader needs the rights on the sources behind it.
  SqlResult<std::vector<std::shared_ptr<const PlainView>>> visible_views() const;
  // For a source or a plain view.
  SqlResult<void> require_relation(const std::string& name, Position position) const;
  // Suggests only visible names, and names no topic in a denial.
  SqlResult<SourcePtr> require_source(const std::string& name, Position position) const;
  // Fails unless the user may see the sources and the persistent query that the statement names.
  SqlResult<void> check_names(const Statement& statement) const;

  SqlResult<void> to_describe(const PersistentQuery& query) const;
  SqlResult<void> to_read(const Plan& plan) const;
  // To create or resume it.
  SqlResult<void> to_run(const PersistentQuery& query) const;
  // `kind` is TERMINATE, PAUSE or RESUME.
  SqlResult<void> to_control(const PersistentQuery& query, StatementKind kind) const;
  // For the existing sources and queries that a command changes. Call check_names() first.
  SqlResult<void> to_change(const Statement& statement) const;

 private:
  SqlResult<bool> is_own(const PersistentQuery& query) const;
  SqlResult<void> check_query_id(const Statement& statement) const;
  SqlResult<void> check_no_hidden_users(const std::string& name) const;

  const services::User& user_;
  const Engine& engine_;
  const PersistentQueries* running_;
};

}  // namespace highwater::sql
