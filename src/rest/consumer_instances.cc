#include "rest/consumer_instances.h"

#include <fmt/core.h>

#include <algorithm>
#include <atomic>
#include <latch>
#include <random>
#include <utility>
#include <vector>

#include "common/auth/client/renewable_login.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/server/memory_pressure.h"
#include "common/io/linux/clock.h"
#include "service/host/cluster_user.h"
#include "service/host/credentials.h"

namespace highwater::rest {
namespace {

constexpr std::size_t max_consumer_name_bytes = 255;
constexpr std::size_t client_buffer_bytes = 4 << 20;  // below this, a consumer sends another fetch request
constexpr std::size_t max_closing_tasks = 32;
constexpr Duration login_check_interval = Duration::from_ms(500);  // most checks hit the cache of logins

std::string random_suffix() {
  std::random_device random;
  return fmt::format("{:08x}{:08x}{:08x}", random(), random(), random());
}

// Side by side, because each waits for its coordinator.
void close_consumers(const kafka::Runtime& runtime, const std::vector<ConsumerPtr>& consumers) {
  std::atomic<std::size_t> next = 0;
  const std::size_t count = std::min(consumers.size(), max_closing_tasks);
  std::latch closed(static_cast<std::ptrdiff_t>(count));
  std::vector<kafka::Task> tasks(count);
  for (kafka::Task& task : tasks) {
    task = runtime.create_task([&] {
      const kafka::BlockingScope blocking;
      for (std::size_t i = next++; i < consumers.size(); i = next++) consumers[i]->close();
      closed.count_down();
      return kafka::Task::until_woken;
    });
    task.wake();
  }
  const kafka::BlockingScope blocking;
  closed.wait();
}

Properties login_settings(const services::User& user) {
  const kafka::Config config = user.client_config({});
  return {config.begin(), config.end()};
}

std::string password_authorization(const http::Request& request) {
  const std::string_view header = request.header("Authorization").value_or("");
  const auto credentials = services::Credentials::parse(header);
  return credentials && !credentials->is_token && !services::user_of(request)->is_anonymous() ? std::string(header)
                                                                                              : "";
}

void apply_consumer_fields(Fields& fields, kafka::Config& config) {
  if (const auto reset = fields.text("auto.offset.reset"))
    config["auto.offset.reset"] = *reset == "smallest" ? "earliest" : *reset == "largest" ? "latest" : *reset;
  if (const auto commits = fields.flag("auto.commit.enable"))
    config["enable.auto.commit"] = *commits ? "true" : "false";
  if (const auto bytes = fields.int32("fetch.min.bytes", -1); bytes && *bytes > 0)
    config["fetch.min.bytes"] = std::to_string(*bytes);
}

}  // namespace

ConsumerInstances::ConsumerInstances(services::Context& context, ClientPool& clients)
    : context_(context),
      clients_(clients),
      config_(context.read_client_config({"consumer."})),
      expiry_(context.runtime().create_task([this] { return close_expired(); })) {
  services::Settings& settings = context.settings();
  const std::string server_id = settings.text("id");
  name_prefix_ = "rest-consumer-" + (server_id.empty() ? "" : server_id + "-");
  request_timeout_ = Duration::from_ms(settings.integer("consumer.request.timeout.ms", 1000));
  idle_limit_ = Duration::from_ms(settings.integer("consumer.instance.timeout.ms", 300'000, 1));
  max_response_bytes_ = static_cast<std::size_t>(settings.integer("consumer.request.max.bytes", 64 << 20, 1));
  max_instances_ = static_cast<std::size_t>(settings.integer("highwater.rest.max.consumers", 1000));
  max_instances_per_user_ = static_cast<std::size_t>(
      settings.integer("highwater.rest.max.consumers.per.user", static_cast<std::int64_t>((max_instances_ + 1) / 2)));
  // consumer.request.timeout.ms is the proxy's key, not the client's request.timeout.ms.
  config_.erase("request.timeout.ms");
  if (const auto shared = context.client_config().find("request.timeout.ms"); shared != context.client_config().end())
    config_.insert(*shared);
  config_.emplace("isolation.level", "read_committed");
  config_.emplace("max.poll.records", "10000");
  config_.emplace("fetch.max.bytes", std::to_string(4 << 20));
  config_.emplace("default.api.timeout.ms", "15000");
  config_.emplace("client.id", "highwater-rest");
  prefetch_bytes_ = client_buffer_bytes + whole_number<std::size_t>(config_["fetch.max.bytes"]).value_or(0);
  kafka::Config sample = config_;
  sample["group.id"] = "sample";
  if (const auto valid = kafka::Consumer::open(sample, context.runtime()); !valid)
    settings.reject("consumer", valid.error().text);
}

Outcome<std::shared_ptr<serde::Registry>> ConsumerInstances::registry_for(const http::Request& request,
                                                                          Embedding embedding) {
  if (!format_of(embedding)) return nullptr;
  HW_ASSIGN(const ClientPtr client, clients_.client_of(request));
  HW_TRY(client->schemas().require_registry());
  return client->schemas().registry();
}

Outcome<ConsumerInstances::Entry> ConsumerInstances::open(const http::Request& request, Fields& fields) {
  const services::UserPtr user = services::user_of(request);
  kafka::Config config = user->client_config(config_);
  config["group.id"] = request.parameter("group");
  apply_consumer_fields(fields, config);
  const auto embedding = parse_embedding(fields.text("format").value_or("binary"));
  if (!embedding || embedding == Embedding::string)
    fields.reject("format", "must be binary, json, avro, protobuf or jsonschema");
  const auto timeout_ms = fields.int32("consumer.request.timeout.ms");
  if (fields.error()) return refuse(fields.error()->at("Invalid consumer configuration"));
  const ConsumerInstance::Options options{embedding.value_or(Embedding::binary),
                                          timeout_ms ? Duration::from_ms(*timeout_ms) : request_timeout_,
                                          prefetch_bytes_};
  HW_TRY(registry_for(request, options.embedding));
  Entry entry{.last_used = io::read_monotonic(),
              .user_id = user->id(),
              .password_authorization = password_authorization(request)};
  if (!user->acts_as_service()) {
    auto login = auth::RenewableLogin::create(login_settings(*user));
    if (!login) return refuse(Code::kafka_error, login.error().text);
    entry.login = std::move(*login);
    config["sasl.jaas.config"] = entry.login->jaas_config();
  }
  auto consumer = kafka::Consumer::open(config, context_.runtime());
  if (!consumer)
    return refuse(Code::invalid_consumer_config, "Invalid consumer configuration: " + consumer.error().text);
  entry.consumer = std::make_shared<ConsumerInstance>(std::move(*consumer), options);
  return entry;
}

Outcome<void> ConsumerInstances::check_limits(const services::User& user) const {
  const auto is_own = [&](const auto& each) { return each.first.owner == user.principal(); };
  if (!user.is_anonymous() &&
      std::cmp_greater_equal(std::ranges::count_if(instances_, is_own), max_instances_per_user_))
    return refuse(Code::too_many_requests,
                  fmt::format("{} has reached the limit of {} consumers (highwater.rest.max.consumers.per.user).",
                              user.principal(), max_instances_per_user_));
  if (instances_.size() >= max_instances_)
    return refuse(Code::unavailable,
                  fmt::format("The limit of {} consumers is reached (highwater.rest.max.consumers).", max_instances_));
  if (const auto admitted = http::admit_new_state(); !admitted) return refuse(admitted.error());
  return {};
}

Outcome<std::string> ConsumerInstances::create(const http::Request& request, const Json& body) {
  Fields fields(body, Code::invalid_consumer_config);
  const std::string name = fields.text("id").value_or(fields.text("name").value_or(name_prefix_ + random_suffix()));
  if (name.empty() || name.size() > max_consumer_name_bytes) fields.reject("name", "must have 1 to 255 bytes");
  const std::string& group = request.parameter("group");
  const services::UserPtr user = services::user_of(request);
  const services::Permission permission{api::AclOperation::read, api::AclResource::group, group};
  const Result<bool> allowed = user->may(permission);
  if (!allowed) return refuse(Code::unavailable, allowed.error().text);
  if (!*allowed) return refuse(Code::unauthorized, services::denial_message(*user, permission));
  const Key key{user->principal(), group, name};
  HW_ASSIGN(Entry entry, open(request, fields));
  const std::lock_guard lock(mutex_);
  if (instances_.contains(key))
    return refuse(Code::consumer_exists, fmt::format("Group '{}' already has a consumer '{}'.", group, name));
  if (const auto fits = check_limits(*user); !fits) return refuse(fits.error());
  instances_.emplace(key, std::move(entry));
  expiry_.wake();
  return name;
}

Outcome<ConsumerPtr> ConsumerInstances::find(const http::Request& request) {
  const services::UserPtr user = services::user_of(request);
  const std::lock_guard lock(mutex_);
  const auto found = instances_.find({user->principal(), request.parameter("group"), request.parameter("instance")});
  if (found == instances_.end()) return refuse(Code::consumer_not_found, "Consumer instance not found.");
  Entry& entry = found->second;
  entry.last_used = io::read_monotonic();
  if (entry.user_id == user->id()) return entry.consumer;
  if (entry.login)
    if (const auto replaced = entry.login->replace(login_settings(*user)); !replaced)
      return refuse(Code::kafka_error, replaced.error().text);
  entry.consumer->note_renewal();
  entry.user_id = user->id();
  entry.password_authorization = password_authorization(request);
  expiry_.wake();
  return entry.consumer;
}

Outcome<void> ConsumerInstances::remove(const http::Request& request) {
  const auto consumer = find(request);
  if (!consumer) return refuse(consumer.error());
  {
    const std::lock_guard lock(mutex_);
    std::erase_if(instances_, [&](const auto& each) { return each.second.consumer == *consumer; });
  }
  (*consumer)->close();
  return {};
}

std::set<std::string> ConsumerInstances::refused_passwords() {
  std::set<std::string> passwords;
  std::unique_lock lock(mutex_);
  for (const auto& [key, entry] : instances_)
    if (!entry.password_authorization.empty()) passwords.insert(entry.password_authorization);
  lock.unlock();
  std::erase_if(passwords, [this](const std::string& authorization) {
    const auto user = context_.login(authorization);
    return user || user.error().status >= 500;
  });
  return passwords;
}

kafka::Milliseconds ConsumerInstances::close_expired() {
  const std::set<std::string> refused = refused_passwords();
  std::vector<ConsumerPtr> expired;
  Instant next = Instant::never();
  std::unique_lock lock(mutex_);
  const Instant now = io::read_monotonic();
  for (auto each = instances_.begin(); each != instances_.end();) {
    Entry& entry = each->second;
    if (entry.consumer.use_count() > 1) entry.last_used = now;  // a request is running
    const Instant expiry = std::max(entry.last_used, entry.consumer->last_fetch_end()) + idle_limit_;
    const bool is_refused = refused.contains(entry.password_authorization);
    if (now < expiry && !is_refused) {
      next = std::min({next, expiry, entry.password_authorization.empty() ? expiry : now + login_check_interval});
      ++each;
      continue;
    }
    context_.log().info(
        "Closing consumer {} of group {}: {}", printable(each->first.name), printable(each->first.group),
        is_refused ? "its user's password is no longer valid" : "no request within consumer.instance.timeout.ms");
    expired.push_back(std::move(entry.consumer));
    each = instances_.erase(each);
  }
  lock.unlock();
  close_consumers(context_.runtime(), expired);
  if (next == Instant::never()) return kafka::Task::until_woken;
  return kafka::Milliseconds(std::max(next - io::read_monotonic(), Duration{}).ms() + 1);
}

// A consumer keeps several copies of its topics' names, and makes more whenever it asks for their metadata. All
// consumers may do that at once.
Outcome<void> ConsumerInstances::admit_names(std::size_t bytes) {
  constexpr std::size_t always_admitted_bytes = 4096, all_copies = 32, transient_copies = 8;
  if (bytes <= always_admitted_bytes) return {};
  std::size_t needed = all_copies * bytes;
  const std::lock_guard lock(mutex_);
  for (const auto& [key, entry] : instances_) needed += transient_copies * entry.consumer->name_bytes();
  if (const auto admitted = http::admit_new_state(needed); !admitted) return refuse(admitted.error());
  return {};
}

void ConsumerInstances::drop_prefetched() {
  std::vector<ConsumerPtr> all;
  std::unique_lock lock(mutex_);
  for (const auto& [key, entry] : instances_) all.push_back(entry.consumer);
  lock.unlock();
  for (const ConsumerPtr& consumer : all) consumer->drop_prefetched();
}

void ConsumerInstances::close_all() {
  expiry_.stop();
  std::vector<ConsumerPtr> all;
  std::unique_lock lock(mutex_);
  for (const auto& [key, entry] : std::exchange(instances_, {})) all.push_back(entry.consumer);
  lock.unlock();
  close_consumers(context_.runtime(), all);
}

void ConsumerInstances::write_metrics(metrics::TextWriter& out) {
  out.counter("highwater_rest_consumed_records_total", "Records returned to consumers.").add(consumed_records_.load());
  const std::lock_guard lock(mutex_);
  out.gauge("highwater_rest_consumers", "Open consumer instances.").add(instances_.size());
}

}  // namespace highwater::rest
