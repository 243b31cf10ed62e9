#include "common/foundation/base/setting_reader.h"

#include <doctest/doctest.h>

namespace highwater {

TEST_CASE("settings are read with Kafka's rules") {
  SettingReader reader({{"n", " +7 "}, {"f", "TRUE"}, {"l", " a, ,b ,"}, {"c", "Basic"}, {"t", " x "}});
  CHECK(reader.int32("n", 0) == 7);
  CHECK(reader.flag("f") == true);
  CHECK(reader.list("l") == std::vector<std::string>{"a", "b"});
  CHECK(reader.choice("c", {"NONE", "BASIC"}) == "BASIC");
  CHECK(reader.text("t") == "x");
  CHECK(reader.untrimmed("t") == " x ");
  CHECK(reader.milliseconds("absent", 5) == Duration::from_ms(5));
  CHECK(reader.choice("absent", {"NONE", "BASIC"}) == "NONE");
  CHECK_FALSE(reader.flag("absent").has_value());
  CHECK_FALSE(reader.wrong().has_value());
}

TEST_CASE("a wrong number gives the default and its cause") {
  using Why = WrongSetting::Why;
  for (const auto& [value, why] : {std::pair{"", Why::no_int32},
                                   {"+-1", Why::no_int32},
                                   {"3000000000", Why::no_int32},
                                   {"0", Why::too_low},
                                   {"10", Why::too_high}}) {
    SettingReader reader(Properties{{"n", value}});
    CHECK(reader.int32("n", 5, 1, 9) == 5);
    CHECK(reader.all_wrong().at(0).why == why);
  }
}

TEST_CASE("wrong settings are kept in the order of reading") {
  SettingReader reader({{"a", "x"}, {"b", "yes"}});
  CHECK(reader.flag("b") == false);
  CHECK(reader.choice("a", {"one", "two"}) == "one");
  REQUIRE(reader.all_wrong().size() == 2);
  CHECK(reader.wrong().value_or(WrongSetting{}).key == "b");
  CHECK(reader.all_wrong()[1].choices == "one, two");
}

TEST_CASE("quotes and a final semicolon are removed only from words, and only if wanted") {
  const Properties settings{{"k", "\"a\";"}};
  CHECK(SettingReader(settings).word("k", "") == "a");
  CHECK(SettingReader(settings).text("k") == "\"a\";");
  CHECK(SettingReader(settings, SettingReader::Quotes::kept).word("k", "") == "\"a\";");
}

TEST_CASE("a refused secret is not kept for a message") {
  SettingReader reader({});
  for (const char* key : {"ssl.key.password", "sasl.jaas.config", "ssl.keystore.key", "basic.auth.user.info"})
    reader.refuse({.key = key, .value = "hunter2"});
  for (const WrongSetting& wrong : reader.all_wrong()) CHECK(wrong.value == "[hidden]");
}

TEST_CASE("the settings that nobody asked for are reported, with the key that was probably meant") {
  SettingReader reader({{"linger.mss", "1"}, {"acks", "1"}, {"p.a", " 1"}, {"refused", ""}});
  reader.int64("linger.ms", 0);
  reader.text("acks");
  reader.refuse({.key = "refused"});
  CHECK(reader.with_prefix("p.") == Properties{{"a", "1"}});
  CHECK(reader.has("linger.mss"));
  CHECK(reader.unread() == Properties{{"linger.mss", "1"}});
  CHECK(reader.intended_key("linger.mss") == "linger.ms");
  CHECK(reader.intended_key("ack").empty());  // acks is set
}

}  // namespace highwater
