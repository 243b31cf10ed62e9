#include "common/auth/bearer/bearer_login.h"

#include <doctest/doctest.h>
#include <fmt/core.h>

#include <atomic>

#include "common/http/server/server.h"
#include "common/http/url.h"

namespace highwater::auth {
namespace {

const Properties own_client{{"bearer.auth.credentials.source", "OAUTHBEARER"},
                            {"bearer.auth.issuer.endpoint.url", "http://127.0.0.1:1/token"},
                            {"bearer.auth.client.id", "id"},
                            {"bearer.auth.client.secret", "secret"}};
const Properties inheriting{{"bearer.auth.credentials.source", "sasl_oauthbearer_inherit"}};
const Properties kafka_client{
    {"sasl.jaas.config",
     "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required clientId=a clientSecret=b "
     "extension_identityPoolId=pool;"},
    {"sasl.oauthbearer.token.endpoint.url", "http://127.0.0.1:1/token"}};

// An empty value in `changes` removes the key.
std::string refusal(const Properties& bearer, Properties changes, const Properties& kafka = {},
                    http::ClientOptions options = {}) {
  changes.insert(bearer.begin(), bearer.end());
  const auto added = add_bearer_login(bearer_settings(changes, ""), kafka, options);
  return added ? "" : added.error().text;
}

// A provider that numbers its tokens, and a server that echoes the login.
struct Provider {
  Provider() {
    server->router().add("POST", "/token",
                         [this](const http::Request&) {
                           return http::Response::text(
                               status, fmt::format(R"({{"access_token":"t{}","expires_in":{},"error":"why"}})",
                                                   ++requests, lifetime.load()));
                         },
                         {.accepts = {.members = "*"}});
    server->router().add("GET", "/", [](const http::Request& request) {
      return http::Response::text(200, fmt::format("{} for {}", request.header("Authorization").value_or(""),
                                                   request.header("target-sr-cluster").value_or("")));
    });
    server->start();
  }

  http::Client open_client() const {
    Properties bearer{{bearer_issuer_key, url + "/token"}, {"bearer.auth.logical.cluster", "lsrc"}};
    bearer.insert(own_client.begin(), own_client.end());
    http::ClientOptions options;
    REQUIRE(add_bearer_login(bearer, {}, options));
    return http::Client(options);
  }

  std::atomic<int> status = 200, lifetime = 3600, requests = 0;
  std::unique_ptr<http::Server> server = http::Server::listen({.listeners = {{{"127.0.0.1", 0}}}}).value();
  std::string url = http::Url{"http", "", "127.0.0.1", server->addresses()[0].port}.origin();
};

}  // namespace

TEST_CASE_FIXTURE(Provider, "a token is fetched when a request needs one, and reused unless it is about to expire") {
  const http::Client client = open_client();
  CHECK(client.send({"GET", url, {{"Authorization", "Bearer own"}}}).value().body == "Bearer own for lsrc");
  CHECK(requests == 0);
  lifetime = 1;
  CHECK(client.send({"GET", url}).value().body == "Bearer t1 for lsrc");
  lifetime = 3600;
  for (int i = 0; i < 3; ++i) CHECK(client.send({"GET", url}).value().body == "Bearer t2 for lsrc");
}

TEST_CASE_FIXTURE(Provider, "an outage of the provider can be retried, and its refusal cannot") {
  for (const int failure : {503, 401}) {
    status = failure;
    const auto response = open_client().send({"GET", url});
    REQUIRE_FALSE(response);
    CHECK(response.error().is_retriable() == (failure == 503));
    CHECK(response.error().text.ends_with(fmt::format("{}: HTTP status {}, 'why'", bearer_issuer_key, failure)));
  }
}

TEST_CASE("a bearer setting that is missing, wrong or without effect is named") {
  CHECK(refusal(own_client, {}) == "");
  for (const auto& [key, value] : own_client) CHECK(refusal(own_client, {{key, ""}}).contains(key));
  CHECK(refusal(own_client, {{bearer_source_key, "CUSTOM"}}).contains("must be STATIC_TOKEN, OAUTHBEARER or"));
  CHECK(refusal(own_client, {{bearer_token_key, "t"}}).contains("cannot be combined"));
  CHECK(refusal(own_client, {}, {}, {.authorization = "Basic x"}).contains("cannot be combined"));
  CHECK(refusal(own_client, {{"bearer.auth.cache.expiry.buffer.seconds", "-1"}}).contains("from 0 to"));
  CHECK(refusal(own_client, {{"bearer.auth.logical.cluster", "a\r\nb"}}).contains("control character"));
  CHECK(refusal({}, {{bearer_source_key, "STATIC_TOKEN"}}) == "bearer.auth.token is not set");
  CHECK(refusal(inheriting, {}).contains("sasl.jaas.config"));
  CHECK(refusal(inheriting, {}, {*kafka_client.begin()}).contains("set sasl.oauthbearer.token.endpoint.url"));
}

TEST_CASE("the issuer of a bearer setting is never a file") {
  for (const Properties& bearer : {own_client, inheriting})
    CHECK(refusal(bearer, {{bearer_issuer_key, "file:/token"}}, kafka_client).contains("https:// or http://"));
}

TEST_CASE("an inherited login has the identity pool of its JAAS entry, unless it names another") {
  http::ClientOptions options, other;
  Properties bearer = inheriting;
  REQUIRE(add_bearer_login(bearer, kafka_client, options));
  CHECK(options.has_credentials());
  CHECK((options.headers == http::Headers{{"Confluent-Identity-Pool-Id", "pool"}}));
  bearer.insert({{"bearer.auth.identity.pool.id", "own"}, {"bearer.auth.logical.cluster", "lsrc"}});
  REQUIRE(add_bearer_login(bearer, kafka_client, other));
  CHECK((other.headers == http::Headers{{"target-sr-cluster", "lsrc"}, {"Confluent-Identity-Pool-Id", "own"}}));
}

}  // namespace highwater::auth
