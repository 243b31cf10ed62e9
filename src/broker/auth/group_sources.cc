#include "broker/auth/group_sources.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "broker/auth/directory_accounts.h"
#include "broker/auth/sasl_listener.h"
#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"
#include "common/machines/sasl/text.h"

namespace highwater::auth {
namespace {

using api::DirectoryState;
using api::LoginSource;
using Absence = DirectoryAccounts::Absence;

constexpr Duration login_lookup_time_max = Duration::from_seconds(5);
constexpr Duration token_warning_interval = Duration::from_seconds(10);

class EntryWatch final : public AccountWatch {
 public:
  EntryWatch(std::shared_ptr<DirectoryAccounts> accounts, DirectoryAccounts::Handle account, bool needs_entry)
      : accounts_(std::move(accounts)), account_(std::move(account)), needs_entry_(needs_entry) {}

  std::optional<access::GroupsHandle> poll() const override { return groups_of(accounts_->standing(account_)); }

  std::optional<access::GroupsHandle> groups_of(const Standing& standing) const {
    if (standing.state == DirectoryState::disabled || (standing.state == DirectoryState::absent && needs_entry_))
      return std::nullopt;
    return standing.groups;
  }

 private:
  std::shared_ptr<DirectoryAccounts> accounts_;
  DirectoryAccounts::Handle account_;
  bool needs_entry_;  // false: a user without one stays, and has no groups
};

bool lists_login(const DirectoryAccounts& accounts, std::string_view login) {
  return accounts.reads_groups() && std::ranges::count(accounts.settings().groups->logins, login) > 0;
}

// Otherwise a SCRAM user would get the groups of the entry with her name by creating a delegation token.
bool may_be_token_of_unlisted_login(const DirectoryAccounts& accounts, const sasl::Identity& identity,
                                    const metadata::MetadataImage& image) {
  return identity.by_delegation_token && has_scram_credential(image, identity.user) &&
         !lists_login(accounts, "SCRAM-SHA-256") && !lists_login(accounts, "SCRAM-SHA-512");
}

// A name is gone only if every directory says so.
DirectoryState combined(DirectoryState left, DirectoryState right) {
  for (const DirectoryState state : {DirectoryState::unavailable, DirectoryState::disabled, DirectoryState::absent})
    if (left == state || right == state) return state;
  return DirectoryState::no_directory;
}

}  // namespace

GroupSources::GroupSources(const Options& options, Logger log)
    : has_authorizer_(options.has_authorizer),
      super_users_(options.super_users.begin(), options.super_users.end()),
      log_(std::move(log)) {}

Result<void> GroupSources::add_listener(const Properties& config, const std::string& name, const SaslListener* sasl) {
  const auto authenticator = [sasl](std::string_view mechanism) {
    const EnabledMechanism* enabled = sasl == nullptr ? nullptr : sasl->find(mechanism);
    return enabled == nullptr ? nullptr : enabled->authenticator.get();
  };
  const Authenticator* const plain = authenticator("PLAIN");
  const Authenticator* const oauth = authenticator("OAUTHBEARER");
  const bool has_claim = has_authorizer_ && oauth != nullptr && oauth->reads_groups();
  has_token_groups_ |= has_claim;
  const Properties keys = sasl::ldap_keys_of_listener(config, name);
  std::shared_ptr<LdapDirectory> directory = plain == nullptr ? nullptr : plain->directory();
  Listener& listener = listeners_[name] = {.checks_passwords = directory != nullptr};
  if (directory == nullptr) {
    const auto logins = keys.find(sasl::ldap_group_logins_key);
    if (!has_authorizer_ || logins == keys.end() || trimmed(logins->second).empty()) return {};
    HW_ASSIGN(directory, LdapDirectory::create(keys, log_));
  }
  const bool reads_groups = has_authorizer_ && directory->settings().groups;
  if (!directory->settings().can_look_up()) {
    if (!reads_groups) return {};
    return failure(
        "groups are refreshed without the user's password, so an LDAP search account is required: set "
        "ldap.java.naming.security.principal, or set ldap.group.authorization.enable=false");
  }
  std::shared_ptr<DirectoryAccounts>& shared = directories_[keys];
  if (shared == nullptr)
    shared = std::make_shared<DirectoryAccounts>(directory, reads_groups ? Related::include : Related::omit, log_);
  listener.accounts = shared;
  // A token does not record how its owner had logged in, so by default a missing entry may be that of a Kerberos user.
  if (const auto secret = config.find("delegation.token.secret.key");
      has_authorizer_ && listener.checks_passwords && secret != config.end() && !secret->second.empty() &&
      !lists_login(*shared, sasl::delegation_token_login))
    log_.warn(
        "On listener {}, delegation tokens stay valid when their owner leaves the LDAP directory; to prevent that, add "
        "{} to {}",
        name, sasl::delegation_token_login, sasl::ldap_group_logins_key);
  if (has_claim && lists_login(*shared, "OAUTHBEARER"))
    return failure(fmt::format(
        "{} includes OAUTHBEARER, and highwater.oauthbearer.groups.claim.name is set; choose one source for the "
        "groups of OAUTHBEARER users",
        sasl::ldap_group_logins_key));
  return {};
}

bool GroupSources::has_directory_groups() const {
  return std::ranges::any_of(directories_, [](const auto& entry) { return entry.second->reads_groups(); });
}

Membership GroupSources::without_directory(LoginSource source, const sasl::Identity& identity, Instant now) {
  // Otherwise its owner could shed the DENY of a group by creating a token.
  if (source == LoginSource::delegation_token && (has_token_groups_ || has_directory_groups()))
    return {source, access::Groups::unknown()};
  if (!identity.groups || !has_authorizer_) return {source};
  const Result<std::vector<std::string>>& claimed = *identity.groups;
  access::GroupsHandle groups = claimed ? access::Groups::named(*claimed) : access::Groups::unknown();
  if (!groups->are_known() && now >= quiet_until_.load()) {
    quiet_until_ = now + token_warning_interval;
    log_.warn("The groups of {} are unknown: {}", sasl::excerpt(identity.user),
              claimed ? "the token has too many groups, or a group name is too long" : claimed.error().text);
  }
  return {source, std::move(groups)};
}

io::Task<Result<Membership, sasl::Rejection>> GroupSources::admit(io::Reactor& reactor, const std::string& listener,
                                                                  std::string_view login,
                                                                  const sasl::Identity& identity,
                                                                  metadata::ImageHandle image) {
  const auto found = listeners_.find(listener);
  const Listener own = found == listeners_.end() ? Listener() : found->second;
  if (identity.by_delegation_token) login = sasl::delegation_token_login;
  const LoginSource source = identity.by_delegation_token               ? LoginSource::delegation_token
                             : login == "OAUTHBEARER"                   ? LoginSource::token
                             : login == "PLAIN" && own.checks_passwords ? LoginSource::directory
                                                                        : LoginSource::other;
  const bool by_directory = source == LoginSource::directory;
  if (own.accounts == nullptr ||
      (!by_directory && (!lists_login(*own.accounts, login) || super_users_.contains("User:" + identity.user) ||
                         may_be_token_of_unlisted_login(*own.accounts, identity, *image))))
    co_return without_directory(source, identity, reactor.now());

  // A delegation token does not record how its owner had logged in. Without an entry, only a SCRAM user keeps it.
  const bool needs_entry =
      by_directory || (identity.by_delegation_token && !has_scram_credential(*image, identity.user));
  const DirectoryAccounts::Handle account = own.accounts->account(identity.user);
  const auto watch = std::make_shared<const EntryWatch>(own.accounts, account, needs_entry);
  if (by_directory) own.accounts->note_login(account);
  const Instant deadline = io::read_monotonic() + login_lookup_time_max;
  const Absence absence = needs_entry ? Absence::recheck : Absence::trust;
  const Standing standing = co_await own.accounts->resolve(reactor, account, absence, deadline);
  const std::optional<access::GroupsHandle> groups = watch->groups_of(standing);
  // An error that clients retry is better than denials, which they do not.
  if (needs_entry && standing.is_outdated && standing.state != DirectoryState::present)
    co_return directory_unavailable("the LDAP directory did not return the groups of " + sasl::excerpt(identity.user));
  if (!groups)
    co_return sasl::reject(sasl::excerpt(identity.user) + " is disabled in the directory, or missing",
                           "Authentication failed: the directory has no enabled account for this user");
  co_return Membership{source, *groups, watch};
}

io::Task<PrincipalReport> GroupSources::describe_user(io::Reactor& reactor, std::string name, Instant deadline) {
  DirectoryState state = DirectoryState::no_directory;
  for (const auto& [keys, accounts] : directories_) {
    const DirectoryAccounts::Handle account = accounts->account(name);
    const Standing standing = co_await accounts->resolve(reactor, account, Absence::recheck, deadline);
    if (standing.state == DirectoryState::present && !standing.is_outdated) {
      if (standing.groups == nullptr) co_return PrincipalReport{standing.state, {}, true};
      co_return PrincipalReport{standing.state, standing.groups->principals(), standing.groups->are_known()};
    }
    state = combined(state, standing.is_outdated ? DirectoryState::unavailable : standing.state);
  }
  // The user may log in at a listener whose directory cannot be searched.
  const auto is_blind = [](const auto& entry) { return entry.second.checks_passwords && !entry.second.accounts; };
  if (state == DirectoryState::absent && std::ranges::any_of(listeners_, is_blind))
    state = DirectoryState::no_directory;
  const bool may_have_groups = has_token_groups_ || (state == DirectoryState::unavailable && has_directory_groups());
  co_return PrincipalReport{state, {}, !may_have_groups};
}

io::Task<PrincipalReport> GroupSources::describe_group(io::Reactor& reactor, std::string name, Related users,
                                                       Instant deadline) {
  DirectoryState state = DirectoryState::no_directory;
  bool is_any_blind = false;
  for (const auto& [keys, accounts] : directories_) {
    DirectoryEntry entry = co_await accounts->find_group(reactor, name, users, deadline);
    for (std::string& user : entry.related) user.insert(0, "User:");
    if (entry.state == DirectoryState::present)
      co_return PrincipalReport{entry.state, std::move(entry.related), entry.gap.empty() && !has_token_groups_};
    is_any_blind |= entry.state == DirectoryState::no_directory && accounts->reads_groups();
    state = combined(state, entry.state);
  }
  if (is_any_blind) state = DirectoryState::no_directory;
  co_return PrincipalReport{state, {}, state == DirectoryState::absent && !has_token_groups_};
}

io::Task<PrincipalReport> GroupSources::describe_parents(io::Reactor& reactor, std::string name, Instant deadline) {
  DirectoryState state = DirectoryState::no_directory;
  bool is_any_blind = false;
  for (const auto& [keys, accounts] : directories_) {
    is_any_blind |= accounts->reads_groups() && !accounts->can_find_groups();
    if (!accounts->can_find_groups()) continue;
    const DirectoryAccounts::Handle account = accounts->account(name, DirectoryAccounts::Kind::group);
    const Standing standing = co_await accounts->resolve(reactor, account, Absence::recheck, deadline);
    if (standing.state == DirectoryState::present && !standing.is_outdated)
      co_return PrincipalReport{standing.state, standing.groups->principals(), standing.groups->are_known()};
    is_any_blind |= standing.state == DirectoryState::no_directory;
    state = combined(state, standing.is_outdated ? DirectoryState::unavailable : standing.state);
  }
  if (state == DirectoryState::absent && is_any_blind) state = DirectoryState::no_directory;
  co_return PrincipalReport{state};
}

bool has_scram_credential(const metadata::MetadataImage& image, const std::string& user) {
  constexpr std::int8_t mechanisms[] = {1, 2};  // SCRAM-SHA-256 and SCRAM-SHA-512
  return std::ranges::any_of(mechanisms, [&](std::int8_t mechanism) {
    return image.scram_credentials().contains(metadata::ScramKey{mechanism, user});
  });
}

}  // namespace highwater::auth
