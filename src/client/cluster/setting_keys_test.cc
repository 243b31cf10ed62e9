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
