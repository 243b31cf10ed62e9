#include "common/machines/sasl/jaas.h"

#include <doctest/doctest.h>

namespace highwater::sasl {
namespace {

TEST_CASE("a JAAS string has both quotes, escapes, comments and bare words") {
  const auto entry = parse_jaas_config(R"(/* a */ org.x.Module$1 REQUIRED // b
      user_a-b.c="p\"w;\\\t\101" 'odd name'='it"s' useKeyTab = TRUE url="https://h/*x*/" empty="" ; )");
  REQUIRE(entry.has_value());
  CHECK(entry->class_name == "org.x.Module$1");
  CHECK(entry->options == Properties{{"user_a-b.c", "p\"w;\\\tA"},
                                     {"odd name", "it\"s"},
                                     {"useKeyTab", "TRUE"},
                                     {"url", "https://h/*x*/"},
                                     {"empty", ""}});
  CHECK(entry->is_enabled("useKeyTab"));
}

TEST_CASE("broken JAAS text gets its cause and is never quoted") {
  const std::pair<const char*, const char*> cases[] = {
      {"", "line 1, column 1: expected the class"},
      {"M secret;", "control flag"},
      {"M required password=\"secret\"", "';'"},
      {"M required\n password=123secret;", "line 2, column 11: expected a value"},
      {"M required password=\"my\"secret\";", "'='"},
      {"M required keyTab=/etc/secret;", "need quotes"},
      {"M required; secret required;", "one login module"},
  };
  for (const auto& [text, cause] : cases) {
    const auto entry = parse_jaas_config(text);
    REQUIRE(!entry.has_value());
    CHECK_MESSAGE(entry.error().text.contains(cause), entry.error().text);
    CHECK(!entry.error().text.contains("secret"));
  }
}

TEST_CASE("a JAAS file has sections of several modules and expands system properties") {
  const Properties system = parse_system_properties("-Xmx1G -Ddir=old\n-Ddir=/etc -Dflag");
  const auto file = parse_jaas_file(
      "KafkaServer {\r\n A required keyTab=\"${dir}${/}k\" principal=*;\n B optional;\n};\nsasl_ssl.KafkaServer { C "
      "required; };",
      system);
  REQUIRE(file.has_value());
  REQUIRE(file->at("KafkaServer").size() == 2);
  CHECK(file->at("KafkaServer")[0].options == Properties{{"keyTab", "/etc/k"}, {"principal", "*"}});
  CHECK(file->at("sasl_ssl.KafkaServer")[0].class_name == "C");
  for (const char* broken :
       {"A { M required; }", "A { M required };", "A {}; A {};", "A {", "A { M required a=\"${x}\"; };"})
    CHECK(!parse_jaas_file(broken, system).has_value());
}

}  // namespace
}  // namespace highwater::sasl
