// The objects that a set of files may declare and delete (docs/dev/decisions/0035-scopes-of-files.md). Pure.
#pragma once

#include <highwater/admin.h>

#include <set>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

namespace highwater::declared {

// The entry for what belongs to the whole cluster, such as the brokers' defaults.
inline constexpr std::string_view cluster_entry = "<cluster>";

// The cluster and *, which are no team's.
bool is_shared_resource(const kafka::Acl& acl);

// An entry is a name or a principal. With a final *, it is a prefix. Without entries, a scope covers everything.
class Scope {
 public:
  Result<void> add(std::string_view entry);
  const std::set<std::string>& entries() const { return entries_; }
  bool is_given() const { return !entries_.empty(); }
  // Whether it covers all that this entry of another scope does.
  bool includes(std::string_view entry) const;

  // Of a topic, group or connector.
  bool covers_name(std::string_view name) const;
  bool covers_subject(std::string_view subject) const;
  // Ignores case, and takes '.', '-' and '_' as equal, because SQL's names are written differently.
  bool covers_sql(std::string_view name) const;
  // By its name, or as a principal.
  bool covers_principal(std::string_view principal) const;
  bool covers_user(std::string_view name) const { return covers_principal("User:" + std::string(name)); }
  bool covers_cluster() const { return covers_name(cluster_entry); }
  // An ACL belongs to its resource, so that several teams can grant rights to one user. It belongs to its principal if
  // the resource is the cluster or *, or if an entry is that principal. A DENY needs its resource, or <cluster>, in any
  // case.
  bool covers(const kafka::Acl& acl) const;
  // For an ACL whose resource is not shared.
  bool covers_resource(const kafka::Acl& acl) const;
  bool covers(const kafka::QuotaEntity& entity) const;

  // The error for a declared object. `remedy` is an entry that would cover it.
  std::string refusal(std::string_view object, std::string_view remedy) const;

 private:
  bool has_principal(std::string_view principal) const;

  std::set<std::string> entries_;
};

}  // namespace highwater::declared
