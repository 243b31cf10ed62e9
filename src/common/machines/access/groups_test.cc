#include "common/machines/access/groups.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>

#include "common/machines/access/acl_warnings.h"
#include "common/machines/access/decision_cache.h"

namespace highwater::access {
namespace {

constexpr std::int8_t deny_code = 2;
constexpr std::int8_t allow_code = 3;
const Action reading{api::AclOperation::read, api::AclResource::topic, "orders"};

// The rules as the manual states them, on a plain list. Each ACL is about reading a topic.
bool model_allows(const std::vector<metadata::AclImage>& acls, const Subject& subject) {
  const auto& own = subject.groups->principals();
  if (subject.groups_grant && std::ranges::count(own, "Group:g0") > 0) return true;
  bool allowed = false;
  for (const metadata::AclImage& acl : acls) {
    const bool denies = acl.permission_type == deny_code;
    const bool is_member = std::ranges::count(own, acl.principal) > 0 || (acl.principal == any_group && !own.empty());
    const bool matches = acl.principal.starts_with(group_prefix)
                             ? (denies ? is_member || !subject.groups->are_known() : is_member && subject.groups_grant)
                             : acl.principal != "User:bob";
    if (!matches || acl.host == "10.0.0.2" || acl.resource_name == "other") continue;
    if (denies) return false;
    allowed = true;
  }
  return allowed;
}

TEST_CASE("decisions for known, unknown and suspended groups equal those of a plain model") {
  std::mt19937 random(1);
  const auto pick = [&](std::initializer_list<std::string> choices) {
    return choices.begin()[random() % choices.size()];
  };
  const auto some_group = [&] { return "Group:g" + std::to_string(random() % 20); };
  const Policy policy{{"Group:g0", "User:root"}};
  DecisionCache cache(policy);
  int allowed = 0;
  for (int round = 0; round < 500; ++round) {
    std::vector<metadata::AclImage> list;
    metadata::AclIndex acls;
    for (std::uint64_t i = random() % 12; i > 0; --i) {
      const std::string name = pick({"orders", "ord", "*", "other"});
      list.push_back({2, name, static_cast<std::int8_t>(name == "ord" ? 4 : 3),
                      random() % 5 > 0 ? some_group() : pick({"User:ann", "User:bob", "User:*", "Group:*"}),
                      pick({"*", "*", "10.0.0.1", "10.0.0.2"}), 3, random() % 4 == 0 ? deny_code : allow_code});
      acls.add(Uuid::from_halves(1, i), list.back());
    }
    for (int user = 0; user < 8; ++user) {
      std::vector<std::string> principals(random() % 8);
      std::ranges::generate(principals, some_group);
      const Groups groups(random() % 6 > 0 ? std::optional(principals) : std::nullopt);
      for (const bool groups_grant : {true, false}) {
        const Subject subject{"User:ann", "10.0.0.1", &groups, groups_grant};
        const bool expected = model_allows(list, subject);
        CAPTURE(round);
        REQUIRE(cache.decide(acls, subject, reading).allowed == expected);
        REQUIRE((!expected || allows_any(policy, acls, subject, reading.operation, reading.resource)));
        allowed += expected ? 1 : 0;
      }
    }
  }
  CHECK(allowed > 1000);
  CHECK(allowed < 7000);
}

TEST_CASE("too many groups are unknown, and a group cannot pose as a user") {
  std::vector<std::string> names;
  while (names.size() < Groups::count_max) names.push_back(std::to_string(names.size()));
  CHECK(Groups::named(names)->are_known());
  names.emplace_back("more");
  CHECK(!Groups::named(names)->are_known());
  CHECK(!Groups(std::vector<std::string>{"User:root"}).are_known());
  CHECK(Groups::named({})->digest() != Groups::unknown()->digest());
}

TEST_CASE("an ACL gets a warning if its principal or its host matches nobody") {
  const auto warning = [](std::string_view principal, std::string_view host, GroupUse use = {}) {
    return acl_warning(principal, host, api::AclPermission::deny, use);
  };
  for (const char* host : {"*", "10.0.0.7", "0:0:0:0:0:0:0:1"}) CHECK(warning("Group:a", host).empty());
  for (const char* host : {"", "::1", "localhost", "10.0.0.*", "10.0.0.0/33"}) CHECK(!warning("User:a", host).empty());
  CHECK(!warning("user:a", "*").empty());
  CHECK(warning("User:a", "*", {false, 2}).empty());
  CHECK(warning("Group:a", "*", {false}).contains("no user has groups"));
  CHECK(warning("Group:a", "*", {true, 2}).contains("node 2 does not enforce it"));
}

}  // namespace
}  // namespace highwater::access
