#include "client/rights/explanation.h"

#include <doctest/doctest.h>
#include <fmt/format.h>

namespace highwater::client::rights {
namespace {

using api::AclOperation;
using api::AclPermission;
using Lines = std::vector<std::string>;

Facts shop() {
  Facts facts{.acls = {}, .access = admin::AccessFacts{}};
  facts.acls[{api::AclResource::topic, "ord", api::AclPattern::prefixed}] = {
      {"Group:sales", "*", AclOperation::read, AclPermission::allow},
      {"Group:interns", "*", AclOperation::all, AclPermission::deny},
      {"User:cy", "10.0.0.7", AclOperation::read, AclPermission::allow}};
  admin::AccessPolicy& policy = facts.access->policy;
  policy.has_authorizer = policy.groups_from_directory = true;
  policy.super_users = {"User:admin"};
  policy.node_without_groups = no_node;
  const auto entry = [&](const std::string& principal, Lines related) {
    admin::PrincipalFacts& added = facts.access->principals[principal];
    added.state = api::DirectoryState::present;
    added.related = std::move(related);
    added.is_complete = true;
  };
  entry("Group:sales", {"User:ann", "User:bob"});
  entry("Group:interns", {"User:bob"});
  entry("User:admin", {});
  entry("User:cy", {});
  return facts;
}

Question reading(std::optional<std::string> user = {}) {
  return {.name = "orders", .operation = AclOperation::read, .principal = std::move(user)};
}

Lines lines_of(const Question& question, const Facts& facts) {
  Lines lines;
  for (const Verdict& verdict : explain(question, facts).verdicts)
    lines.push_back(
        fmt::format("{} {} {}: {}", verdict.principal, verdict.host, name_of(verdict.answer), verdict.reason));
  return lines;
}

TEST_CASE("who may read lists groups, their members, hosts and super users, each with the deciding rule") {
  CHECK(lines_of(reading(), shop()) ==
        Lines{"Group:interns * denied: DENY Group:interns ALL on TOPIC prefix 'ord'",
              "Group:sales * allowed: ALLOW Group:sales READ on TOPIC prefix 'ord'",
              "User:admin * allowed: super.users has User:admin",
              "User:ann * allowed: ALLOW Group:sales READ on TOPIC prefix 'ord'",
              "User:bob * denied: DENY Group:interns ALL on TOPIC prefix 'ord'",
              "User:cy 10.0.0.7 allowed: ALLOW User:cy READ on TOPIC prefix 'ord' from 10.0.0.7"});
}

TEST_CASE("an answer that depends on unknown groups is unknown, until the question names them") {
  Question question = reading("User:dee");
  CHECK(explain(question, shop()).verdicts.at(0).answer == Answer::unknown);
  question.groups = group_principals("sales, Group:other");
  CHECK(explain(question, shop()).verdicts.at(0).answer == Answer::allowed);
  question.groups = Lines();
  CHECK(lines_of(question, shop()) == Lines{"User:dee * denied: no ACL allows it"});
}

Facts nested_ranges() {
  Facts facts{.acls = {}, .access = shop().access};
  facts.acls[{api::AclResource::topic, "orders", api::AclPattern::literal}] = {
      {"User:cy", "10.0.0.0/8", AclOperation::read, AclPermission::allow},
      {"User:cy", "10.1.0.0/16", AclOperation::read, AclPermission::deny},
      {"User:cy", "10.1.2.3", AclOperation::read, AclPermission::allow},
      {"User:cy", "10.2.0.1", AclOperation::read, AclPermission::deny}};
  return facts;
}

TEST_CASE("a host is listed if its answer differs from that of the range around it") {
  Question question = reading("User:cy");
  CHECK(lines_of(question, nested_ranges()) ==
        Lines{"User:cy * denied: no ACL allows it",
              "User:cy 10.0.0.0/8 allowed: ALLOW User:cy READ on TOPIC 'orders' from 10.0.0.0/8",
              "User:cy 10.1.0.0/16 denied: DENY User:cy READ on TOPIC 'orders' from 10.1.0.0/16",
              "User:cy 10.2.0.1 denied: DENY User:cy READ on TOPIC 'orders' from 10.2.0.1"});
  question.host = "10.1.2.3";
  CHECK(lines_of(question, nested_ranges()) ==
        Lines{"User:cy 10.1.2.3 denied: DENY User:cy READ on TOPIC 'orders' from 10.1.0.0/16"});
  question.host = "10.0.0.0/8";
  CHECK(!check(question).has_value());
}

TEST_CASE("a host that matches nobody is not listed as allowed") {
  Facts facts = nested_ranges();
  facts.acls.begin()->second = {{"User:cy", "10.0.0.0/33", AclOperation::read, AclPermission::allow},
                                {"User:cy", "::1", AclOperation::read, AclPermission::allow}};
  CHECK(lines_of(reading("User:cy"), facts) == Lines{"User:cy * denied: no ACL allows it"});
}

TEST_CASE("a range counts only as far as the cluster applies it") {
  const auto answer = [](access::RangeUse use, const char* host) {
    Question question = reading("User:cy");
    question.host = host;
    Facts facts = nested_ranges();
    facts.ranges = use;
    const Explanation explanation = explain(question, facts);
    CHECK(explanation.notes.size() == 1);
    return explanation.verdicts.at(0).answer;
  };
  CHECK(answer(access::RangeUse::denials, "10.3.0.1") == Answer::denied);
  CHECK(answer(access::RangeUse::denials, "10.1.2.3") == Answer::denied);
  CHECK(answer(access::RangeUse::none, "10.1.2.3") == Answer::allowed);
}

TEST_CASE("a backslash keeps a comma in a group's name") {
  CHECK(group_principals(R"(Sales\, EMEA, CORP\ops,,)") == Lines{"Group:Sales, EMEA", R"(Group:CORP\ops)"});
}

TEST_CASE("a member is not shown as allowed while a denied group cannot be listed") {
  Facts facts = shop();
  facts.access->principals["Group:interns"].is_complete = false;
  CHECK(lines_of(reading(), facts).at(3).starts_with("User:ann * unknown: denied as a member of Group:interns"));
}

TEST_CASE("a group grants nothing on a cluster that ignores groups") {
  Question question = reading("User:ann");
  question.groups = Lines{"Group:sales"};
  Facts facts = shop();
  facts.access->policy.node_without_groups = 3;
  CHECK(explain(question, facts).verdicts.at(0).answer == Answer::denied);
  facts.access.reset();
  CHECK(explain(question, facts).verdicts.at(0).answer == Answer::denied);
  facts.acls.clear();
  CHECK(explain(question, facts).verdicts.at(0).answer == Answer::unknown);
}

TEST_CASE("a group that the directory lacks gets a warning") {
  Facts facts = shop();
  CHECK(warnings(facts.acls, facts.access).empty());
  facts.access->principals["Group:sales"].state = api::DirectoryState::absent;
  CHECK(warnings(facts.acls, facts.access).size() == 1);
}

TEST_CASE("a topic name or prefix that cannot exist gets a warning") {
  const auto warnings_for = [](const char* name, api::AclPattern pattern, api::AclResource resource) {
    return warnings({{{resource, name, pattern}, {{"User:ann", "*", AclOperation::read, AclPermission::deny}}}}, {});
  };
  using enum api::AclPattern;
  constexpr api::AclResource topic = api::AclResource::topic;
  CHECK(warnings_for("pay.*", literal, topic).at(0).contains("no topic can have the name 'pay.*'; '*' is a wildcard"));
  for (const char* name : {"pay.*", "*", "a b"}) CHECK(warnings_for(name, prefixed, topic).size() == 1);
  for (const char* name : {"a,b", "..", "pay "}) CHECK(warnings_for(name, literal, topic).size() == 1);
  for (const char* name : {"*", "pay.eu", ":.test:orders", "shop/order.proto"})
    CHECK(warnings_for(name, literal, topic).empty());
  CHECK(warnings_for(".", prefixed, topic).empty());
  CHECK(warnings_for("pay.*", literal, api::AclResource::group).empty());
}

TEST_CASE("all rights of a user come from her own rules and those of her groups") {
  Facts facts = shop();
  facts.acls[{api::AclResource::topic, "ord", api::AclPattern::literal}] = {
      {"User:ann", "*", AclOperation::read, AclPermission::deny}};
  facts.acls[{api::AclResource::group, "g", api::AclPattern::literal}] = {
      {"User:dee", "*", AclOperation::read, AclPermission::allow}};
  const auto rights_of = [&](const char* user, const char* groups) {
    Lines lines;
    for (const Right& right : list_rights({.principal = user, .groups = group_principals(groups)}, facts).rights)
      lines.push_back(fmt::format("{}{} {} {} {}", right.target.name,
                                  right.target.pattern == api::AclPattern::prefixed ? "*" : "", right.host,
                                  name_of(right.answer), right.operations.size()));
    return lines;
  };
  CHECK(rights_of("User:ann", "sales") == Lines{"ord * allowed 1", "ord * denied 1", "ord* * allowed 2"});
  CHECK(rights_of("User:bob", "sales,interns") == Lines{"ord* * denied 8"});
  CHECK(rights_of("User:cy", "") == Lines{"ord* * denied 1", "ord* 10.0.0.7 allowed 2"});
  CHECK(rights_of("User:admin", "sales").empty());
  CHECK(list_rights({.principal = "User:admin"}, facts).notes.at(0).contains("may do everything"));
}

}  // namespace
}  // namespace highwater::client::rights
