#include <doctest/doctest.h>
#include <fmt/format.h>

#include <string>
#include <utility>
#include <vector>

#include "common/foundation/base/random.h"
#include "common/machines/access/acl_warnings.h"
#include "common/machines/access/decision_cache.h"

namespace highwater::access {
namespace {

using api::AclOperation;
using api::AclPermission;
using api::AclResource;

constexpr Action writing{AclOperation::write, AclResource::topic, "t"};

metadata::AclImage rule(AclPermission permission, std::string host, std::string principal = "User:ann") {
  return {std::to_underlying(AclResource::topic),
          "t",
          std::to_underlying(api::AclPattern::literal),
          std::move(principal),
          std::move(host),
          std::to_underlying(AclOperation::write),
          std::to_underlying(permission)};
}

bool may_write_any(const metadata::AclIndex& acls, const Subject& subject) {
  return allows_any({}, acls, subject, AclOperation::write, AclResource::topic);
}

TEST_CASE("below the metadata.version of ranges a DENY acts and an ALLOW does not, also in the cache") {
  metadata::AclIndex acls;
  acls.add({}, rule(AclPermission::allow, "10.0.0.0/8"));
  acls.add({}, rule(AclPermission::allow, "10.1.0.1"));
  acls.add({}, rule(AclPermission::deny, "10.1.0.0/16"));
  const Policy policy;
  DecisionCache cache(policy);
  const Subject inside{"User:ann", "10.2.0.1"};
  for (const bool grant : {false, true}) {
    acls.set_range_rules({.grant = grant});
    CHECK(cache.decide(acls, inside, writing).allowed == grant);
    CHECK(may_write_any(acls, inside) == grant);
    CHECK(!cache.decide(acls, {"User:ann", "10.1.0.1"}, writing).allowed);
  }
}

TEST_CASE("the range of a group's DENY counts for members, and for users whose groups are unknown") {
  metadata::AclIndex acls;
  acls.add({}, rule(AclPermission::allow, "*"));
  acls.add({}, rule(AclPermission::deny, "2001:db8::/32", "Group:guests"));
  for (const auto& groups : {Groups::named({"guests"}), Groups::unknown()}) {
    CHECK(!decide({}, acls, {"User:ann", "2001:db8:0:0:0:0:0:1", groups.get()}, writing).allowed);
    CHECK(decide({}, acls, {"User:ann", "2001:db9:0:0:0:0:0:1", groups.get()}, writing).allowed);
  }
}

TEST_CASE("the index of ranges decides as a scan of all ACLs does, while ACLs come and go") {
  struct Stored {
    Uuid id;
    metadata::AclImage acl;
    bool is_ipv6;
    std::uint64_t address;
    std::uint64_t free_bits;
  };
  // Only the last byte varies, so that ranges often overlap.
  const auto text = [](bool is_ipv6, std::uint64_t last) {
    return is_ipv6 ? fmt::format("fd00:0:0:0:0:0:0:{:x}", last) : fmt::format("200.0.0.{}", last);
  };
  for (std::uint64_t seed = 0; seed < 50; ++seed) {
    Random random(seed);
    metadata::AclIndex acls;
    acls.set_range_rules({.grant = true});
    std::vector<Stored> all;
    for (std::uint64_t step = 1; step <= 40; ++step) {
      Stored next{Uuid::from_halves(1, step), {}, random.below(2) == 0, random.below(256), random.below(9)};
      next.acl =
          rule(random.below(4) == 0 ? AclPermission::deny : AclPermission::allow,
               fmt::format("{}/{}", text(next.is_ipv6, next.address), (next.is_ipv6 ? 128 : 32) - next.free_bits),
               random.below(3) == 0 ? "User:bob" : "User:ann");
      acls.add(next.id, next.acl);
      all.push_back(std::move(next));
      if (random.below(3) == 0) {
        std::swap(all[random.below(all.size())], all.back());
        acls.remove(all.back().id, all.back().acl);
        all.pop_back();
      }
      const bool is_ipv6 = random.below(2) == 0;
      const std::uint64_t address = random.below(256);
      bool allowed = false;
      bool denied = false;
      for (const Stored& each : all) {
        if (each.acl.principal == "User:ann" && each.is_ipv6 == is_ipv6 &&
            (each.address ^ address) >> each.free_bits == 0)
          (each.acl.permission_type == std::to_underlying(AclPermission::allow) ? allowed : denied) = true;
      }
      const std::string host = text(is_ipv6, address);
      INFO("seed ", seed, ", step ", step);
      REQUIRE(acls.by_range().size() == all.size());
      REQUIRE(decide({}, acls, {"User:ann", host}, writing).allowed == (allowed && !denied));
      REQUIRE(may_write_any(acls, {"User:ann", host}) == (allowed && !denied));
    }
  }
}

TEST_CASE("a range gets a warning only where the cluster does not apply it") {
  const auto warning = [](AclPermission permission, RangeUse use) {
    return acl_warning("User:a", "::1/128", permission, {}, use);
  };
  CHECK(warning(AclPermission::allow, RangeUse::all).empty());
  CHECK(warning(AclPermission::deny, RangeUse::denials).empty());
  CHECK(warning(AclPermission::allow, RangeUse::denials).contains("4.4-IV1"));
  CHECK(warning(AclPermission::deny, RangeUse::none).contains("matches nobody"));
}

}  // namespace
}  // namespace highwater::access
