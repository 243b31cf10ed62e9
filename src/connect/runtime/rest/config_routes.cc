// Lists, creates, changes and deletes connectors.
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/secret_text.h"
#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "connect/runtime/rest/api.h"

namespace highwater::connect {
namespace {

using http::Request;
using Mode = ConfigWriter::Mode;

// Hides the secrets in a configuration from a user who may only read, or who asks for that.
class ConfigView {
 public:
  ConfigView(const Api& api, const Request& request, const std::string& name, const ConnectorState& state)
      : api_(api),
        shows_secrets_(!request.query_flag("hide_secrets") && may_change(*services::user_of(request), name, state)) {}

  Json operator()(const Properties& config) const {
    if (shows_secrets_) return json_object(config);
    const ConnectorConfig parsed = parse_connector_config(config, api_.environment().worker);
    Properties shown;
    for (const auto& [key, value] : config) {
      // Nothing tells whether the value of an ignored key is a secret.
      const bool is_unknown =
          parsed.type == nullptr ? key != "name" && key != "connector.class" : parsed.warnings.contains(key);
      shown[key] = is_unknown ? std::string(hidden) : hide_secrets(key, parsed.secrets.redact(value));
    }
    return json_object(shown);
  }

 private:
  const Api& api_;
  bool shows_secrets_;
};

Json task_id(const std::string& name, std::size_t index) {
  return Json::object({{"connector", name}, {"task", index}});
}

Json connector_info(const Api& api, const Request& request, const std::string& name, const ConnectorState& state,
                    std::size_t tasks) {
  const ConfigView view(api, request, name, state);
  Json ids = Json::array();
  for (std::size_t index = 0; index < tasks; ++index) ids.push(task_id(name, index));
  return Json::object(
      {{"name", name}, {"config", view(state.shown_config())}, {"tasks", ids}, {"type", connector_type(state)}});
}

std::size_t bytes_of(const Properties& config) {
  constexpr std::size_t entry_bytes = 96;
  std::size_t bytes = 0;
  for (const auto& [key, value] : config) bytes += entry_bytes + key.size() + value.size();
  return bytes;
}

// A change of settings may be the remedy for a lack of memory, so it goes on unless it adds tasks or much text.
ApiResult<> admit_change(const ConnectorState* before, const ConfigWriter::Change& change, std::size_t tasks) {
  constexpr std::size_t small_config_bytes = 8 << 10;
  Properties config = change.config;
  if (before != nullptr && change.mode == Mode::patch) config.merge(before->shown_config());
  for (const std::string& key : change.removed_keys) config.erase(key);
  const bool adds_little = before != nullptr &&
                           (before->target == TargetState::stopped || tasks <= before->tasks.size()) &&
                           bytes_of(config) <= std::max(bytes_of(before->config), small_config_bytes);
  return adds_little ? ApiResult<>() : admit_new_state(bytes_of(config) * (tasks + 1));
}

Reply list_connectors(Api& api, const Request& request) {
  const std::vector<std::string> expansions = request.query_all("expand");
  HW_ASSIGN(const Connectors connectors,
            visible_connectors(*services::user_of(request), api.environment().configs.snapshot().connectors));
  Json body = expansions.empty() ? Json::array() : Json::object();
  const bool only_orphaned = request.query_flag("orphaned");
  for (const auto& [name, state] : connectors) {
    if (only_orphaned && !owner_has_left(*state)) continue;
    if (std::ranges::count(expansions, "info") > 0) HW_TRY(reserve_for(request, bytes_of(state->config)));
    Json& entry = expansions.empty() ? body.push(name) : body.add(name, Json::object());
    for (const std::string& part : expansions) {
      if (part == "status" && !entry.contains(part)) entry.add(part, connector_status(api, name, *state));
      if (part == "info" && !entry.contains(part))
        entry.add(part, connector_info(api, request, name, *state, state->tasks.size()));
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

// Empty if the request names none. POST has it in the body, where a worker that does not know it refuses it.
ApiResult<std::string> requested_owner(const Request& request, const Json& in_body = {}) {
  const auto in_query = request.query("owner");
  if (in_body.is_null() && !in_query) return "";
  const std::string owner = in_query ? std::string(*in_query) : in_body.text();
  if (owner.empty() || (!in_body.is_null() && in_body != Json(owner)))
    return api_error(400, "Specify exactly one owner, as Group:NAME or User:NAME");
  return owner;
}

Reply apply(Api& api, const Request& request, ConfigWriter::Change change, const std::string& owner) {
  const services::UserPtr user = services::user_of(request);
  HW_TRY(restrict_unless_operator(*user, change.name, change.config));
  change.approve = [&](const ConnectorState* before, const ConnectorConfig& parsed, int tasks) -> ApiResult<Owner> {
    HW_TRY(admit_change(before, change, static_cast<std::size_t>(tasks)));
    return api.owners().approve(user, owner, before, parsed, tasks);
  };
  return api.run_on_leader(request, [&]() -> Reply {
    // A patch is merged and validated before it is approved, and the errors would tell of an operator's settings.
    HW_TRY(api.authorize(request, Use::change, change.name));
    HW_TRY(api.owners().restrict_for_owner(user, owner, change));
    if (change.config.contains(restricted_key)) std::erase(change.removed_keys, restricted_key);
    if (change.mode != Mode::patch) HW_TRY(check_migrated_settings(api, change));
    HW_ASSIGN(const ConfigWriter::Outcome outcome, api.worker().writer().put(change));
    api.owners().wake();
    // Apache's distributed workers create the tasks after they respond.
    const ConnectorPtr with_tasks = api.environment().worker.is_standalone ? outcome.after : outcome.before;
    const std::size_t tasks = with_tasks ? with_tasks->tasks.size() : 0;
    Json info = connector_info(api, request, change.name, *outcome.after, tasks);
    if (!owner.empty()) info.add("owner", outcome.after->owner.principal);
    Reply reply = ok(info, outcome.before ? 200 : 201);
    if (!outcome.before)
      reply->headers.push_back({"Location", request.base_url() + "/connectors/" + http::escape(change.name)});
    return reply;
  });
}

services::AuditEvent::Outcome audit_outcome(int status) {
  using enum services::AuditEvent::Outcome;
  return status < 400 ? done : status == 403 ? denied : failed;
}

Reply create_connector(Api& api, const Request& request) {
  HW_ASSIGN(const Json body, parse_body(request));
  HW_ASSIGN(const std::string owner, requested_owner(request, body["owner"]));
  HW_ASSIGN(const ConfigWriter::Change change, parse_creation(body));
  Reply reply = apply(api, request, change, owner);
  const int status = reply ? reply->status : reply.error().status;
  api.context().audit(
      request, {"POST", "/connectors/" + change.name + (owner.empty() ? "" : " for " + owner), audit_outcome(status)});
  return reply;
}

template <Mode mode>
Reply change_config(Api& api, const Request& request) {
  ConfigWriter::Change change{request.parameter("connector"), mode};
  HW_ASSIGN(const Json body, parse_body(request));
  HW_ASSIGN(change.config, parse_config(body, &change.removed_keys));
  HW_TRY(check_name(change.name, change.config));
  HW_ASSIGN(const std::string owner, requested_owner(request));
  Reply reply = apply(api, request, change, owner);
  if (!owner.empty())
    api.context().audit(request, {request.method, fmt::format("/connectors/{}/config for {}", change.name, owner),
                                  audit_outcome(reply ? reply->status : reply.error().status)});
  return reply;
}

Reply get_connector(Api& api, const Request& request) {
  HW_ASSIGN(const ConnectorPtr state, api.connector(request));
  return ok(connector_info(api, request, request.parameter("connector"), *state, state->tasks.size()));
}

Reply get_config(Api& api, const Request& request) {
  HW_ASSIGN(const ConnectorPtr state, api.connector(request));
  return ok(ConfigView(api, request, request.parameter("connector"), *state)(state->shown_config()));
}

Reply get_tasks(Api& api, const Request& request) {
  HW_ASSIGN(const ConnectorPtr state, api.connector(request));
  const std::string& name = request.parameter("connector");
  const ConfigView view(api, request, name, *state);
  Json tasks = Json::array();
  for (const Properties& config : state->tasks) {
    HW_TRY(reserve_for(request, bytes_of(config)));
    tasks.push(Json::object({{"id", task_id(name, tasks.size())}, {"config", view(config)}}));
  }
  return ok(tasks);
}

Reply hand_over(Api& api, const Request& request) {
  const std::string& name = request.parameter("connector");
  const services::UserPtr caller = services::user_of(request);
  HW_ASSIGN(const Json body, parse_body(request));
  if (body.size() != (body["owner"].is_string() ? 1U : 0U) || body["owner"] == Json(""))
    return api_error(400, R"(Expected {"owner": "Group:NAME"}, {"owner": "User:NAME"}, or {} to become the owner)");
  const std::string owner = body.contains("owner") ? body["owner"].text() : caller->principal();
  const auto previous = api.owners().hand_over(caller, name, owner);
  api.context().audit(request, {"HAND OVER", services::hand_over_text(name, previous.value_or(""), owner),
                                audit_outcome(previous ? 200 : previous.error().status)});
  if (!previous) return std::unexpected(previous.error());
  return ok(Json::object({{"name", name}, {"owner", owner}}));
}

Reply delete_connector(Api& api, const Request& request) {
  HW_TRY(api.worker().writer().remove(request.parameter("connector")));
  return no_body(204);
}

}  // namespace

ApiResult<ConfigWriter::Change> parse_creation(const Json& body) {
  if (!body["config"].is_object()) return api_error(400, "The request needs the object \"config\"");
  HW_ASSIGN(auto config, parse_config(body["config"]));
  ConfigWriter::Change change{std::string(trim(body["name"].text())), Mode::create, std::move(config)};
  const std::string state = http::to_lower(body["initial_state"].text());
  if (state == "paused" || state == "stopped") {
    change.initial_state = state == "paused" ? TargetState::paused : TargetState::stopped;
  } else if (!body["initial_state"].is_null() && state != "running") {
    return api_error(400, "initial_state must be RUNNING, PAUSED or STOPPED");
  }
  HW_TRY(check_name(change.name, change.config));
  return change;
}

void add_config_routes(Api& api) {
  const http::Accepts of_read{"hide_secrets:bool"}, of_change{"owner hide_secrets:bool", "*"};
  // Kafka UI sends `search`, which Apache's workers ignore too.
  api.add("GET", "/connectors", RouteKind::read, list_connectors,
          {"expand:list orphaned:bool hide_secrets:bool search"}, Guard::handler);
  api.add("POST", "/connectors", RouteKind::change, create_connector,
          {of_change.parameters, fmt::format("{} owner", creation_members)}, Guard::handler);
  api.add("GET", "/connectors/{connector}", RouteKind::read, get_connector, of_read);
  api.add("DELETE", "/connectors/{connector}", RouteKind::leader, delete_connector);
  api.add("GET", "/connectors/{connector}/config", RouteKind::read, get_config, of_read);
  api.add("PUT", "/connectors/{connector}/config", RouteKind::change, change_config<Mode::create_or_replace>,
          of_change);
  api.add("PATCH", "/connectors/{connector}/config", RouteKind::change, change_config<Mode::patch>, of_change);
  api.add("PUT", "/connectors/{connector}/owner", RouteKind::leader, hand_over, {.members = "owner"});
  api.add("GET", "/connectors/{connector}/tasks", RouteKind::read, get_tasks, of_read);
}

}  // namespace highwater::connect
