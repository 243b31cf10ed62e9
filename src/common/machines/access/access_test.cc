// golden/access/decisions.txt holds the decisions of Apache's StandardAuthorizer (tests/common/golden/AclVectors.java).
#include <doctest/doctest.h>

#include <map>
#include <sstream>
#include <string>

#include "common/machines/access/acl_filter.h"
#include "common/machines/access/audit_line.h"
#include "common/machines/access/decision_cache.h"

namespace highwater::access {
namespace {

using api::AclOperation;
using api::AclResource;

std::string golden_decisions() {
#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wc23-extensions"
  static constexpr unsigned char text[] = {
#embed "../../../../golden/access/decisions.txt"
  };
#pragma clang diagnostic pop
  return {reinterpret_cast<const char*>(text), sizeof(text)};
}

// Every line has the same columns; see AclVectors.java.
struct Line {
  char kind = 0;
  metadata::AclImage acl;
  std::uint64_t number = 0;

  explicit Line(const std::string& text) {
    std::istringstream in(text);
    in >> kind >> number >> acl.resource_name >> acl.principal >> acl.host;
    for (std::int8_t* code : {&acl.resource_type, &acl.pattern_type, &acl.operation, &acl.permission_type}) {
      int value = 0;
      in >> value;
      *code = static_cast<std::int8_t>(value);
    }
  }

  Subject subject() const { return {acl.principal, acl.host}; }
  Action action() const { return {AclOperation{acl.operation}, AclResource{acl.resource_type}, acl.resource_name}; }
  AclFilter filter() const {
    const auto nullable = [](std::string_view text) { return text == "-" ? std::nullopt : std::optional(text); };
    return {action().resource,           api::AclPattern{acl.pattern_type},
            action().operation,          api::AclPermission{acl.permission_type},
            nullable(acl.resource_name), nullable(acl.principal),
            nullable(acl.host)};
  }
};

std::uint64_t count_matches(const metadata::AclIndex& acls, const AclFilter& filter) {
  std::uint64_t count = 0;
  for (AclCandidates candidates(acls, filter); const auto* entry = candidates.next();)
    if (filter.matches(*entry->second)) ++count;
  return count;
}

const Subject ann{"User:ann", "10.0.0.1"};

std::string denial_of(std::string_view group) {
  return audit_line(ann, {AclOperation::read, AclResource::group, group}, {}, "JoinGroup");
}

}  // namespace

TEST_CASE("decisions and filters equal those of Apache's StandardAuthorizer") {
  const Policy policies[] = {{{"User:root"}, false}, {{"User:root"}, true}};
  DecisionCache caches[] = {DecisionCache(policies[0]), DecisionCache(policies[1])};
  metadata::AclIndex acls;
  std::uint64_t open = 0;
  std::map<char, int> seen;
  std::istringstream lines(golden_decisions());
  for (std::string text; std::getline(lines, text);) {
    CAPTURE(text);
    const Line line(text);
    ++seen[line.kind];
    if (line.kind == 'n') {
      acls = {};
      acls.set_range_rules({.grant = true});
      open = line.number;
    }
    if (line.kind == '+') acls.add(Uuid::from_halves(1, line.number), line.acl);
    if (line.kind == '-') acls.remove(Uuid::from_halves(1, line.number), line.acl);
    if (line.kind == 'f') REQUIRE(count_matches(acls, line.filter()) == line.number);
    if (line.kind == 't')
      REQUIRE(allows_any(policies[open], acls, line.subject(), line.action().operation, line.action().resource) ==
              (line.number == 1));
    if (line.kind == 'd')
      REQUIRE(caches[open].decide(acls, line.subject(), line.action()).allowed == (line.number == 1));
  }
  CHECK(seen['d'] == 13'000);
  CHECK(seen['t'] == 2'600);
  CHECK(seen['f'] == 1'300);
}

TEST_CASE("a name that starts with a star does not escape a wildcard DENY") {
  metadata::AclIndex acls;
  acls.add({}, {3, "*", 3, "User:ann", "*", 2, 2});
  CHECK(!decide({{}, true}, acls, ann, {AclOperation::read, AclResource::group, "*g"}).allowed);
}

TEST_CASE("a cached decision ends with the ACL behind it") {
  const Policy policy;
  const metadata::AclImage acl{2, "ord", 4, "User:ann", "*", 3, 3};
  const Action action{AclOperation::read, AclResource::topic, "orders"};
  DecisionCache cache(policy);
  metadata::AclIndex acls;
  CHECK(!cache.decide(acls, ann, action).allowed);
  acls.add({}, acl);
  CHECK(cache.decide(acls, ann, action).allowed);
  CHECK(!cache.decide(acls, {"User:bob", ann.host}, action).allowed);
  acls.remove({}, acl);
  CHECK(!cache.decide(acls, ann, action).allowed);
}

TEST_CASE("a client cannot forge audit lines or commands through a name") {
  CHECK(denial_of("g").ends_with("--add --allow-principal 'User:ann' --operation Read --group 'g'"));
  CHECK(denial_of("it's $HOME").ends_with(R"(--group 'it'\''s $HOME')"));
  CHECK(denial_of("--cluster").ends_with("--group='--cluster'"));
  CHECK(!denial_of("a\nb").contains('\n'));
  CHECK(!denial_of(" *").contains("kafka-acls"));
  CHECK(denial_of(std::string(30'000, 'x')).size() < 1'000);
}

}  // namespace highwater::access
