#include "sql/server/connectors.h"

#include <fmt/core.h>

#include "common/http/url.h"
#include "sql/server/statements.h"

namespace highwater::sql {

SqlResult<http::Response> send_to_connect(const Session& session, const char* method, const std::string& path,
                                          const Json& body) {
  const std::string& url = session.backend.settings.connect_url;
  if (url.empty()) return invalid("Connectors and sources need ksql.connect.url in the server's properties file.");
  const std::string text = body.is_null() ? "" : body.dump();
  auto response = session.backend.connect.send({method, url + path, session.forwarded_headers(), text});
  if (!response) return unavailable("Cannot reach Connect: " + response.error().text);
  return std::move(*response);
}

SqlResult<Json> connect_result(const http::Response& response) {
  Json body = Json::parse(response.body).value_or(Json());
  if (response.ok()) return body;
  ErrorKind kind = response.status >= 500 ? ErrorKind::unavailable : ErrorKind::invalid;
  if (response.status == 401 || response.status == 403) kind = ErrorKind::denied;
  const char* hint = response.status == 404 ? ". A name with lower-case letters needs backticks." : "";
  return std::unexpected(
      Error{kind, fmt::format("Connect responded with {}: {}{}", response.status, body["message"].text(), hint)});
}

SqlResult<Json> call_connect(const Session& session, const char* method, const std::string& path, const Json& body) {
  HW_ASSIGN(const http::Response response, send_to_connect(session, method, path, body));
  return connect_result(response);
}

std::string connector_path(const std::string& name) { return "/connectors/" + http::escape(name); }

std::string connector_state_text(const Json& status) {
  const std::string& state = status["connector"]["state"].text();
  if (state != "RUNNING") return state;
  std::size_t running = 0;
  for (const Json& task : status["tasks"].items()) running += task["state"].text() == "RUNNING" ? 1U : 0U;
  const std::size_t tasks = status["tasks"].size();
  return fmt::format("{} ({}/{} tasks RUNNING)", tasks > 0 && running == 0 ? "WARNING" : "RUNNING", running, tasks);
}

namespace {

std::string path_of(const Statement& statement) { return connector_path(statement.name); }

// The configuration may hold passwords, and responses are often logged.
Statement without_properties(const Statement& statement) {
  return {.text = fmt::format("CREATE {} CONNECTOR {} WITH (...);", statement.value, quote_identifier(statement.name))};
}

}  // namespace

SqlResult<Json> create_connector(Session& session, const Statement& statement) {
  if (statement.conditional) {
    HW_ASSIGN(const http::Response found, send_to_connect(session, "GET", path_of(statement)));
    if (found.ok()) {
      return entity("warning_entity", without_properties(statement),
                    {{"message", fmt::format("Connector {} already exists", statement.name)}});
    }
  }
  Json config = Json::object();
  for (const WithProperty& property : statement.properties) config.add(property.name, property.value->text);
  config.set("name", statement.name);
  HW_ASSIGN(Json info,
            call_connect(session, "POST", "/connectors", Json::object({{"name", statement.name}, {"config", config}})));
  return list_entity("connector_info", without_properties(statement), "info", std::move(info));
}

SqlResult<Json> drop_connector(Session& session, const Statement& statement) {
  HW_ASSIGN(const http::Response response, send_to_connect(session, "DELETE", path_of(statement)));
  if (response.status == 404 && statement.conditional)
    return entity("warning_entity", statement,
                  {{"message", fmt::format("Connector '{}' does not exist.", statement.name)}});
  HW_TRY(connect_result(response));
  return entity("drop_connector", statement, {{"connectorName", statement.name}});
}

SqlResult<Json> describe_connector(Session& session, const Statement& statement) {
  HW_ASSIGN(const Json status, call_connect(session, "GET", path_of(statement) + "/status"));
  HW_ASSIGN(const Json info, call_connect(session, "GET", path_of(statement)));
  const Json topics =
      call_connect(session, "GET", path_of(statement) + "/topics").value_or(Json())[statement.name]["topics"];
  return entity("connector_description", statement,
                {{"connectorClass", info["config"]["connector.class"]},
                 {"status", status},
                 {"sources", Json::array()},
                 {"topics", topics.is_array() ? topics : Json::array()}});
}

SqlResult<Json> show_connectors(Session& session, const Statement& statement) {
  HW_ASSIGN(const Json all, call_connect(session, "GET", "/connectors?expand=status&expand=info"));
  Json list = Json::array();
  for (const auto& [name, connector] : all.members()) {
    const std::string& type = connector["status"]["type"].text();
    if (!statement.value.empty() && upper_case(type) != statement.value) continue;
    list.push(Json::object({{"name", name},
                            {"type", type},
                            {"className", connector["info"]["config"]["connector.class"]},
                            {"state", connector_state_text(connector["status"])}}));
  }
  return list_entity("connector_list", statement, "connectors", std::move(list));
}

SqlResult<Json> show_plugins(Session& session, const Statement& statement) {
  HW_ASSIGN(const Json all, call_connect(session, "GET", "/connector-plugins"));
  Json list = Json::array();
  for (const Json& plugin : all.items())
    list.push(Json::object({{"className", plugin["class"]}, {"type", plugin["type"]}, {"version", plugin["version"]}}));
  return list_entity("connector_plugins_list", statement, "connectorsPlugins", std::move(list));
}

}  // namespace highwater::sql
