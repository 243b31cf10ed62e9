#include "apply/file/scope.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

namespace highwater::declared {
namespace {

constexpr std::size_t max_scope_entries = 10'000;

bool matches_entry(std::string_view entry, std::string_view name) {
  return entry.ends_with('*') ? name.starts_with(entry.substr(0, entry.size() - 1)) : name == entry;
}

std::string as_sql_name(std::string_view name) {
  std::string unified;
  for (const char letter : name)
    unified +=
        letter == '.' || letter == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(letter)));
  return unified;
}

}  // namespace

Result<void> Scope::add(std::string_view entry) {
  if (entry.empty() || entry.front() == ' ' || entry.back() == ' ')
    return failure("an entry of a scope cannot be empty, or begin or end with a space");
  if (entry.find('*') < entry.size() - 1)
    return failure(fmt::format("'{}' is not a valid scope entry: * is allowed only at the end", entry));
  if (entries_.size() == max_scope_entries) return failure("a scope may have at most 10,000 entries");
  entries_.emplace(entry);
  return {};
}

// A name that ends with * matches only the prefixes that include it.
bool Scope::includes(std::string_view entry) const {
  return entry.contains(':') ? has_principal(entry) : covers_name(entry);
}

bool Scope::covers_name(std::string_view name) const {
  return !is_given() || std::ranges::any_of(entries_, [&](const auto& entry) { return matches_entry(entry, name); });
}

bool Scope::covers_subject(std::string_view subject) const {
  for (const std::string_view suffix : {"-key", "-value"})
    if (subject.ends_with(suffix))
      return covers_name(subject.substr(0, subject.size() - suffix.size())) || covers_name(subject);
  return covers_name(subject);
}

bool Scope::covers_sql(std::string_view name) const {
  const std::string unified = as_sql_name(name);
  return !is_given() ||
         std::ranges::any_of(entries_, [&](const auto& entry) { return matches_entry(as_sql_name(entry), unified); });
}

bool Scope::has_principal(std::string_view principal) const {
  return !is_given() || std::ranges::any_of(entries_, [&](const std::string& entry) {
    return (entry == "*" || entry.contains(':')) && matches_entry(entry, principal);
  });
}

bool Scope::covers_principal(std::string_view principal) const {
  std::string_view name = principal.substr(principal.find(':') + 1);
  if (name.starts_with("CN=")) name.remove_prefix(3);
  return has_principal(principal) || covers_name(name);
}

bool is_shared_resource(const kafka::Acl& acl) {
  return acl.resource == kafka::Acl::Resource::cluster ||
         (acl.name == "*" && acl.pattern == kafka::Acl::Pattern::literal);
}

bool Scope::covers(const kafka::Acl& acl) const {
  // Nobody may lift a DENY that another team or an administrator has put on their own resource.
  const bool allows = acl.permission == kafka::Acl::Permission::allow;
  if (is_shared_resource(acl)) return covers_principal(acl.principal) && (allows || covers_cluster());
  return covers_resource(acl) || (allows && has_principal(acl.principal));
}

bool Scope::covers_resource(const kafka::Acl& acl) const {
  using kafka::Acl;
  const bool is_prefix = acl.pattern == Acl::Pattern::prefixed;
  if (acl.resource == Acl::Resource::user) return covers_principal(acl.name);
  const std::string name = acl.name + (is_prefix ? "*" : "");
  // The rights on a connector are those on this group.
  constexpr std::string_view connect = "connect-";
  return covers_name(name) || (acl.resource == Acl::Resource::group && name.starts_with(connect) &&
                               covers_name(name.substr(connect.size())));
}

bool Scope::covers(const kafka::QuotaEntity& entity) const {
  if (const auto user = entity.find("user"); user != entity.end() && user->second) return covers_user(*user->second);
  if (const auto client = entity.find("client-id"); client != entity.end() && client->second)
    return covers_name(*client->second);
  return covers_cluster();
}

std::string Scope::refusal(std::string_view object, std::string_view remedy) const {
  return fmt::format("{} is outside the scope ({}): remove it, or add {} to the scope", object,
                     fmt::join(entries_, ", "), remedy);
}

}  // namespace highwater::declared
