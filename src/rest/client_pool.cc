#include "rest/client_pool.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "common/foundation/base/cache_capacity.h"
#include "common/io/linux/clock.h"
#include "common/io/linux/resource_limits.h"
#include "common/protocol/api/internal_topics.h"
#include "serde/registry/http_registry.h"
#include "service/registry_access/registry_access.h"

namespace highwater::rest {
namespace {

constexpr Duration registry_timeout = Duration::from_seconds(30);

}  // namespace

ClientPool::ClientPool(services::Context& context)
    : runtime_(context.runtime()),
      options_{.producer = context.read_client_config({"producer."}), .admin = context.read_client_config({"admin."})},
      max_users_(static_cast<std::size_t>(context.settings().integer("highwater.rest.max.users", 256, 1))) {
  services::Settings& settings = context.settings();
  counters_.max_pending_bytes = static_cast<std::size_t>(settings.integer(
      "highwater.rest.max.pending.bytes", io::read_cgroup_limits().memory_budget(512 << 20, 4), 1, INT64_MAX));
  // A caller waits for each of these.
  options_.producer.emplace("linger.ms", "0");
  options_.producer.emplace("max.block.ms", "5000");
  options_.admin.emplace("default.api.timeout.ms", "15000");
  options_.admin.emplace("request.timeout.ms", "15000");
  options_.producer.emplace("client.id", "highwater-rest");
  options_.admin.emplace("client.id", "highwater-rest");
  if (const auto acks = options_.producer.find("acks"); acks != options_.producer.end() && acks->second == "0")
    settings.reject("producer.acks",
                    "must not be 0, because the proxy reports success only after a broker acknowledges the record");
  if (const auto producer = kafka::Producer::open(options_.producer, runtime_); !producer)
    settings.reject("producer", producer.error().text);
  if (const auto admin = kafka::Admin::open(options_.admin, runtime_); !admin)
    settings.reject("admin", admin.error().text);
  read_registry_settings(context);
}

void ClientPool::read_registry_settings(services::Context& context) {
  services::Settings& settings = context.settings();
  registry_urls_ = settings.text("schema.registry.url", "http://localhost:8081");
  registry_http_ = context.read_http_client_options("schema.registry.");
  registry_http_.timeout = registry_timeout;
  options_.schemas = {.lifetime = Duration::from_ms(settings.integer("highwater.rest.schema.cache.ms", 1000)),
                      .auto_register = settings.flag("schema.registry.auto.register.schemas").value_or(true),
                      .normalize = settings.flag("schema.registry.normalize.schemas").value_or(false)};
  if (registry_urls_.empty()) return;
  if (const auto why = serde::why_invalid_registry_urls(registry_urls_)) settings.reject("schema.registry.url", *why);
}

Outcome<ClientPtr> ClientPool::open(const http::Request& request, const services::User& user) {
  UserClient::Options options = options_;
  options.producer = user.client_config(options_.producer);
  options.admin = user.client_config(options_.admin);
  if (!registry_urls_.empty()) {
    http::ClientOptions http = registry_http_;
    const bool has_own_login = http.has_credentials() || registry_urls_.contains('@');
    if (!has_own_login && !user.is_anonymous()) http.authorization = request.header("Authorization").value_or("");
    auto registry = serde::open_http_registry(registry_urls_, std::move(http));
    if (!registry) return refuse(registry.error());
    options.registry = services::RegistryAccess(std::move(*registry)).for_user(services::user_of(request));
  }
  return UserClient::open(options, runtime_, counters_);
}

ClientPtr ClientPool::remove_least_recent(std::string_view principal) {
  auto oldest = clients_.end();
  for (auto each = clients_.begin(); each != clients_.end(); ++each)
    if (each->second.is_unused() && (principal.empty() || each->second.principal == principal) &&
        (oldest == clients_.end() || each->second.last_used < oldest->second.last_used))
      oldest = each;
  return oldest == clients_.end() ? nullptr : clients_.extract(oldest).mapped().client;
}

Outcome<ClientPtr> ClientPool::client_of(const http::Request& request) {
  const services::UserPtr user = services::user_of(request);
  ClientPtr evicted;  // closed after the lock is released
  const std::lock_guard lock(mutex_);
  auto found = clients_.find(user->id());
  if (found == clients_.end()) {
    const auto is_own = [&](const auto& each) { return each.second.principal == user->principal(); };
    if (std::cmp_greater_equal(std::ranges::count_if(clients_, is_own), (max_users_ + 1) / 2)) {
      evicted = remove_least_recent(user->principal());
      if (!evicted)
        return refuse(
            Code::too_many_requests,
            fmt::format("{} is using too many different credentials (highwater.rest.max.users).", user->principal()));
    }
    if (!evicted && clients_.size() >= cache_capacity(max_users_)) evicted = remove_least_recent({});
    if (clients_.size() >= max_users_)
      return refuse(Code::unavailable,
                    fmt::format("The limit of {} active users is reached (highwater.rest.max.users).", max_users_));
    auto client = open(request, *user);
    if (!client) return client;
    found = clients_.emplace(user->id(), Entry{std::move(*client), {}, user->principal()}).first;
  }
  found->second.last_used = io::read_monotonic();
  return found->second.client;
}

Outcome<ClientPtr> ClientPool::writer_of(const http::Request& request, const std::string& topic) {
  if (api::is_internal_topic(topic))
    return refuse(Code::kafka_bad_request, fmt::format("Cannot write to the internal topic '{}'.", topic));
  const services::UserPtr user = services::user_of(request);
  const Result<bool> allowed = user->may({api::AclOperation::write, api::AclResource::topic, topic});
  if (!allowed) return refuse(Code::unavailable, allowed.error().text);
  if (!*allowed)
    return refuse(Code::unauthorized, fmt::format("{} may not write to topic '{}'.", user->principal(), topic));
  return client_of(request);
}

void ClientPool::close_idle(Duration idle_time) {
  std::vector<ClientPtr> idle;
  const std::lock_guard lock(mutex_);
  const Instant now = io::read_monotonic();
  for (const auto& [id, entry] : clients_)
    if (entry.is_unused() && entry.last_used + idle_time <= now) idle.push_back(entry.client);
  std::erase_if(clients_, [&](const auto& each) { return std::ranges::count(idle, each.second.client) > 0; });
}

void ClientPool::cancel() {
  const std::lock_guard lock(mutex_);
  for (const auto& [id, entry] : clients_)
    if (const auto& registry = entry.client->schemas().registry()) registry->cancel();
}

void ClientPool::write_metrics(metrics::TextWriter& out) {
  out.counter("highwater_rest_produced_records_total", "Records that a broker acknowledged.")
      .add(counters_.records.load());
  out.counter("highwater_rest_produced_bytes_total", "Bytes of acknowledged keys and values.")
      .add(counters_.bytes.load());
  out.counter("highwater_rest_failed_records_total", "Encoded records that no broker acknowledged.")
      .add(counters_.failures.load());
  out.gauge("highwater_rest_pending_bytes", "Memory used by records that are not yet acknowledged.")
      .add(counters_.pending_bytes.load());
  const std::lock_guard lock(mutex_);
  out.gauge("highwater_rest_users", "Users with connections to the cluster.").add(clients_.size());
}

}  // namespace highwater::rest
