#include "client/cluster/setting_keys.h"

#include <doctest/doctest.h>

namespace highwater::client {
namespace {

TEST_CASE("a setting that is unknown or has no effect is named, without its value") {
  for (const char* key : {"lingr.ms", "send.buffer.bytes", "interceptor.classes", "partitioner.class",
                          "value.serializer", "ssl.key.password", "[section]"}) {
    const auto warnings = setting_warnings({{key, "secret"}});
    REQUIRE(warnings.size() == 1);
    CHECK(warnings[0].contains(key));
    CHECK_FALSE(warnings[0].contains("secret"));
  }
  CHECK(unknown_setting("share.auto.offset.reset").value().contains("kafka-configs"));
  CHECK(unknown_setting("lingr.ms").value().contains("linger.ms"));
  CHECK(setting_warnings({{"retries", "0"}, {"enable.idempotence", "true"}}).size() == 1);
  CHECK(setting_warnings({{"group.id", "\"g\""}}).size() == 1);
}

TEST_CASE("the suggestion and the reason of a warning are available alone") {
  CHECK(similar_setting("lingr.ms") == "linger.ms");
  CHECK(similar_setting("hunter2").empty());
  CHECK(similar_setting("share.auto.offset.reset").empty());
  CHECK(!why_no_effect({{"ssl.key.password", "a"}}, "ssl.key.password").empty());
  CHECK(why_no_effect({{"ssl.key.password", "a"}, {"security.protocol", "SSL"}}, "ssl.key.password").empty());
}

TEST_CASE("a setting that is honoured gets no warning") {
  CHECK(setting_warnings({{"retries", "0"},
                          {"group.id", "g"},
                          {"send.buffer.bytes", "-1"},
                          {"metric.reporters", ""},
                          {"key.serializer", "org.apache.kafka.common.serialization.StringSerializer"}})
            .empty());
}

}  // namespace
}  // namespace highwater::client
