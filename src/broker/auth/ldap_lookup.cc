#include "broker/auth/ldap_lookup.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"
#include "common/machines/access/groups.h"
#include "common/machines/sasl/ldap_attributes.h"
#include "common/machines/sasl/text.h"

namespace highwater::auth {
namespace {

using api::DirectoryState;
using Names = std::vector<std::string>;

constexpr int groups_max = access::Groups::count_max;
constexpr std::size_t members_max = 2000;
constexpr std::size_t terms_per_search = 50;
constexpr Duration listing_reserve = Duration::from_ms(500);
constexpr const char* no_attributes = "1.1";  // RFC 4511, 4.5.1.8

// Positions in user_attributes().
enum UserAttribute : std::size_t { user_name, user_sid, user_primary_group, user_member_of };

Names user_attributes(const sasl::LdapSettings& settings) {
  const bool reads_member_of = settings.groups && settings.groups->from_user_entries;
  Names names{settings.name_attribute, "objectSid", "primaryGroupID",
              reads_member_of ? settings.groups->member_of_attribute : "objectClass"};
  for (const std::string_view name : sasl::ldap_status_attributes) names.emplace_back(name);
  return names;
}

std::string_view first_of(const Names& values) { return values.empty() ? std::string_view() : values.front(); }

bool is_disabled(const io::LdapEntry& user) { return sasl::ldap_is_disabled(user.values, io::read_wall()); }

std::string term(std::string_view attribute, std::string_view value) {
  return fmt::format("({}={})", attribute, sasl::ldap_escaped(value));
}

// Empty outside Active Directory.
std::string primary_group_term(const io::LdapEntry& user) {
  const auto sid =
      sasl::ldap_primary_group_sid(first_of(user.values[user_sid]), first_of(user.values[user_primary_group]));
  return sid ? term("objectSid", *sid) : "";
}

// In these searches, a lasting rejection means that the list is incomplete.
struct GroupSearch {
  LdapSession& session;
  const sasl::LdapGroupSettings& settings = *session.settings().groups;
  Names names = {};
  std::set<std::string> seen = {};  // DNs; groups may contain each other

  Checked<LdapSession::Entries> search(std::string_view terms, int entries_max) {
    return session.search({sasl::ldap_full_dn(settings.search_base, session.server()),
                           settings.search_scope,
                           fmt::format("(&(objectClass={}){})", settings.object_class, terms),
                           {settings.name_attribute},
                           entries_max});
  }

  Checked<void> add_name(std::string_view value) {
    auto name = sasl::ldap_group_name(settings, value);
    if (!name) return sasl::reject(name.error().text);
    if (!name->empty()) names.push_back(std::move(*name));
    return {};
  }

  Checked<void> add_names(const io::LdapEntry& group) {
    if (group.values[0].empty())
      return sasl::reject(fmt::format("a group has no readable {} attribute", settings.name_attribute));
    for (const std::string& value : group.values[0]) HW_TRY(add_name(value));
    return {};
  }

  Checked<bool> is_new(const std::string& dn) {
    const bool added = seen.insert(dn).second;
    if (std::ssize(seen) > groups_max) return sasl::reject(fmt::format("there are more than {} groups", groups_max));
    return added;
  }

  // The groups that match the terms, and all that contain them. The filter selects the groups that are principals.
  // Nesting also passes through the others.
  Checked<void> add_with_parents(std::string first_terms) {
    Names terms{std::move(first_terms)};
    for (std::size_t done = 0; done < terms.size();) {
      const auto some = std::span(terms).subspan(done, std::min(terms_per_search, terms.size() - done));
      done += some.size();
      const std::string any = fmt::format("(|{})", fmt::join(some, ""));
      HW_ASSIGN(auto groups, search(any, groups_max + 1));
      for (const io::LdapEntry& group : groups) {
        HW_ASSIGN(const bool added, is_new(group.dn));
        if (added) terms.push_back(term(settings.member_attribute, group.dn));
      }
      if (!groups.empty() && !settings.filter.empty()) {
        HW_ASSIGN(groups, search(any + settings.filter, groups_max + 1));
      }
      for (const io::LdapEntry& group : groups) HW_TRY(add_names(group));
    }
    return {};
  }

  Checked<void> check_any_is_readable() {
    HW_ASSIGN(const auto others, search(fmt::format("({}=*)", settings.member_attribute), 1));
    if (others.empty()) return sasl::reject("no group with members is readable; check the ldap.group.* settings");
    return {};
  }

