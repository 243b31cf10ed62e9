#include "common/machines/sasl/kerberos_names.h"

#include <doctest/doctest.h>

namespace highwater::sasl {
namespace {

TEST_CASE("the first Kerberos rule that applies gives the user name") {
  const auto names =
      KerberosNames::parse({"RULE:[1:$1@$0](.*@AD\\.TEST)s/@.*///L", "RULE:[2:$1-$2](app-.*)s/\\./_/g",
                            "RULE:[1:$1](svc\\..*)s/svc\\.(.*)/$1/U", "RULE:[1:$1@$0](raw@.*)", "DEFAULT"},
                           "HOME.TEST");
  REQUIRE(names.has_value());
  CHECK(names->user_of("Ann@AD.TEST").value() == "ann");
  CHECK(names->user_of("app/a.b.c@ANY").value() == "app-a_b_c");
  CHECK(names->user_of("svc.etl@ANY").value() == "ETL");
  CHECK(names->user_of("kafka/host@HOME.TEST").value() == "kafka");
  for (const char* refused : {"ann@OTHER", "raw@HOME.TEST", "a/b/c@HOME.TEST", "a\\/b@HOME.TEST", "ann", "@HOME.TEST"})
    CHECK(!names->user_of(refused).has_value());
}

TEST_CASE("malformed Kerberos rules are refused") {
  for (const char* rule :
       {"default", "RULE:[1:$2]", "RULE:[1:$]", "RULE:[:$1]", "RULE:[1:$1]([)", "RULE:[1:$1]s/a/b/x"})
    CHECK(!KerberosNames::parse({rule}, "").has_value());
}

}  // namespace
}  // namespace highwater::sasl
