// Tells whether the owner of a stored object, such as a query, has left or has lost a permission. It is a user or a
// group. Its credentials are not stored, so this evaluates the cluster's ACLs, which the service lists with its own
// identity. Only a certain loss is reported: never for a permission from another source than ACLs, or while ACLs cannot
// be listed. Work that was stored without grants gets them as soon as the ACLs tell. Thread-safe; calls block.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "service/host/owner_accounts.h"

namespace highwater::services {

struct OwnerRefusal {
  enum class Kind : std::uint8_t { invalid, denied, unavailable };

  Kind kind;
  std::string text;
};

class OwnerRights {
 public:
  // The sets of permissions that each suffice for some work. They count only if it was stored without grants.
  using Needs = std::span<const OwnerGrants::Grants>;

  struct Review {
    std::string loss;  // "User:alice no longer has READ on topic orders.", or empty
    // The index of the grant that `loss` names, if it names one.
    std::optional<std::size_t> lost_grant;
    // Set if the stored account would give another verdict. Store it, so that the verdict outlasts a restart while the
    // directory is down.
    std::optional<Account> account;
    // Of work that was stored without grants, once they are known. Store them. `lost_grant` is an index of these.
    OwnerGrants::Grants late_grants;

    OwnerGrants updated(OwnerGrants owner) const;
  };

  // Only during ServiceSpec::create. Does not contact the cluster.
  explicit OwnerRights(Context& context);
  ~OwnerRights();

  // Start it, or the stored accounts count forever.
  OwnerAccounts& accounts() { return accounts_; }

  // Whether ACLs apply to the owner of work for which `stored` is stored. They do not to a user of a password file.
  bool applies_to(const std::string& principal, const Json& stored) const;

  // A failure of these calls means that the cluster did not respond: change nothing, and send a 503.

  // Call it when `user` creates, replaces or takes over the object, with permissions that User::may() has confirmed.
  // It refuses work whose owner's rights could not be checked later.
  Result<OwnerGrants, OwnerRefusal> record(const User& user, std::span<const Permission> permissions);
  // The ACLs are cached for Context::login_cache_time(), so one call per object is cheap.
  Result<Review> review(const OwnerGrants& owner, Needs needs = {});
  // Review::loss, if there is one.
  Result<std::optional<std::string>> find_loss(const OwnerGrants& owner);

  // These two return a work_problem() of the kind "unchecked", or null, also if the cluster does not respond.
  // Why the service can check no owner.
  Json service_warning();
  // Why the ACLs do not tell whether this owner has the rights. `command` and `name` are those of held_problem().
  Json work_warning(const OwnerGrants& owner, Needs needs, std::string_view command, std::string_view name);

  // The owner that `caller` names: herself, a group that she is in, or with ALTER on the cluster any user or group that
  // the cluster knows. Unless it is the caller, it has the permissions that the ACLs give it now, and no client.
  // `present` is what the object has stored, if it exists.
  Result<UserPtr, OwnerRefusal> find_owner(const UserPtr& caller, const std::string& principal,
                                           const OwnerGrants& present);

 private:
  struct State;
  std::unique_ptr<State> state_;
  OwnerAccounts accounts_;
  bool has_cluster_login_;
};

// Whether the user is that owner, or a member of it. Blocks for a group.
Result<bool> acts_for(const User& user, const std::string& owner);
// For the audit log: "NAME from User:ann to User:bob". `previous` may be empty.
std::string hand_over_text(std::string_view name, std::string_view previous, std::string_view next);

}  // namespace highwater::services