  Checked<void> from_group_entries(const io::LdapEntry& user) {
    std::string terms = term(settings.member_attribute, user.dn) + primary_group_term(user);
    // Confluent's examples put DNs into memberUid, so both forms count.
    if (sasl::ldap_members_are_names(settings))
      terms += term(settings.member_attribute, first_of(user.values[user_name]));
    HW_TRY(add_with_parents(std::move(terms)));
    return seen.empty() ? check_any_is_readable() : Checked<void>();
  }

  Checked<void> from_user_entry(const io::LdapEntry& user) {
    Names pending = user.values[user_member_of];
    bool is_partial = user.is_partial;
    if (const std::string primary = primary_group_term(user); !primary.empty()) {
      HW_ASSIGN(const auto found,
                session.search({std::string(sasl::ldap_domain_of(user.dn)), 2, primary, {no_attributes}, 1}));
      for (const io::LdapEntry& group : found) pending.push_back(group.dn);
    }
    while (!pending.empty() && !is_partial) {
      const std::string value = std::move(pending.back());
      pending.pop_back();
      HW_ASSIGN(const bool added, is_new(value));
      if (added) HW_TRY(add_name(value));
      if (!added || !value.contains('=')) continue;
      HW_ASSIGN(const auto found, session.read(value, "(objectClass=*)", {settings.member_of_attribute}));
      for (const io::LdapEntry& group : found) {
        pending.insert(pending.end(), group.values[0].begin(), group.values[0].end());
        is_partial |= group.is_partial;
      }
    }
    if (is_partial) return sasl::reject("the directory returned an incomplete list of groups");
    if (!seen.empty()) return {};
    HW_ASSIGN(const auto others,
              session.search_users(fmt::format("({}=*)", settings.member_of_attribute), {no_attributes}, 1));
    if (others.empty())
      return sasl::reject(fmt::format("no user has a readable {} attribute", settings.member_of_attribute));
    return {};
  }

  // Afterwards, `names` has all names of those entries.
  Checked<Names> entries_named(std::string_view name) {
    const std::string terms = settings.name_pattern ? "" : term(settings.name_attribute, name);
    HW_ASSIGN(const auto groups, search(terms + settings.filter, groups_max + 1));
    if (std::ssize(groups) > groups_max)
      return sasl::reject("there are too many groups in the LDAP directory to search them by name");
    Names dns;
    for (const io::LdapEntry& group : groups) {
      const auto known = std::ssize(names);
      HW_TRY(add_names(group));
      if (std::count(names.begin() + known, names.end(), name) > 0) {
        dns.push_back(group.dn);
      } else {
        names.erase(names.begin() + known, names.end());
      }
    }
    return dns;
  }
};

struct MemberSearch {
  LdapSession& session;
  const sasl::LdapSettings& settings = session.settings();
  std::set<std::string> names = {};

  std::string users_with(std::string_view terms) const {
    return sasl::ldap_users_with(settings, std::string(terms) + settings.filter);
  }

  void add_users(const LdapSession::Entries& users) {
    for (const io::LdapEntry& user : users)
      if (user.values[user_name].size() == 1 && !is_disabled(user)) names.insert(user.values[user_name][0]);
  }

  Checked<void> add_group(const io::LdapEntry& group, Names& pending) {
    const bool has_names = sasl::ldap_members_are_names(*settings.groups);
    for (const std::string& member : group.values[0]) {
      if (has_names && !member.contains('=')) {
        names.insert(member);
      } else {
        pending.push_back(member);
      }
    }
    if (const auto id = sasl::ldap_relative_id(first_of(group.values[1]))) {
      HW_ASSIGN(const auto users, session.search_users(users_with(term("primaryGroupID", std::to_string(*id))),
                                                       user_attributes(settings), members_max + 1));
      add_users(users);
    }
    if (group.is_partial) return sasl::reject("the directory returned an incomplete list of members");
    return {};
  }

