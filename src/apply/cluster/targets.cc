#include "apply/cluster/targets.h"

#include <fmt/core.h>

#include <cstdlib>

#include "client/internal/admin.h"
#include "common/foundation/base/try.h"
#include "common/http/message.h"
#include "common/protocol/api/error_code.h"

namespace highwater::declared {
namespace {

Result<void> open_service(Targets& targets, const tools::ServiceKind& kind, bool is_local,
                          std::optional<Service>& service) {
  const tools::Arguments& arguments = *targets.arguments;
  HW_ASSIGN(const auto urls, services::named_urls(arguments, kind, kind.option));
  if (!is_local && urls.empty() && !arguments.has(kind.option)) return {};
  const bool is_connect = kind.key == tools::connect_service.key;
  if (is_connect) {
    HW_ASSIGN(targets.connect_endpoints, services::ConnectEndpoints::open(arguments, kind.option));
  } else {
    HW_ASSIGN(services::Endpoint endpoint, services::Endpoint::open(arguments, kind, kind.option));
    targets.other_endpoints.push_back(std::make_unique<services::Endpoint>(std::move(endpoint)));
  }
  service.emplace(Service{is_connect ? targets.connect_endpoints->first() : *targets.other_endpoints.back(),
                          std::string(kind.option), arguments.has(kind.option) || !is_local});
  return {};
}

io::Task<bool> wait_for(io::Reactor& reactor, Duration time) {
  const Instant end = reactor.now() + time;
  co_await reactor.sleep_until(end);
  co_return true;
}

}  // namespace

void pause(const kafka::Admin& admin, kafka::Milliseconds time) {
  const kafka::AdminBody& body = kafka::AdminBody::of(admin);
  body.wait(wait_for(body.handle().cluster->reactor(), kafka::to_duration(time)));
}

Result<std::optional<Json>> Service::find(std::string_view method, const std::string& target, const Json& body) const {
  const std::string text = body.is_null() ? "" : body.dump();
  const auto response =
      endpoint.client.send({std::string(method), endpoint.url + target, {{"Content-Type", "application/json"}}, text});
  if (!response)
    return failure(fmt::format("{}. Check {}, and that the service is running.", response.error().text, option));
  if (response->status == 404) return std::nullopt;
  if (!response->ok())
    return std::unexpected(Failure{.text = services::error_message(*response), .code = response->status});
  auto json = response->body.empty() ? Json() : Json::parse(response->body);
  if (!json) return failure(fmt::format("{} did not respond with JSON. Check {}.", endpoint.url, option));
  return std::move(*json);
}

Result<Json> Service::call(std::string_view method, const std::string& target, const Json& body) const {
  HW_ASSIGN(std::optional<Json> found, find(method, target, body));
  if (!found) return failure(fmt::format("{}{} was not found. Check {}.", endpoint.url, target, option));
  return std::move(*found);
}

Result<void> Service::change(std::string_view method, const std::string& target, const Json& body) const {
  HW_TRY(call(method, target, body));
  return {};
}

bool Service::is_expected() const {
  if (is_named) return true;
  const auto response = endpoint.client.send({.url = endpoint.url + "/"});
  return response || response.error().kind != http::ClientError::Kind::unreachable;
}

Result<Targets> Targets::open(const tools::Arguments& arguments) {
  HW_ASSIGN(const tools::ClusterChoice choice, services::chosen_cluster(arguments));
  const Properties settings = tools::without_service_keys(choice.client.settings);
  kafka::Config client(settings.begin(), settings.end());
  const bool is_local = choice.servers.empty();
  client["bootstrap.servers"] = is_local ? tools::local_servers : choice.servers;
  HW_ASSIGN(const kafka::Admin admin, checked(kafka::Admin::open(client)));
  Targets targets{std::move(client), admin.with({.unreachable_timeout = kafka::Milliseconds(10'000)}), {}, {}, {},
                  &arguments};
  HW_TRY(open_service(targets, tools::registry_service, is_local, targets.registry));
  HW_TRY(open_service(targets, tools::connect_service, is_local, targets.connect));
  HW_TRY(open_service(targets, tools::sql_service, is_local, targets.sql));
  return targets;
}

Result<const usage::Services*> Targets::surveyed_services() {
  if (!all_services) {
    HW_ASSIGN(all_services, usage::read_services(*arguments, client["bootstrap.servers"]));
  }
  return &*all_services;
}

Login Targets::login() const {
  const auto protocol = client.find("security.protocol");
  const bool has_sasl = protocol != client.end() && http::to_lower(protocol->second).starts_with("sasl");
  const auto choice = services::chosen_cluster(*arguments);
  const bool has_own = arguments->has("--user") || arguments->has("--token") ||
                       (choice && choice->client.settings.contains("basic.auth.user.info")) ||
                       std::getenv("HIGHWATER_TOKEN") != nullptr;
  return has_sasl || has_own ? Login::required : Login::none;
}

bool is_denial(const kafka::Error& error) {
  using api::ErrorCode;
  return error.code == api::wire_code(ErrorCode::cluster_authorization_failed) ||
         error.code == api::wire_code(ErrorCode::topic_authorization_failed) ||
         error.code == api::wire_code(ErrorCode::group_authorization_failed);
}

bool is_gone(const kafka::Result<kafka::Settings>& described) {
  return !described && described.error().code == api::wire_code(api::ErrorCode::unknown_topic_or_partition);
}

}  // namespace highwater::declared
