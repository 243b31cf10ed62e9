#include "cli/kafka/acls/wanted_acls.h"

#include <doctest/doctest.h>

#include <array>

namespace highwater::tools {
namespace {

constexpr std::array rules = {
    OptionRule{"topic", Takes::text, "", ""},
    OptionRule{"group", Takes::text, "", ""},
    OptionRule{"cluster", Takes::nothing, "", ""},
    OptionRule{"transactional-id", Takes::text, "", ""},
    OptionRule{"producer", Takes::nothing, "", ""},
    OptionRule{"consumer", Takes::nothing, "", ""},
    OptionRule{"idempotent", Takes::nothing, "", ""},
    OptionRule{"operation", Takes::text, "", ""},
    OptionRule{"allow-principal", Takes::text, "", ""},
    OptionRule{"allow-host", Takes::text, "", ""},
    OptionRule{"resource-pattern-type", Takes::text, "", ""},
};

// One line for each rule, or what is wrong.
std::vector<std::string> wanted(const std::vector<std::string>& arguments) {
  const Outcome<AclBindings> bindings = acls_to_add(*Options::read(rules, arguments));
  if (!bindings) return {bindings.error().text};
  std::vector<std::string> lines;
  for (const auto& [target, acls] : *bindings)
    for (const AclRule& rule : acls)
      lines.push_back(target.name + " " + std::string(acl_operation_name(std::to_underlying(rule.operation))) + " " +
                      rule.principal + " " + rule.host);
  return lines;
}

using Lines = std::vector<std::string>;

TEST_CASE("every principal may do every operation from every host") {
  CHECK(wanted({"--topic", "t", "--operation", "read", "--operation", "DescribeConfigs", "--allow-principal", "User:a",
                "--allow-host", "h"}) == Lines{"t READ User:a h", "t DESCRIBE_CONFIGS User:a h"});
  CHECK(wanted({"--topic", "t", "--allow-principal", " User:a "}) == Lines{"t ALL User:a *"});
}

TEST_CASE("producers and consumers get what they need") {
  CHECK(
      wanted({"--producer", "--idempotent", "--topic", "t", "--allow-principal", "User:a"}) ==
      Lines{"t WRITE User:a *", "t CREATE User:a *", "t DESCRIBE User:a *", "kafka-cluster IDEMPOTENT_WRITE User:a *"});
  CHECK(wanted({"--producer", "--consumer", "--topic", "t", "--group", "g", "--allow-principal", "User:a"}) ==
        Lines{"t READ User:a *", "t WRITE User:a *", "t CREATE User:a *", "t DESCRIBE User:a *", "g READ User:a *"});
}

TEST_CASE("a rule that nobody can mean is refused") {
  CHECK(wanted({"--topic", "t"}).front().starts_with("You must specify one of: --allow-principal"));
  CHECK(wanted({"--allow-principal", "User:a"}).front().starts_with("You must provide at least one resource"));
  CHECK(wanted({"--topic", "t", "--allow-principal", "a"}).front().starts_with("expected a string in format"));
  CHECK(wanted({"--topic", "t", "--allow-principal", "User:a", "--resource-pattern-type", "any"}).front() ==
        "A '--resource-pattern-type' value of 'ANY' is not valid when adding acls.");
  CHECK(wanted({"--group", "g", "--allow-principal", "User:a", "--operation", "Write"}).front() ==
        "ResourceType GROUP only supports operations [ALL, READ, DELETE, DESCRIBE, DESCRIBE_CONFIGS, ALTER_CONFIGS]");
}

}  // namespace
}  // namespace highwater::tools
