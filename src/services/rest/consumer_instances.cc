#include "services/rest/consumer_instances.h"

#include <fmt/core.h>

#include <algorithm>
#include <atomic>
#include <random>
#include <thread>
#include <utility>
#include <vector>

#include "foundation/base/utf8.h"
#include "io/linux/clock.h"
#include "services/frame/cluster_user.h"

namespace highwater::rest {
namespace {

constexpr std::size_t max_consumer_name_bytes = 255;
constexpr std::size_t max_closing_threads = 32;

std::string random_suffix() {
  std::random_device random;
  return fmt::format("{:08x}{:08x}{:08x}", random(), random(), random());
}

// Side by side, because each waits for its coordinator.
void close_consumers(const std::vector<ConsumerPtr>& consumers) {
  std::atomic<std::size_t> next = 0;
  std::vector<std::jthread> threads;
  while (threads.size() < std::min(consumers.size(), max_closing_threads))
    threads.emplace_back([&] {
      for (std::size_t i = next++; i < consumers.size(); i = next++) consumers[i]->close();
    });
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
    : clients_(clients), log_(context.log()), config_(context.read_client_config({"consumer."})) {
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
  config_.emplace("max.poll.records", "10000");
  config_.emplace("fetch.max.bytes", std::to_string(4 << 20));
  config_.emplace("default.api.timeout.ms", "15000");
  config_.emplace("client.id", "highwater-rest");
  kafka::Config sample = config_;
  sample["group.id"] = "sample";
  if (const auto valid = kafka::Consumer::open(sample, context.runtime()); !valid)
    settings.reject("consumer", valid.error().text);
}

Outcome<ConsumerPtr> ConsumerInstances::open(const http::Request& request, Fields& fields) {
  kafka::Config config = services::user_of(request)->client_config(config_);
  config["group.id"] = request.parameter("group");
  apply_consumer_fields(fields, config);
  const auto embedding = parse_embedding(fields.text("format").value_or("binary"));
  if (!embedding || embedding == Embedding::string)
    fields.reject("format", "must be binary, json, avro, protobuf or jsonschema");
  const auto timeout_ms = fields.int32("consumer.request.timeout.ms");
  if (fields.error()) return refuse(fields.error()->at("Invalid consumer configuration"));
  ConsumerInstance::Options options{embedding.value_or(Embedding::binary),
                                    timeout_ms ? Duration::from_ms(*timeout_ms) : request_timeout_, nullptr};
  if (format_of(options.embedding)) {
    const auto client = clients_.client_of(request);
    if (!client) return refuse(client.error());
    if (const auto present = (*client)->schemas().require_registry(); !present) return refuse(present.error());
    options.registry = (*client)->schemas().registry();
  }
  auto consumer = kafka::Consumer::open(config);
  if (!consumer)
    return refuse(Code::invalid_consumer_config, "Invalid consumer configuration: " + consumer.error().text);
  return std::make_shared<ConsumerInstance>(std::move(*consumer), options);
}

Outcome<void> ConsumerInstances::check_limits(const services::User& user) const {
  const auto is_own = [&](const auto& each) { return each.second.principal == user.principal(); };
  if (!user.is_anonymous() &&
      std::cmp_greater_equal(std::ranges::count_if(instances_, is_own), max_instances_per_user_))
    return refuse(Code::too_many_requests, fmt::format("{} has {} consumers (highwater.rest.max.consumers.per.user).",
                                                       user.principal(), max_instances_per_user_));
  if (instances_.size() >= max_instances_)
    return refuse(Code::unavailable,
                  fmt::format("There are {} consumers (highwater.rest.max.consumers).", max_instances_));
  return {};
}

Outcome<std::string> ConsumerInstances::create(const http::Request& request, const Json& body) {
  Fields fields(body,
                {"id", "name", "format", "auto.offset.reset", "auto.commit.enable", "fetch.min.bytes",
                 "consumer.request.timeout.ms"},
                Code::invalid_consumer_config);
  const std::string name = fields.text("id").value_or(fields.text("name").value_or(name_prefix_ + random_suffix()));
  if (name.empty() || name.size() > max_consumer_name_bytes) fields.reject("name", "must have 1 to 255 bytes");
  const std::string& group = request.parameter("group");
  const services::UserPtr user = services::user_of(request);
  const services::Permission permission{api::AclOperation::read, api::AclResource::group, group};
  const Result<bool> allowed = user->may(permission);
  if (!allowed) return refuse(Code::unavailable, allowed.error().text);
  if (!*allowed) return refuse(Code::unauthorized, services::denial_message(*user, permission));
  const Key key{user->id(), group, name};
  const auto consumer = open(request, fields);
  if (!consumer) return refuse(consumer.error());
  const std::lock_guard lock(mutex_);
  if (instances_.contains(key))
    return refuse(Code::consumer_exists, fmt::format("Group '{}' already has a consumer '{}'.", group, name));
  if (const auto fits = check_limits(*user); !fits) return refuse(fits.error());
  instances_.emplace(key, Entry{*consumer, io::read_monotonic(), user->principal()});
  return name;
}

Outcome<ConsumerPtr> ConsumerInstances::find(const http::Request& request) {
  const std::lock_guard lock(mutex_);
  const auto found =
      instances_.find({services::user_of(request)->id(), request.parameter("group"), request.parameter("instance")});
  if (found == instances_.end()) return refuse(Code::consumer_not_found, "Consumer instance not found.");
  found->second.last_used = io::read_monotonic();
  return found->second.consumer;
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

void ConsumerInstances::close_expired() {
  std::vector<ConsumerPtr> expired;
  std::unique_lock lock(mutex_);
  const Instant now = io::read_monotonic();
  for (auto each = instances_.begin(); each != instances_.end();) {
    Entry& entry = each->second;
    if (entry.consumer.use_count() > 1) entry.last_used = now;  // a request is running
    if (now <= entry.last_used + idle_limit_) {
      ++each;
      continue;
    }
    log_.info("Closing consumer {} of group {}: no request within consumer.instance.timeout.ms",
              printable(each->first.name), printable(each->first.group));
    expired.push_back(std::move(entry.consumer));
    each = instances_.erase(each);
  }
  lock.unlock();
  close_consumers(expired);
}

void ConsumerInstances::close_all() {
  std::vector<ConsumerPtr> all;
  std::unique_lock lock(mutex_);
  for (const auto& [key, entry] : std::exchange(instances_, {})) all.push_back(entry.consumer);
  lock.unlock();
  close_consumers(all);
}

void ConsumerInstances::write_metrics(metrics::TextWriter& out) {
  out.counter("highwater_rest_consumed_records_total", "Records returned to consumers.").add(consumed_records_.load());
  const std::lock_guard lock(mutex_);
  out.gauge("highwater_rest_consumers", "Open consumer instances.").add(instances_.size());
}

}  // namespace highwater::rest
