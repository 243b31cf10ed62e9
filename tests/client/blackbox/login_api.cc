// The public client against the SASL listener that sasl_test.py starts.
#include <doctest/doctest.h>
#include <highwater/client.h>

#include <cstdlib>
#include <expected>
#include <string>

namespace highwater::kafka {
namespace {

constexpr int authentication_failed = 58;

Config login_config(const std::string& password) {
  return {{"bootstrap.servers", std::getenv("BOOTSTRAP_SERVERS")},
          {"security.protocol", "SASL_PLAINTEXT"},
          {"sasl.mechanism", "SCRAM-SHA-512"},
          {"sasl.jaas.config",
           "org.apache.kafka.common.security.scram.ScramLoginModule required username=ann password=" + password + ';'},
          {"auto.offset.reset", "earliest"}};
}

Result<Records> first_records(const Config& config) {
  Consumer consumer = Consumer::open(config).value();
  if (const auto assigned = consumer.assign({{"letters", 0}}); !assigned) return std::unexpected(assigned.error());
  return consumer.poll(Milliseconds(60'000));
}

template <class T>
Error error_of(const Result<T>& result) {
  REQUIRE(!result.has_value());
  CHECK(!result.error().text.contains("-secret"));
  return result.error();
}

TEST_CASE("producer, consumer and admin log in") {
  const Config config = login_config("ann-secret");
  CHECK(Producer::open(config).value().deliver({.topic = "letters", .value = "a"}).value().offset == 0);
  CHECK(first_records(config).value().size() == 1);
  CHECK(Admin::open(config).value().describe_cluster().has_value());
}

TEST_CASE("a wrong password is reported as such and not as a timeout") {
  const Config config = login_config("wrong-secret");
  CHECK(error_of(Producer::open(config).value().deliver({.topic = "letters"})).code == authentication_failed);
  CHECK(error_of(first_records(config)).code == authentication_failed);
  CHECK(error_of(Admin::open(config).value().describe_cluster()).code == authentication_failed);
}

TEST_CASE("a reference is resolved only by a provider that the settings declare") {
  setenv("HIGHWATER_TEST_PASSWORD", "ann-secret", 1);
  Config config = login_config("\"${env:HIGHWATER_TEST_PASSWORD}\"");
  CHECK(error_of(Admin::open(config).value().describe_cluster()).code == authentication_failed);
  config["config.providers"] = "env";
  config["config.providers.env.class"] = "org.apache.kafka.common.config.provider.EnvVarConfigProvider";
  CHECK(Admin::open(config).value().describe_cluster().has_value());
  config["config.providers.env.param.allowlist.pattern"] = "OTHER";
  CHECK(error_of(Producer::open(config)).text.contains("allowlist.pattern"));
}

TEST_CASE("broken JAAS text is an error of the configuration") {
  CHECK(error_of(Producer::open(login_config("1-secret"))).kind == Error::Kind::config);
}

}  // namespace
}  // namespace highwater::kafka
