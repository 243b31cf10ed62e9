#include "common/io/tls/principal_mapper.h"

#include <doctest/doctest.h>

namespace highwater::io::tls {
namespace {

std::string mapped(std::string_view rules, std::string_view subject) {
  return PrincipalMapper::parse(rules).value().user_name(subject).value_or("(refused)");
}

}  // namespace

TEST_CASE("the first rule that matches the whole subject names the user") {
  const char* rules = " RULE:^CN=(.*?),OU=apps$/$1/L ,, RULE:CN=(\\w{1,3}),O=(.*)/$1@$2/U,\nDEFAULT,";
  CHECK(mapped(rules, "CN=MÜLLER,OU=apps") == "müller");
  CHECK(mapped(rules, "CN=ADMİN,OU=apps") == "admi\u0307n");
  CHECK(mapped(rules, "CN=ΟΔΟΣ,OU=apps") == "οδος");
  CHECK(mapped(rules, "CN=bob,O=Straße") == "BOB@STRASSE");
  CHECK(mapped(rules, "UID=1,CN=bob,O=x") == "UID=1,CN=bob,O=x");
  CHECK(mapped("RULE:CN=a/b/", "CN=ab") == "(refused)");
  CHECK(mapped("", "CN=a") == "(refused)");
}

TEST_CASE("replacements follow Java and Kafka") {
  CHECK(mapped("RULE:.*/x/", "CN=a") == "xx");
  CHECK(mapped("RULE:CN=(a)\\/(b)/$2\\/$1/", "CN=a/b") == "b/a");
  CHECK(mapped("RULE:CN=(a)/$12@$4/", "CN=a") == "a2@$4");
}

TEST_CASE("malformed mapping rules are refused") {
  for (const char* rules :
       {"default", "DEFAULTS", "RULE:broken", "RULE:a/b", "RULE:a/b/LU", "RULE:(/b/", "RULE:a\\", "a/b/"})
    CHECK_FALSE(PrincipalMapper::parse(rules));
}

}  // namespace highwater::io::tls
