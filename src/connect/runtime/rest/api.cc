#include "connect/runtime/rest/api.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"
#include "common/http/server/json_body.h"
#include "common/http/server/memory_pressure.h"
#include "common/http/url.h"
#include "connect/runtime/config/connector_classes.h"

namespace highwater::connect {
namespace {

constexpr std::int64_t load_limit_ms = 10'000;
constexpr std::int64_t forward_limit_ms = 60'000;
constexpr std::size_t max_config_keys = 10'000;

std::string forwarded_target(const http::Request& request) {
  std::string target = fmt::format("{}?forward=false", request.path());
  for (const auto& [name, value] : request.query_parameters)
    if (name != "forward") target += fmt::format("&{}={}", http::escape(name), http::escape(value));
  return target;
}

}  // namespace

Api::Api(services::Context& context, Worker& worker, Owners& owners, LogControl& logs)
    : context_(context), worker_(worker), owners_(owners), logs_(logs), peers_(context.peer_client_options()) {}

void Api::add(std::string_view method, std::string_view pattern, RouteKind kind, Handler handler, http::Accepts accepts,
              Guard guard, http::Audit audit) {
  if (kind != RouteKind::plain) accepts.parameters += " forward:bool";
  const auto respond = [this, kind, handler, guard](const http::Request& request) {
    Reply reply = dispatch(request, kind, handler, guard);
    return reply ? std::move(*reply) : http::json_error(reply.error().status, reply.error().text);
  };
  context_.router().add(method, pattern, respond, {.audit = audit, .accepts = std::move(accepts)});
}

ApiResult<> Api::wait_until_loaded() const {
  for (const std::int64_t deadline = monotonic_ms() + load_limit_ms;;) {
    const auto loaded = environment().configs.log().ready();
    if (loaded) return {};
    if (monotonic_ms() > deadline || !worker_.wait(Milliseconds(50))) return api_error(503, loaded.error().text);
  }
}

ApiResult<> Api::authorize(const http::Request& request, Use use, const std::string& name) const {
  const services::User& user = *services::user_of(request);
  if (name.empty()) return require(user, cluster_permission(use));
  HW_ASSIGN(const bool is_allowed, has_cluster_right(user, use));
  if (is_allowed) return {};
  HW_TRY(require_name(user, use, name));
  HW_TRY(wait_until_loaded());
  ConfigStore& configs = environment().configs;
  // A connector that this worker has not seen yet may be an operator's.
  if (use == Use::change || !configs.find(name))
    if (const auto read = configs.log().read_to_end(); !read) return api_error(503, read.error().text);
  return require_connector(user, use, name, configs.find(name).get());
}

Reply Api::dispatch(const http::Request& request, RouteKind kind, Handler handler, Guard guard) {
  const bool is_change = kind == RouteKind::change || kind == RouteKind::leader;
  if (guard == Guard::path)
    HW_TRY(authorize(request, is_change ? Use::change : Use::read, request.parameter("connector")));
  if (kind == RouteKind::leader) return run_on_leader(request, [&] { return handler(*this, request); });
  if (kind == RouteKind::read) HW_TRY(wait_until_loaded());
  return handler(*this, request);
}

ApiResult<ConnectorPtr> Api::connector(const http::Request& request) const {
  const std::string& name = request.parameter("connector");
  ConfigStore& configs = environment().configs;
  // Another worker may have created it a moment ago.
  if (!configs.find(name) && worker_.ready()) static_cast<void>(configs.log().read_to_end());
  if (ConnectorPtr state = configs.find(name)) return state;
  return connector_not_found(name);
}

Result<http::Response, http::ClientError> Api::forward(const http::Request& request, const std::string& url) const {
  http::ClientRequest copy{request.method,
                           url + forwarded_target(request),
                           {{"Content-Type", "application/json"}},
                           request.body,
                           Duration::from_seconds(90)};
  if (const auto credentials = request.header("Authorization"))
    copy.headers.push_back({"Authorization", std::string(*credentials)});
  HW_ASSIGN(auto response, peers_.send(copy));
  http::Response relayed{response.status, response.content_type, std::move(response.body)};
  if (const auto location = response.header("Location"))
    relayed.headers.push_back({"Location", replace_all(*location, url, request.base_url())});
  if (const auto cause = response.header(http::error_cause_header))
    relayed.headers.push_back({http::error_cause_header, std::string(*cause)});
  return relayed;
}

Reply Api::run_at(const http::Request& request, const std::function<std::string(const ClusterView&)>& locate,
                  const std::function<Reply()>& here) {
  constexpr const char* rebalancing =
      "Cannot complete request because of a conflicting operation (e.g. worker rebalance)";
  constexpr const char* rebalancing_cause = "rebalancing";
  const std::int64_t deadline = monotonic_ms() + forward_limit_ms;
  for (;;) {
    HW_ASSIGN(const auto view, worker_.join());
    const std::string url = locate(*view);
    if (url == environment().worker.url) return here();
    if (request.query("forward") == "false") {
      http::Response refusal = http::json_error(409, rebalancing);
      refusal.headers.push_back({http::error_cause_header, rebalancing_cause});
      return refusal;
    }
    ApiError error{409, rebalancing};
    if (!url.empty()) {
      auto response = forward(request, url);
      if (response && response->header(http::error_cause_header) != rebalancing_cause) {
        static_cast<void>(environment().configs.log().read_to_end());  // so that the caller reads its own change here
        return std::move(*response);
      }
      if (!response) error = {500, "Forwarding the request to another worker failed: " + response.error().text};
      if (!response && response.error().kind != http::ClientError::Kind::unreachable) return std::unexpected(error);
    }
    if (monotonic_ms() > deadline || !worker_.wait(Milliseconds(250))) return std::unexpected(error);
  }
}

Reply Api::run_on_leader(const http::Request& request, const std::function<Reply()>& here) {
  return run_at(request, [](const ClusterView& view) { return view.leader_url; }, here);
}

ApiResult<> admit_new_state(std::size_t bytes) {
  if (const auto admitted = http::admit_new_state(bytes); !admitted)
    return api_error(admitted.error().status, admitted.error().message);
  return {};
}

ApiResult<> reserve_for(const http::Request& request, std::size_t bytes) {
  if (const auto reserved = request.reserve(4 * bytes); !reserved)
    return api_error(reserved.error().status, reserved.error().message);
  return {};
}

ApiResult<Json> parse_body(const http::Request& request) {
  auto json = http::parse_json_body(request, {.max_depth = 16, .max_values = 200'000});
  if (!json && json.error().status != 400) return api_error(json.error().status, json.error().message);
  if (!json) return api_error(400, "The request body is not JSON: " + json.error().message);
  if (!json->is_object()) return api_error(400, "The request body must be a JSON object");
  return std::move(*json);
}

ApiResult<Properties> parse_config(const Json& json, std::vector<std::string>* null_keys) {
  if (json.size() > max_config_keys)
    return api_error(413, fmt::format("A configuration is limited to {} keys", max_config_keys));
  Properties config;
  for (const auto& [key, value] : json.members()) {
    if (value.is_array() || value.is_object())
      return api_error(
          400,
          fmt::format("The value of \"{}\" must be a string{}", key,
                      key == "config"
                          ? "; this endpoint takes the configuration itself, not an object with \"name\" and \"config\""
                          : ""));
    if (!value.is_null()) config.emplace(key, value.text());
    if (value.is_null() && null_keys != nullptr) null_keys->push_back(key);
  }
  return config;
}

std::string_view connector_type(const ConnectorState& state) {
  const ConnectorClass* type = find_connector_class(trimmed_value(state.config, "connector.class"));
  if (type == nullptr) return "unknown";
  return type->is_sink() ? "sink" : "source";
}

}  // namespace highwater::connect
