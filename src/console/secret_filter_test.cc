#include "console/secret_filter.h"

#include <doctest/doctest.h>

#include "console/input.h"

namespace highwater::console {
namespace {

const Json stored_config = Json::object({{"name", "a"},
                                         {"connector.class", "Vendor"},
                                         {"vendor.pin", "planted1"},
                                         {"vendor.contactPoints", "db1"},
                                         {"connection.url", "jdbc:postgresql://db/shop?password=planted2"},
                                         {"consumer.override.sasl.jaas.config", "Login password=\"planted3\";"},
                                         {"value.converter.schema.registry.url", "http://registry"},
                                         {"value.converter.basic.auth.user.info", "ann:planted4"},
                                         {"ssl.key.password", "${file:/secrets:key}"},
                                         {"batch.size", "10"}});

// Like Apache's worker, it hides nothing.
services::ConnectWorker worker_with(int plugin_status = 200) {
  const auto send = [plugin_status](const http::ClientRequest& request) -> Result<http::Response, http::ClientError> {
    if (request.url == "/connectors/a/config") return http::Response::json(200, stored_config);
    if (request.url == "/connectors?expand=info")
      return http::Response::json(
          200, Json::object({{"a", Json::object({{"info", Json::object({{"config", stored_config}})}})}}));
    if (request.url != "/connector-plugins/Vendor/config") return http::Response::json(404, Json::object());
    return http::Response::json(plugin_status,
                                Json::array({Json::object({{"name", "vendor.pin"}, {"type", "PASSWORD"}})}));
  };
  return {"http://worker", send};
}

std::string shown_response(std::string_view path, std::string body, int status = 200, int plugin_status = 200) {
  PluginPasswords passwords;
  http::Response response{status, "application/json", std::move(body)};
  SecretFilter(passwords, {worker_with(plugin_status)}, path_segments(path)).hide(response);
  return response.body;
}

Json edited_config(std::initializer_list<Json::Member> changes) {
  Json config = Json::parse(shown_response("/connectors/a/config", stored_config.dump())).value();
  for (const auto& [key, value] : changes) config.set(key, value);
  return config;
}

// The body that the worker would get, or else the refusal.
std::string sent_body(std::string_view method, std::string_view path, const Json& body) {
  PluginPasswords passwords;
  const auto restored = SecretFilter(passwords, {worker_with()}, path_segments(path)).restore(method, body.dump());
  return restored ? *restored : restored.error().body;
}

}  // namespace

TEST_CASE("no response of a worker keeps a secret, and an error keeps its other words") {
  const std::string status = R"({"name":"a","connector":{},"tasks":[{"trace":"pin planted1 and planted2 refused"}]})";
  for (const char* path : {"/connectors/a/status", "//%63onnectors/a/status/"})
    CHECK(shown_response(path, status).contains("pin [hidden] and [hidden] refused"));
  CHECK(!shown_response("/connectors?expand=status", R"({"a":{"status":)" + status + "}}").contains("planted"));
  CHECK(!shown_response("/connectors/a/tasks", R"([{"config":{"task.class":"T","vendor.pin":"planted1"}}])")
             .contains("planted"));
  CHECK(!shown_response("/connectors/a/offsets", R"({"offsets":[{"partition":{"ns":"mongodb://u:planted9@db"}}]})")
             .contains("planted"));
  CHECK(!shown_response("/connectors/a/restart", R"({"message":"bad planted1"})", 500).contains("planted"));
  CHECK(edited_config({})["ssl.key.password"] == stored_config["ssl.key.password"]);
  CHECK(edited_config({})["batch.size"] == stored_config["batch.size"]);
}

TEST_CASE("every value is hidden while a plugin's declarations cannot be read") {
  CHECK(!shown_response("/connectors/a/config", stored_config.dump(), 200, 500).contains("planted"));
}

TEST_CASE("an edit keeps the secrets that it cannot redirect") {
  Json expected = stored_config;
  expected.set("batch.size", "20");
  CHECK(sent_body("PUT", "/connectors/a/config", edited_config({{"batch.size", "20"}})) == expected.dump());
  CHECK(sent_body("PATCH", "/connectors/a/config", Json::object({{"batch.size", "20"}})) == R"({"batch.size":"20"})");
  const Json other_registry = edited_config({{"value.converter.schema.registry.url", "http://other"},
                                             {"value.converter.basic.auth.user.info", "new"},
                                             {"consumer.override.sasl.jaas.config", "new"}});
  CHECK(sent_body("PUT", "/connectors/a/config", other_registry).contains("planted1"));
}

TEST_CASE("a kept secret does not follow an edit to another server or connector") {
  for (const Json::Member& change : {Json::Member{"vendor.contactPoints", "db2"},
                                     {"connection.url", "jdbc:postgresql://other/shop?[hidden]"},
                                     {"connection.url", "jdbc:postgresql://other/shop"},
                                     {"connector.class", "Other"},
                                     {"http.proxy.host", "other"},
                                     {"database.sslmode", "disable"},
                                     {"value.converter.schema.registry.url", "http://other"},
                                     {"consumer.override.bootstrap.servers", "other:9092"}}) {
    CHECK_MESSAGE(sent_body("PUT", "/connectors/a/config", edited_config({change})).contains("Enter "), change.key);
    CHECK_MESSAGE(sent_body("PATCH", "/connectors/a/config", Json::object({change})).contains("Enter "), change.key);
  }
  CHECK(sent_body("PUT", "/connectors/b/config", edited_config({})).contains("Enter "));
  CHECK(sent_body("POST", "/connectors", Json::object({{"name", "a"}, {"config", edited_config({})}}))
            .contains("Enter "));
}

}  // namespace highwater::console