  Checked<void> run(Names pending) {
    std::set<std::string> seen;
    while (!pending.empty() && seen.size() <= members_max && names.size() <= members_max &&
           io::read_monotonic() + listing_reserve < session.deadline()) {
      const std::string dn = std::move(pending.back());
      pending.pop_back();
      if (!seen.insert(dn).second) continue;
      HW_ASSIGN(const auto users, session.read(dn, users_with(""), user_attributes(settings)));
      add_users(users);
      if (!users.empty()) continue;
      HW_ASSIGN(const auto groups, session.read(dn, term("objectClass", settings.groups->object_class),
                                                {settings.groups->member_attribute, "objectSid"}));
      for (const io::LdapEntry& group : groups) HW_TRY(add_group(group, pending));
    }
    if (!pending.empty() || names.size() > members_max) return sasl::reject("there are too many members to list");
    return {};
  }
};

Checked<DirectoryEntry> present_with(Names related, const Checked<void>& listed) {
  if (!listed && listed.error().is_transient) return std::unexpected(listed.error());
  return DirectoryEntry{DirectoryState::present, std::move(related), listed ? "" : listed.error().reason};
}

Checked<DirectoryEntry> explain_missing_user(LdapSession& session, std::string_view user) {
  const sasl::LdapSettings& settings = session.settings();
  const auto find = [&](const std::string& terms) {
    return session.search_users(sasl::ldap_users_with(settings, terms), {no_attributes}, 1);
  };
  if (!settings.filter.empty()) {
    HW_ASSIGN(const auto excluded, find(term(settings.name_attribute, user)));
    if (!excluded.empty()) return DirectoryEntry{DirectoryState::disabled};
  }
  HW_ASSIGN(const auto others, find(fmt::format("({}=*)", settings.name_attribute)));
  if (others.empty())
    return directory_unavailable(
        "no user entry can be read from the LDAP directory; check the search account and the ldap.user.* settings");
  return DirectoryEntry{DirectoryState::absent};
}

}  // namespace

Checked<DirectoryEntry> look_up_user(LdapSession& session, std::string_view user, Related groups) {
  const sasl::LdapSettings& settings = session.settings();
  HW_ASSIGN(const auto entries,
            session.search_users(sasl::ldap_user_filter(settings, user), user_attributes(settings), 2));
  if (entries.empty()) return explain_missing_user(session, user);
  if (std::ranges::all_of(entries, is_disabled)) return DirectoryEntry{DirectoryState::disabled};
  if (groups == Related::omit) return DirectoryEntry{DirectoryState::present};
  if (entries.size() > 1) return present_with({}, sasl::reject("several LDAP entries match this name"));
  // The directory ignores case and extra spaces, but ACLs do not: another spelling would escape the user's own DENY.
  if (const Names& spellings = entries[0].values[user_name]; std::ranges::count(spellings, user) == 0)
    return present_with({},
                        sasl::reject("the LDAP directory spells the name as " + sasl::excerpt(first_of(spellings))));
  GroupSearch search{session};
  const Checked<void> listed =
      settings.groups->from_user_entries ? search.from_user_entry(entries[0]) : search.from_group_entries(entries[0]);
  return present_with(std::move(search.names), listed);
}

Checked<DirectoryEntry> look_up_group(LdapSession& session, std::string_view group, Related users) {
  HW_ASSIGN(Names entries, GroupSearch{session}.entries_named(group));
  if (entries.empty()) return DirectoryEntry{DirectoryState::absent};
  if (users == Related::omit) return DirectoryEntry{DirectoryState::present};
  MemberSearch search{session};
  const Checked<void> listed = search.run(std::move(entries));
  return present_with({search.names.begin(), search.names.end()}, listed);
}

Checked<DirectoryEntry> look_up_parents(LdapSession& session, std::string_view group) {
  GroupSearch search{session};
  const Checked<Names> entries = search.entries_named(group);
  if (!entries && entries.error().is_transient) return std::unexpected(entries.error());
  // Not a failure, which would count as an outage for users too.
  if (!entries) return DirectoryEntry{DirectoryState::no_directory};
  if (entries->empty()) {
    const Checked<void> shown = search.check_any_is_readable();
    if (!shown && shown.error().is_transient) return std::unexpected(shown.error());
    return DirectoryEntry{shown ? DirectoryState::absent : DirectoryState::no_directory};
  }
  // The members of one are not in the parents of the other.
  if (entries->size() > 1) return present_with({}, sasl::reject("several LDAP groups have this name"));
  const Checked<void> listed = search.add_with_parents(term(search.settings.member_attribute, entries->front()));
  return present_with(std::move(search.names), listed);
}

}  // namespace highwater::auth
