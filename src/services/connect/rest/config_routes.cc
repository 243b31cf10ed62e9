// Lists, creates, changes and deletes connectors.
#include <fmt/core.h>

#include <algorithm>

#include "http/url.h"
#include "services/connect/api/and_then.h"
#include "services/connect/rest/api.h"

namespace highwater::connect {
namespace {

using http::Request;
using Mode = ConfigWriter::Mode;

// Where the next URL of a list begins, as in http://a/x,http://b/y.
std::size_t end_of_url(std::string_view text) {
  constexpr std::string_view scheme_characters = "abcdefghijklmnopqrstuvwxyz ";
  for (std::size_t at = 0; (at = text.find("://", at + 1)) != std::string_view::npos;)
    if (const std::size_t comma = text.find_last_not_of(scheme_characters, at - 1);
        comma != std::string_view::npos && text[comma] == ',')
      return comma;
  return text.size();
}

// Any other part of a URL can be a secret: the token of a webhook is in its path, and a signature in its query.
std::string with_url_origins(std::string_view text) {
  std::string shown;
  for (std::size_t scheme = 0; (scheme = text.find("://")) != std::string_view::npos;) {
    shown += text.substr(0, scheme + 3);
    text.remove_prefix(scheme + 3);
    std::string_view url = text.substr(0, end_of_url(text));
    text.remove_prefix(url.size());
    if (const std::size_t at = url.substr(0, url.find_first_of("/?#")).rfind('@'); at != std::string_view::npos) {
      shown += hidden;
      url.remove_prefix(at);
    }
    const std::size_t target = std::min(url.find_first_of("/?#; "), url.size());
    shown += url.substr(0, target + 1);
    if (target + 1 < url.size()) shown += hidden;
  }
  return shown.append(text);
}

// Hides the secrets in a configuration from a user who may only read.
class ConfigView {
 public:
  ConfigView(const Api& api, const Request& request) : api_(api), shows_secrets_(api.may_see_secrets(request)) {}

  Json operator()(const Properties& config) const {
    if (shows_secrets_) return to_json(config);
    const ConnectorConfig parsed = parse_connector_config(config, api_.environment().worker);
    Properties shown;
    for (const auto& [key, value] : config) {
      const bool is_unknown = parsed.type == nullptr && key != "name" && key != "connector.class";
      shown[key] = is_unknown ? std::string(hidden) : with_url_origins(parsed.secrets.redact(value));
    }
    return to_json(shown);
  }

