#include "broker/node/security.h"

#include <doctest/doctest.h>

#include "broker/node/config/load.h"

namespace highwater::node {
namespace {

std::string security_warnings(const std::string& host, configs::ConfigMap config = {}) {
  config.merge(dev_preset("data", 9092, host));
  const auto security = NodeSecurity::load(configs::resolve_broker_settings(config).value(), {silent_log_sink(), ""});
  if (!security) return security.error().text;
  std::string text;
  for (const std::string& warning : (*security)->warnings()) text += warning;
  return text;
}

}  // namespace

TEST_CASE("a setting for the Schema Registry is used, refused or named in a warning") {
  const auto with_url = [](const std::string& url, configs::ConfigMap config = {}) {
    config.emplace("confluent.schema.registry.url", url);
    return security_warnings("localhost", config);
  };
  CHECK(with_url("http://a:b@localhost:8081/, https://localhost/contexts/.team") == "");
  CHECK(with_url("localhost:8081").starts_with("confluent.schema.registry.url: "));
  CHECK(with_url("", {{"confluent.basic.auth.user.info", "a:b"}}).contains("no effect without confluent.schema"));
  CHECK(with_url("http://localhost", {{"confluent.ssl.truststore.location", "/none"}}).contains("without an https"));
  CHECK(with_url("https://localhost", {{"confluent.ssl.truststore.location", "/none"}}).contains("/none"));
  CHECK(with_url("http://localhost", {{"confluent.basic.auth.credentials.source", "USER_INFO"}}).contains("needs"));
  CHECK(with_url("http://localhost", {{"confluent.bearer.auth.token", "a\r\nb"}}).contains("line breaks"));
  CHECK(with_url("http://a:b@localhost", {{"confluent.bearer.auth.token", "t"}}).contains("cannot be combined"));
}

TEST_CASE("a PLAINTEXT listener gets a warning unless it is on loopback") {
  for (const char* host : {"localhost", "127.0.0.2", "::1"}) CHECK(security_warnings(host) == "");
  for (const char* host : {"0.0.0.0", "::", "192.0.2.1"}) CHECK(security_warnings(host).contains("without encryption"));
}

TEST_CASE("PLAIN without TLS gets a warning") {
  const configs::ConfigMap config{
      {"listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"},
      {"inter.broker.listener.name", "PLAINTEXT"},
      {"sasl.enabled.mechanisms", "PLAIN"},
      {"sasl.mechanism.inter.broker.protocol", "PLAIN"},
      {"listener.name.plaintext.plain.sasl.jaas.config",
       "org.apache.kafka.common.security.plain.PlainLoginModule required username=a password=b user_a=b;"}};
  CHECK(security_warnings("localhost", config).contains("offers PLAIN without TLS"));
}

TEST_CASE("a TLS key that no listener uses gets a warning without its value") {
  CHECK(security_warnings("localhost", {{"ssl.key.password", "secret"}}) ==
        "Configuration 'ssl.key.password' has no effect: it applies to no TLS listener of this node.");
}

}  // namespace highwater::node
