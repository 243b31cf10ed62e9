#include "mirror/inventory/acl_plan.h"

#include <fmt/core.h>

#include <array>
#include <span>
#include <utility>

#include "common/protocol/api/acl_names.h"

namespace highwater::connect::mirroring {
namespace {

using kafka::Acl;

// By Kafka's numbers, from 2.
constexpr std::array<std::string_view, 6> acl_resource_names{
    "topic", "group", "cluster", "transactional id", "delegation token", "user"};

std::string acl_word(std::span<const std::string_view> names, int number) {
  if (number < 2 || std::cmp_greater_equal(number - 2, names.size())) return std::to_string(number);
  return std::string(names[static_cast<std::size_t>(number - 2)]);
}

}  // namespace

std::string acl_name(const Acl& acl) {
  return fmt::format(
      "{} {} {} on {} {}{}{}", acl.permission == Acl::Permission::allow ? "ALLOW" : "DENY", acl.principal,
      acl_word(std::span(api::acl_names::operations).subspan(2), std::to_underlying(acl.operation)),
      acl_word(acl_resource_names, std::to_underlying(acl.resource)),
      acl.pattern == Acl::Pattern::prefixed ? "prefix " : "", acl.name, acl.host == "*" ? "" : " from " + acl.host);
}

bool acl_applies(const Acl& acl, const TopicNames& topics, const NameFilter& groups) {
  const bool is_prefix = acl.pattern == Acl::Pattern::prefixed;
  const bool is_wildcard = !is_prefix && acl.name == "*";
  if (acl.resource == Acl::Resource::transactional_id) return true;
  if (acl.resource == Acl::Resource::group) return is_prefix || is_wildcard || groups.matches(acl.name);
  if (acl.resource != Acl::Resource::topic) return false;
  const auto topic = topics.lower_bound(is_wildcard ? "" : acl.name);
  return topic != topics.end() && (is_wildcard || (is_prefix ? topic->starts_with(acl.name) : *topic == acl.name));
}

Items list_acls(const std::vector<Acl>& source, const TopicScope& scope, const NameFilter& topics,
                const NameFilter& groups, const Item& applying, const Items& earlier) {
  Items items;
  for (const Acl& acl : source) {
    const std::string name = acl_name(acl);
    if (acl_applies(acl, scope.mirrored, groups)) {
      items[name] = applying;
    } else if (acl_applies(acl, scope.ended, groups)) {
      const Item* known = find_item(earlier, name);
      items[name] = known != nullptr ? *known : Item{ItemState::left_out, "Its topic is no longer mirrored"};
    } else if (acl.resource == Acl::Resource::topic) {
      if (acl.pattern == Acl::Pattern::prefixed ? topics.may_match_prefix(acl.name)
                                                : acl.name == "*" || topics.matches(acl.name))
        items[name] = {
            ItemState::left_out,
            "No mirrored topic matches it yet. If such a topic will be created on the target, add the ACL there"};
    } else if (acl.resource != Acl::Resource::group) {
      items[name] = {ItemState::left_out, "ACLs on the cluster, users and delegation tokens are never copied"};
    }
  }
  return items;
}

void list_target_acls(const std::vector<Acl>& target, const TopicScope& scope, const NameFilter& groups, Items& items) {
  for (const Acl& acl : target) {
    if (!acl_applies(acl, scope.mirrored, groups)) continue;
    if (acl.permission == Acl::Permission::deny) {
      items.try_emplace(acl_name(acl), Item{ItemState::conflict, "This DENY rule exists only on the target"});
    } else if (acl.resource != Acl::Resource::transactional_id) {
      items.try_emplace(acl_name(acl), Item{.reason = "This ALLOW rule exists only on the target", .count = 0});
    }
  }
}

}  // namespace highwater::connect::mirroring