 private:
  const Api& api_;
  bool shows_secrets_;
};

Json task_id(const std::string& name, std::size_t index) {
  return Json::object({{"connector", name}, {"task", index}});
}

Json connector_info(const ConfigView& view, const std::string& name, const ConnectorState& state, std::size_t tasks) {
  Json ids = Json::array();
  for (std::size_t index = 0; index < tasks; ++index) ids.push(task_id(name, index));
  return Json::object(
      {{"name", name}, {"config", view(state.config)}, {"tasks", ids}, {"type", connector_type(state)}});
}

Reply list_connectors(Api& api, const Request& request) {
  const std::vector<std::string> expansions = request.query_all("expand");
  const ConfigView view(api, request);
  const Connectors connectors = api.environment().configs.snapshot().connectors;
  Json body = expansions.empty() ? Json::array() : Json::object();
  for (const auto& [name, state] : connectors) {
    Json& entry = expansions.empty() ? body.push(name) : body.add(name, Json::object());
    for (const std::string& part : expansions) {
      if (part == "status" && !entry.contains(part)) entry.add(part, connector_status(api, name, *state));
      if (part == "info" && !entry.contains(part))
        entry.add(part, connector_info(view, name, *state, state->tasks.size()));
    }
  }
  return ok(body);
}

ApiResult<> check_name(const std::string& name, Properties& config) {
  // Its consumer group and offsets would be those of the name without the spaces.
  if (trim(name) != name) return api_error(400, "A connector name cannot begin or end with white space");
  const std::string& included = config.try_emplace("name", name).first->second;
  if (included == name) return {};
  return api_error(400, fmt::format("Connector name configuration ({}) doesn't match connector name in the URL ({})",
                                    included, name));
}

Reply apply(Api& api, const Request& request, const ConfigWriter::Change& change) {
  return api.run_on_leader(request, [&] {
    return and_then(api.worker().writer().put(change), [&](const ConfigWriter::Outcome& outcome) {
      // Apache's distributed workers create the tasks after they respond.
      const ConnectorPtr with_tasks = api.environment().worker.is_standalone ? outcome.after : outcome.before;
      Reply reply =
          ok(connector_info({api, request}, change.name, *outcome.after, with_tasks ? with_tasks->tasks.size() : 0),
             outcome.before ? 200 : 201);
      if (!outcome.before)
        reply->headers.push_back({"Location", request.base_url() + "/connectors/" + http::escape(change.name)});
      return reply;
    });
  });
}

Reply create_connector(Api& api, const Request& request) {
  return and_then(and_then(parse_body(request), parse_creation),
                  [&](const auto& change) { return apply(api, request, change); });
}

template <Mode mode>
Reply change_config(Api& api, const Request& request) {
  ConfigWriter::Change change{request.parameter("connector"), mode};
  auto config =
      and_then(parse_body(request), [&](const Json& body) { return parse_config(body, &change.removed_keys); });
  if (!config) return std::unexpected(config.error());
  change.config = std::move(*config);
  return and_then(check_name(change.name, change.config), [&] { return apply(api, request, change); });
}

Reply get_connector(Api& api, const Request& request) {
  return and_then(api.connector(request), [&](const ConnectorPtr& state) {
    return ok(connector_info({api, request}, request.parameter("connector"), *state, state->tasks.size()));
  });
}

Reply get_config(Api& api, const Request& request) {
  return and_then(api.connector(request),
                  [&](const ConnectorPtr& state) { return ok(ConfigView(api, request)(state->config)); });
}

Reply get_tasks(Api& api, const Request& request) {
  return and_then(api.connector(request), [&](const ConnectorPtr& state) {
    const ConfigView view(api, request);
    Json tasks = Json::array();
    for (const Properties& config : state->tasks)
      tasks.push(
          Json::object({{"id", task_id(request.parameter("connector"), tasks.size())}, {"config", view(config)}}));
    return ok(tasks);
  });
}

Reply delete_connector(Api& api, const Request& request) {
  return and_then(api.worker().writer().remove(request.parameter("connector")), [] { return no_body(204); });
}

}  // namespace

ApiResult<ConfigWriter::Change> parse_creation(const Json& body) {
  for (const auto& [key, value] : body.members())
    if (key != "name" && key != "config" && key != "initial_state" && key != "tasks" && key != "type")
      return api_error(400,
                       fmt::format(R"(Unrecognized field "{}"; expected {{"name": ..., "config": {{...}}}})", key));
  if (!body["config"].is_object()) return api_error(400, "The request needs the object \"config\"");
  auto config = parse_config(body["config"]);
  if (!config) return std::unexpected(config.error());
  ConfigWriter::Change change{std::string(trim(body["name"].text())), Mode::create, std::move(*config)};
  const std::string state = http::to_lower(body["initial_state"].text());
  if (state == "paused" || state == "stopped") {
    change.initial_state = state == "paused" ? TargetState::paused : TargetState::stopped;
  } else if (!body["initial_state"].is_null() && state != "running") {
    return api_error(400, "initial_state must be RUNNING, PAUSED or STOPPED");
  }
  return on_success(check_name(change.name, change.config), [&] { return change; });
}

void add_config_routes(Api& api) {
  api.add("GET", "/connectors", RouteKind::read, list_connectors);
  api.add("POST", "/connectors", RouteKind::change, create_connector);
  api.add("GET", "/connectors/{connector}", RouteKind::read, get_connector);
  api.add("DELETE", "/connectors/{connector}", RouteKind::leader, delete_connector);
  api.add("GET", "/connectors/{connector}/config", RouteKind::read, get_config);
  api.add("PUT", "/connectors/{connector}/config", RouteKind::change, change_config<Mode::create_or_replace>);
  api.add("PATCH", "/connectors/{connector}/config", RouteKind::change, change_config<Mode::patch>);
  api.add("GET", "/connectors/{connector}/tasks", RouteKind::read, get_tasks);
}

}  // namespace highwater::connect
