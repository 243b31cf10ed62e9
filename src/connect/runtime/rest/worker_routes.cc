// The worker's version, health and log levels.
#include <fmt/core.h>

#include <algorithm>
#include <cctype>

#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "connect/runtime/rest/api.h"

namespace highwater::connect {
namespace {

using http::Request;

constexpr std::size_t max_logger_name_bytes = 1000;

Reply get_root(Api& api, const Request& /*request*/) {
  auto admin = open_task_admin(api.context().client_config(), api.context().runtime(), Milliseconds(5000));
  const auto cluster = admin ? admin->describe_cluster() : std::unexpected(kafka::Error());
  // Tools choose their requests by the version, so it is that of Apache's API.
  Reply reply = ok(Json::object({{"version", "4.4.0"},
                                 {"commit", fmt::format("highwater-{}", plugin_version())},
                                 {"kafka_cluster_id", cluster ? Json(cluster->id) : Json()}}));
  // By this, our tools tell which URLs belong to one cluster. Strict clients refuse another member of the body.
  if (const WorkerConfig& worker = api.environment().worker; !worker.is_standalone)
    reply->headers.push_back({"Highwater-Connect-Group", http::escape(worker.group)});
  return reply;
}

http::Response health(const Worker& worker) {
  const auto ready = worker.ready();
  const std::string message =
      ready ? "Worker has completed startup and is ready to handle requests." : "Worker is still starting up.";
  return http::Response::json(ready ? 200 : 503,
                              Json::object({{"status", ready ? "healthy" : "starting"}, {"message", message}}));
}

Reply get_logger(Api& api, const Request& request) {
  const Json all = api.logs().describe();
  const std::string& name = request.parameter("logger");
  return all.contains(name) ? ok(all[name]) : api_error(404, fmt::format("Logger {} not found.", name));
}

Reply set_logger(Api& api, const Request& request) {
  HW_ASSIGN(const auto body, parse_body(request));
  if (!body["level"].is_string()) return api_error(400, "Desired 'level' parameter was not specified in request.");
  std::string text = body["level"].text();
  std::ranges::transform(text, text.begin(),
                         [](unsigned char letter) { return static_cast<char>(std::toupper(letter)); });
  const auto level = log_level(text);
  if (!level) return api_error(404, fmt::format("invalid log level '{}'.", body["level"].text()));
  const std::string& name = request.parameter("logger");
  if (name.size() > max_logger_name_bytes)
    return api_error(400, fmt::format("The name of a logger may have at most {} bytes.", max_logger_name_bytes));
  if (!api.logs().describe().contains(name)) HW_TRY(admit_new_state());
  if (http::equals_ignoring_case(request.query("scope").value_or(""), "cluster"))
    return api.run_on_leader(request, [&]() -> Reply {
      HW_TRY(api.worker().writer().set_log_level(name, text));
      return no_body(204);
    });
  return ok(json_array(api.logs().set(name, *level)));
}

}  // namespace

void add_worker_routes(Api& api) {
  api.add("GET", "/", RouteKind::plain, get_root, {}, Guard::handler);
  api.context().router().add("GET", "/health", [&api](const Request&) { return health(api.worker()); },
                             {.access = http::Access::open});
  api.add("GET", "/admin/loggers", RouteKind::plain,
          [](Api& self, const Request&) { return ok(self.logs().describe()); });
  api.add("GET", "/admin/loggers/{logger}", RouteKind::plain, get_logger);
  api.add("PUT", "/admin/loggers/{logger}", RouteKind::change, set_logger, {"scope", "level"});
}

}  // namespace highwater::connect
