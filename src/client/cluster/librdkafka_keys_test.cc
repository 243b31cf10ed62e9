#include "client/cluster/librdkafka_keys.h"

#include <doctest/doctest.h>

#include "client/cluster/setting_keys.h"

namespace highwater::client {
namespace {

TEST_CASE("librdkafka's keys and values become Java's, which count if both are set") {
  CHECK(with_java_keys({{"message.timeout.ms", "5000"},
                        {"auto.offset.reset", "smallest"},
                        {"partitioner", "murmur2_random"},
                        {"compression.codec", "lz4"},
                        {"compression.type", "zstd"}})
            .value() == Properties{{"delivery.timeout.ms", "5000"},
                                   {"auto.offset.reset", "earliest"},
                                   {"partitioner.ignore.keys", "false"},
                                   {"compression.type", "zstd"}});
}

TEST_CASE("sasl.username and sasl.password become a JAAS entry") {
  Properties settings{{"security.protocol", "sasl_ssl"},
                      {"sasl.mechanisms", "PLAIN"},
                      {"sasl.username", "ann"},
                      {"sasl.password", R"(a"b\c)"}};
  CHECK(with_java_keys(settings).value().at("sasl.jaas.config") ==
        R"(org.apache.kafka.common.security.plain.PlainLoginModule required username="ann" password="a\"b\\c";)");
  settings.erase("sasl.password");
  CHECK(with_java_keys(settings).error().text == "sasl.username and sasl.password must be set together");
  settings["security.protocol"] = "plaintext";
  CHECK(with_java_keys(settings).value().contains("sasl.username"));
}

TEST_CASE("a key of librdkafka without an equivalent is refused with what to use") {
  CHECK(with_java_keys({{"partitioner", "consistent"}}).value().contains("partitioner"));
  CHECK(unknown_setting("partitioner").value_or("").contains("murmur2_random"));
  CHECK(unknown_setting("queue.buffering.max.kbytes").value_or("").contains("buffer.memory"));
}

}  // namespace
}  // namespace highwater::client
