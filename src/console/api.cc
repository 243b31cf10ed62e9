#include "console/api.h"

#include <fmt/core.h>

#include <algorithm>

#include "console/read_only.h"
#include "console/token_renewal.h"

namespace highwater::console {
namespace {

int status_of_code(api::ErrorCode code) {
  using enum api::ErrorCode;
  constexpr std::pair<api::ErrorCode, int> statuses[] = {
      {topic_authorization_failed, 403},
      {group_authorization_failed, 403},
      {cluster_authorization_failed, 403},
      {unknown_topic_or_partition, 404},
      {group_id_not_found, 404},
      {resource_not_found, 404},
      {topic_already_exists, 409},
      {non_empty_group, 409},
      {unknown_member_id, 409},
      {group_subscribed_to_topic, 409},
      {unknown_topic_id, 410},
      {message_too_large, 413},
      {security_disabled, 501},
      {sasl_authentication_failed, 502},
      {unknown_server_error, 502},
      {leader_not_available, 503},
      {not_leader_or_follower, 503},
      {coordinator_not_available, 503},
      {not_enough_replicas, 503},
  };
  const auto* found = std::ranges::find(statuses, code, &std::pair<api::ErrorCode, int>::first);
  return found == std::end(statuses) ? 400 : found->second;
}

int status_of_error(const kafka::Error& error) {
  using enum kafka::Error::Kind;
  if (error.kind == refused) return status_of_code(api::error_from_wire(error.code));
  if (error.kind == config) return 400;
  if (error.kind == unsupported) return 501;
  return error.kind == timed_out ? 504 : 503;
}

bool has_long_parameter(const http::Request& request) {
  const auto is_long = [](const http::Field& field) { return field.value.size() > name_bytes_max; };
  return std::ranges::any_of(request.path_parameters, is_long) ||
         std::ranges::any_of(request.query_parameters, is_long);
}

}  // namespace

std::unexpected<http::Response> refuse(const kafka::Error& error) { return refuse(status_of_error(error), error.text); }

Reply changed(const kafka::Result<void>& result) {
  if (!result) return refuse(result.error());
  return Json::object();
}

http::Response as_data(http::Response response) {
  response.headers.push_back({"Cache-Control", "no-store"});
  response.headers.push_back({"X-Content-Type-Options", "nosniff"});
  response.headers.push_back({"Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'"});
  return response;
}

kafka::Admin Call::admin(std::optional<std::string> label) const {
  return client->with(
      {.unreachable_timeout = kafka::Milliseconds(3000), .waits_for_leaders = false, .label = std::move(label)});
}

kafka::Admin Call::admin_without_retries(std::optional<std::string> label) const {
  return admin(std::move(label)).with({.retries = 0});
}

void Call::audit(std::string_view change, std::string object) {
  action = change;
  objects.push_back(std::move(object));
}

Outcome<kafka::Metadata> Call::all_topics() const {
  auto metadata = checked(admin().describe_all_topics());
  if (metadata) std::erase_if(metadata->topics, [](const auto& entry) { return !entry.second; });
  return metadata;
}

Outcome<kafka::TopicFacts> Call::topic(const std::string& name) const {
  auto found = admin().describe_topic(name);
  if (!found && has_code(found.error(), api::ErrorCode::unknown_topic_or_partition))
    return refuse(404, fmt::format("Topic '{}' does not exist.", name));
  return checked(std::move(found));
}

kafka::Offsets Call::offsets(const kafka::Partitions& partitions, std::int64_t timestamp) const {
  kafka::Offsets found;
  // One retry, because a pooled connection may have been closed.
  for (const auto& [partition, offset] : admin().with({.retries = 1}).list_offsets(partitions, timestamp))
    if (offset) found.emplace_hint(found.end(), partition, *offset);
  return found;
}

std::string name_of(const kafka::Partition& partition) {
  return fmt::format("{}-{}", partition.topic, partition.index);
}

kafka::Partitions partitions_of(const kafka::TopicFacts& topic) {
  kafka::Partitions partitions;
  for (const auto& partition : topic.partitions) partitions.insert({topic.name, partition.index});
  return partitions;
}

Json offset_json(const kafka::Offsets& offsets, const kafka::Partition& partition) {
  const auto found = offsets.find(partition);
  return found == offsets.end() ? Json() : Json(found->second);
}

Api::Api(services::Context& context, Mount mount)
    : context_(context),
      mount_(std::move(mount)),
      config_(context.client_config()),
      sessions_(context, mount_),
      clients_(context.runtime()) {
  // Somebody is waiting for the page.
  config_.emplace("request.timeout.ms", "10000");
  config_.emplace("default.api.timeout.ms", "15000");  // allows a second attempt if a broker hangs
  config_.emplace("client.id", "highwater-console");

  http::Router& router = context.router();
  router.add("POST", mount_.api_path() + "/login",
             [this](const auto& request) { return as_data(sessions_.log_in(request)); },
             {.access = http::Access::open, .body_bytes = 64 << 10, .accepts = {.members = "user password token"}});
  router.add("POST", mount_.api_path() + "/logout",
             [this](const auto& request) { return as_data(sessions_.log_out(request)); },
             {.access = http::Access::open, .body_bytes = 64 << 10});
}

void Api::add(std::string_view method, std::string_view pattern, Handler handler, http::Accepts accepts,
              http::Audit audit) {
  add_route(method, pattern, std::move(handler), method == "GET" ? Effect::reads : Effect::changes,
            {.audit = audit, .accepts = std::move(accepts)});
}

void Api::add_read(std::string_view method, std::string_view pattern, Handler handler, http::Accepts accepts) {
  add_route(method, pattern, std::move(handler), Effect::reads,
            {.audit = http::Audit::denials, .accepts = std::move(accepts)});
}

void Api::add_route(std::string_view method, std::string_view pattern, Handler handler, Effect effect,
                    http::RouteOptions options) {
  const auto respond = [this, effect, handler = std::move(handler)](const http::Request& request) {
    auto call = begin_call(request, effect);
    if (!call) return as_data(std::move(call.error()));
    Reply reply = handler(*call);
    write_audit(*call, reply ? 200 : reply.error().status);
    return as_data(reply ? http::Response::json(200, *reply) : std::move(reply.error()));
  };
  // Open for the frame, which knows no cookies: begin_call() checks the login.
  options.access = http::Access::open;
  context_.router().add(method, mount_.api_path().append(pattern), respond, std::move(options));
}

void Api::add_read_stream(std::string_view method, std::string_view pattern, StreamHandler handler,
                          http::Accepts accepts) {
  const auto respond = [this, handler = std::move(handler)](const http::ExchangePtr& exchange) {
    auto call = begin_call(exchange->request(), Effect::reads);
    if (!call) return exchange->respond(as_data(std::move(call.error())));
    auto outcome = handler(*call, *exchange);
    write_audit(*call, outcome ? 200 : outcome.error().status);
    if (!outcome) exchange->respond(as_data(std::move(outcome.error())));
  };
  context_.router().add_async(method, mount_.api_path().append(pattern), respond,
                              {.run = http::Run::thread,
                               .access = http::Access::open,
                               .audit = http::Audit::denials,
                               .accepts = std::move(accepts)});
}

Outcome<Call> Api::begin_call(const http::Request& request, Effect effect) {
  auto caller = sessions_.identify(request);
  if (!caller) return std::unexpected(std::move(caller.error()));
  if (effect == Effect::changes && mount_.is_read_only) return refuse(403, read_only_refusal);
  if (has_long_parameter(request))
    return refuse(400, fmt::format("A parameter is longer than {} bytes.", name_bytes_max));
  kafka::Config config = caller->with_newest_token(caller->user->client_config(config_));
  auto client = clients_.acquire(caller->client_key(), config);
  if (!client) return refuse(client.error());
  kafka::Task renewal = keep_renewing(*caller, context_.runtime());
  return Call{request,           std::move(*caller), std::move(config), context_.runtime(), std::move(*client),
              std::move(renewal)};
}

void Api::write_audit(const Call& call, int status) {
  using enum services::AuditEvent::Outcome;
  const auto outcome = status == 200 ? done : status == 403 ? denied : failed;
  for (const std::string& object : call.objects) context_.audit(call.request, {call.action, object, outcome});
}

}  // namespace highwater::console
