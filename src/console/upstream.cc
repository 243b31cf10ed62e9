#include "console/upstream.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/http/server/json_body.h"
#include "common/http/url.h"
#include "console/api.h"
#include "console/confirmation.h"
#include "console/oidc_settings.h"
#include "console/query_relay.h"
#include "console/read_only.h"
#include "console/token_renewal.h"

namespace highwater::console {
namespace {

http::ClientOptions upstream_options(services::Context& context, const std::string& prefix) {
  http::ClientOptions options = context.read_http_client_options(prefix);
  options.timeout = {};  // a push query runs until the browser leaves
  if (context.requires_login() && options.has_credentials() && !oidc_users_act_as_console(context.settings()))
    context.settings().reject(prefix + (options.authorize ? "bearer.auth.credentials.source" : "basic.auth.user.info"),
                              "with login enabled, the console sends each user's own credentials; remove this setting");
  return options;
}

// Others, such as cookies and redirects, would apply to the console's origin.
http::Headers own_headers(http::Headers headers) {
  std::erase_if(headers,
                [](const http::Field& field) { return !http::to_lower(field.name).starts_with("highwater-"); });
  return headers;
}

// A dot segment could leave the base path of the configured URL. Java's servers ignore what follows a semicolon in a
// segment, so they would see another path than the console's checks.
bool is_plain_path(const http::Request& request) {
  const auto is_dots = [](const std::string& segment) { return segment == "." || segment == ".."; };
  return !request.target.contains('#') && !request.path().contains(';') &&
         std::ranges::none_of(path_segments(request.target), is_dots);
}

// The SQL server cuts a result off when the cluster refuses its credentials, and may notice that first.
std::string end_cause(const Caller& caller, bool has_logged_out, const http::ClientError& error) {
  if (has_logged_out) return session_end_message(caller);
  const std::string cause = renewal_failure(caller);
  if (!cause.empty()) return cause;
  return fmt::format("The SQL server has stopped, or the login has ended ({}).", error.text);
}

}  // namespace

std::vector<std::string> read_urls(services::Settings& settings, const std::string& key) {
  std::vector<std::string> urls = settings.list(key);
  for (std::string& url : urls) {
    const auto parsed = http::Url::parse(url);
    if (!parsed || parsed->host.empty() || !parsed->user_info.empty() || url.contains('?'))
      settings.reject(key, "expected URLs such as https://host:port, without credentials or a query");
    while (url.ends_with('/')) url.pop_back();
  }
  return urls;
}

Upstream::Upstream(services::Context& context, const Mount& mount, std::string name, std::string title,
                   const std::string& prefix, std::string probe_path)
    : name_(std::move(name)),
      path_(mount.api_path() + "/proxy/" + name_),
      is_read_only_(mount.is_read_only),
      title_(std::move(title)),
      url_key_(prefix + "url"),
      urls_(read_urls(context.settings(), url_key_)),
      login_check_(
          std::make_unique<LoginCheck>(title_, context.read_http_client_options(prefix), std::move(probe_path))),
      client_(upstream_options(context, prefix)),
      runtime_(context.runtime()),
      connect_(name_ == "connect" ? std::make_unique<ConnectProxy>() : nullptr),
      passwords_(connect_ ? std::make_unique<PluginPasswords>() : nullptr) {}

Result<http::ClientRequest, http::Response> Upstream::upstream_request(const Caller& caller,
                                                                       const http::Request& request) const {
  if (urls_.empty()) return refuse(404, fmt::format("{} is not configured: set {}.", title_, url_key_));
  if (!request.target.starts_with(path_ + '/') || !is_plain_path(request))
    return refuse(
        400, "The path must start with the API prefix, and must not contain '#', ';' or the segments '.' and '..'.");
  http::ClientRequest outgoing{
      .method = request.method, .url = without_confirmation(request.target.substr(path_.size())), .body = request.body};
  for (const char* header : {"Accept", "Content-Type", "Highwater-Accept-Notices"})
    if (const auto value = request.header(header)) outgoing.headers.push_back({header, std::string(*value)});
  if (!caller.authorization.empty()) outgoing.headers.push_back({"Authorization", caller.authorization});
  return outgoing;
}

// The body is written anew, so that the SQL server cannot read other statements in it than those that were checked.
Result<std::string, http::Response> Upstream::body_that_only_reads(const http::Request& request) const {
  if (request.method == "GET" || request.method == "HEAD") return std::string();
  if (name_ != "sql" || request.method != "POST" || !takes_statements(request.path().substr(path_.size())))
    return refuse(403, read_only_refusal);
  const auto body = http::parse_json_body(request);
  if (!body) return refuse(body.error().status, body.error().message);
  if (const auto reads = check_statements_only_read(*body); !reads) return refuse(403, reads.error().text);
  return body->dump();
}

Result<http::Response, http::ClientError> Upstream::send_to_any(const Caller& caller,
                                                                const std::vector<std::string>& urls,
                                                                http::ClientRequest& request) const {
  const std::string target = request.url;
  Result<http::Response, http::ClientError> response;
  for (const std::string& url : urls) {
    request.url = url + target;
    const auto refusal = login_check_->refusal(*caller.user, url);
    if (refusal && *refusal) return **refusal;
    response = refusal ? client_.send(request) : std::unexpected(refusal.error());
    if (response || response.error().kind != http::ClientError::Kind::unreachable) break;
  }
  return response;
}

Outcome<void> Upstream::require_own_rights(const Caller& caller) const {
  for (const std::string& url : urls_) {
    const auto refusal = login_check_->refusal(*caller.user, url);
    if (refusal && *refusal) return std::unexpected(**refusal);
  }
  return {};
}

services::ConnectWorker Upstream::sender_to(const Caller& caller, const std::vector<std::string>& urls) const {
  const auto send = [this, &caller, urls](http::ClientRequest request) {
    if (!caller.authorization.empty()) request.headers.push_back({"Authorization", caller.authorization});
    if (!request.timeout) request.timeout = Duration::from_seconds(15);
    const kafka::BlockingScope blocking;
    return send_to_any(caller, urls, request);
  };
  return {urls.front(), send};
}

std::vector<services::ConnectWorker> Upstream::workers(const Caller& caller) const {
  std::vector<services::ConnectWorker> all;
  for (const std::string& url : urls_) all.push_back(sender_to(caller, {url}));
  return all;
}

std::vector<services::ConnectWorker> Upstream::unfiltered_installations(const Caller& caller) const {
  std::vector<services::ConnectWorker> all;
  if (connect_ && urls_.size() > 1) {
    const services::ConnectClusters clusters = connect_->discover(workers(caller));
    for (const services::ConnectCluster& cluster : clusters.all) all.push_back(cluster.worker());
  }
  if (all.empty() && is_configured()) all.push_back(sender_to(caller, urls_));
  return all;
}

std::vector<services::ConnectWorker> Upstream::installations(const Caller& caller) const {
  return with_secrets_hidden(unfiltered_installations(caller));
}

std::vector<services::ConnectWorker> Upstream::instances(const Caller& caller) const {
  return with_secrets_hidden(workers(caller));
}

std::vector<services::ConnectWorker> Upstream::with_secrets_hidden(std::vector<services::ConnectWorker> all) const {
  if (!passwords_) return all;
  for (services::ConnectWorker& worker : all)
    worker.send = [this, unfiltered = worker](http::ClientRequest request) {
      SecretFilter filter(*passwords_, {unfiltered}, path_segments(request.url));
      auto response = unfiltered.send(std::move(request));
      if (response) filter.hide_in_errors(*response);
      return response;
    };
  return all;
}

http::Response Upstream::response_for_browser(Result<http::Response, http::ClientError> response) const {
  if (!response) return http::json_error(502, title_ + ": " + response.error().text);
  // A 401 would tell the browser that its session has ended.
  if (response->status == 401) return http::json_error(502, title_ + " rejected the credentials.");
  return {response->status, response->content_type, std::move(response->body),
          response->ok() ? own_headers(std::move(response->headers)) : http::Headers()};
}

Outcome<http::Response> Upstream::call_connect(const Caller& caller, http::ClientRequest request) const {
  HW_ASSIGN(ConnectRoute route, connect_->route(workers(caller), request));
  if (route.urls.empty()) {
    http::Response response = http::Response::json(200, route.members);
    SecretFilter(*passwords_, std::move(route.sources), path_segments(request.url)).hide(response);
    return response;
  }
  SecretFilter filter(*passwords_, {sender_to(caller, route.urls)}, path_segments(request.url));
  HW_ASSIGN(const std::string body, filter.restore(request.method, request.body));
  request.body = body;
  http::Response response = response_for_browser(send_to_any(caller, route.urls, request));
  filter.hide(response);
  if (!response.ok() || route.members.is_null()) return response;
  Json result = Json::parse(response.body).value_or(Json());
  for (const auto& [key, value] : route.members.members()) result.set(key, value);
  return http::Response::json(response.status, result);
}

// CREATE CONNECTOR returns the configuration, DESCRIBE CONNECTOR the traces, and SET its own text.
http::Response Upstream::run_statements(const Caller& caller, const Upstream& connect,
                                        http::ClientRequest request) const {
  http::Response response = response_for_browser(send_to_any(caller, urls_, request));
  const bool has_connector = response.body.contains(R"("connector.class")") || response.body.contains(R"("trace")");
  auto clusters = has_connector ? connect.unfiltered_installations(caller) : std::vector<services::ConnectWorker>();
  SecretFilter(*connect.passwords_, std::move(clusters), {}).hide(response);
  return response;
}

void Upstream::stream(const Caller& caller, http::ClientRequest request, const std::function<bool()>& has_logged_out,
                      http::Exchange& exchange) const {
  const std::string target = request.url;
  bool has_begun = false;
  std::optional<QueryRelay> query;
  request.on_headers = [&](const http::Response& head) {
    has_begun = head.ok() && head.status != 204;
    if (!has_begun) return;
    exchange.begin(as_data({head.status, head.content_type, "", own_headers(head.headers)}));
    if (name_ == "sql" && QueryRelay::fits(target, head))
      query.emplace(exchange, caller, client_, request.url.substr(0, request.url.size() - target.size()), head,
                    runtime_);
  };
  request.on_data = [&](std::string_view bytes) {
    return query ? query->write(bytes) : exchange.wait_writable() && exchange.write(bytes);
  };
  auto response = send_to_any(caller, urls_, request);
  if (query && response) return query->finish();
  if (query) return query->fail(end_cause(caller, has_logged_out(), response.error()));
  if (has_begun) return response ? exchange.finish() : exchange.abort();
  exchange.respond(as_data(response_for_browser(std::move(response))));
}

void Upstream::forward(Sessions& sessions, const Upstream& connect, http::Exchange& exchange) const {
  auto caller = sessions.identify(exchange.request());
  if (!caller) return exchange.respond(as_data(std::move(caller.error())));
  auto request = upstream_request(*caller, exchange.request());
  if (!request) return exchange.respond(as_data(std::move(request.error())));
  Outcome<std::string> checked_body;  // the request only refers to its body
  if (is_read_only_) {
    checked_body = body_that_only_reads(exchange.request());
    if (!checked_body) return exchange.respond(as_data(std::move(checked_body.error())));
    request->body = *checked_body;
  }
  if (const auto loss = loss_in_service(name_, request->method, path_segments(request->url)); !loss.empty())
    if (auto confirmed = require_confirmation(exchange.request(), loss); !confirmed)
      return exchange.respond(as_data(std::move(confirmed.error())));
  const auto has_logged_out = sessions.watch(exchange.request());
  request->is_cancelled = [&] { return exchange.is_closed() || has_logged_out(); };
  if (connect_) {
    auto response = call_connect(*caller, std::move(*request));
    return exchange.respond(as_data(std::move(response ? *response : response.error())));
  }
  if (name_ == "sql" && path_segments(request->url) == std::vector<std::string>{"ksql"})
    return exchange.respond(as_data(run_statements(*caller, connect, std::move(*request))));
  stream(*caller, std::move(*request), has_logged_out, exchange);
}

usage::Services services_of(const std::vector<Upstream>& upstreams, const Caller& caller,
                            Upstream::Addresses addresses) {
  usage::Services services;
  for (const Upstream& upstream : upstreams) {
    using enum usage::Service;
    const usage::Service service = upstream.name() == "connect" ? connect : upstream.name() == "sql" ? sql : registry;
    services.settings[service] = upstream.url_key();
    for (const auto& [url, send] : (upstream.*addresses)(caller))
      services.addresses.push_back({.service = service, .send = send, .url = url});
  }
  return services;
}

}  // namespace highwater::console
