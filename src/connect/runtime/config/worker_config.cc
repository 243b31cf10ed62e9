#include "connect/runtime/config/worker_config.h"

#include <fmt/core.h>

#include "common/http/url.h"
#include "connect/api/config.h"
#include "connect/runtime/config/internal_topics.h"
#include "connect/runtime/config/worker_host.h"

namespace highwater::connect {
namespace {

using services::Settings;

void read_address(WorkerConfig& config, const services::Context& context, Settings& settings) {
  const std::string scheme = http::to_lower(settings.text("rest.advertised.listener"));
  std::string listener = context.urls().front();
  for (const std::string& url : context.urls())
    if (!listener.starts_with(scheme + ":") && url.starts_with(scheme + ":")) listener = url;
  http::Url url = http::Url::parse(listener).value_or(http::Url{});
  if (!scheme.empty() && url.scheme != scheme)
    settings.reject("rest.advertised.listener", "no listener has that protocol");
  if (const std::string host = settings.text("rest.advertised.host.name"); !host.empty()) url.host = host;
  url.port = static_cast<std::uint16_t>(settings.integer("rest.advertised.port", url.port, 1, UINT16_MAX));
  config.url = url.origin();
  config.id = fmt::format("{}:{}", url.host, url.port);
}

void read_topics(WorkerConfig& config, const WorkerHost& host) {
  InternalTopics topics = read_internal_topics(host.settings);
  const bool creates = host.settings.flag("internal.topics.automatic.creation.enable").value_or(true);
  for (services::TopicLogOptions* options : {&topics.config, &topics.offset, &topics.status}) {
    options->client = host.client;
    options->runtime = host.context.runtime();
    options->on_failure = [&context = host.context](const std::string& reason) { context.fail(reason); };
    if (!creates)
      options->missing_topic_advice =
          "With internal.topics.automatic.creation.enable=false, create it yourself with cleanup.policy=compact; "
          "connect-internal-topics creates the worker's three topics";
  }
  config.config_topic = std::move(topics.config);
  config.offset_topic = std::move(topics.offset);
  config.status_topic = std::move(topics.status);
}

void read_cluster(WorkerConfig& config, const WorkerHost& host) {
  Settings& settings = host.settings;
  config.group = settings.text("group.id", "connect-cluster");
  if (config.group.empty()) settings.reject("group.id", "it must not be empty");
  config.member = host.client;
  config.member["group.id"] = config.group;
  config.member["session.timeout.ms"] = std::to_string(settings.integer("session.timeout.ms", 10'000, 1));
  // A frozen coordinator must not keep all tasks stopped for longer. Joins have their own limit.
  config.member.emplace("request.timeout.ms", config.member["session.timeout.ms"]);
  config.member["max.poll.interval.ms"] = std::to_string(settings.integer("rebalance.timeout.ms", 60'000, 1));
  config.rebalance_delay_ms = settings.integer("scheduled.rebalance.max.delay.ms", 300'000);
  const std::string mode = settings.choice("exactly.once.source.support", {"disabled", "preparing", "enabled"});
  if (mode != "disabled") config.exactly_once = mode == "enabled" ? ExactlyOnce::enabled : ExactlyOnce::preparing;
  read_topics(config, host);
}

void read_converters(WorkerConfig& config, Settings& settings) {
  for (const std::string key : {"key.converter", "value.converter", "header.converter"}) {
    config.converters[key] = settings.text(key, key == "header.converter" ? "SimpleHeaderConverter" : "JsonConverter");
    for (const auto& [name, value] : settings.with_prefix(key + ".")) config.converters[key + "." + name] = value;
  }
  config.registry = settings.with_prefix("highwater.converter.");
}

}  // namespace

WorkerConfig read_worker_config(services::Context& context) {
  return read_worker_config(WorkerHost{context, context.settings(), context.client_config(),
                                       [&](std::string_view prefix) { return context.read_client_config({prefix}); }});
}

WorkerConfig read_worker_config(const WorkerHost& host) {
  const services::Context& context = host.context;
  Settings& settings = host.settings;
  WorkerConfig config;
  config.runtime = context.runtime();
  const bool looks_standalone =
      settings.all().contains("offset.storage.file.filename") && !settings.all().contains("group.id");
  config.is_standalone = context.invoked_as().contains("standalone") ||
                         (!context.invoked_as().contains("distributed") && looks_standalone);
  read_address(config, context, settings);
  if (config.is_standalone) {
    config.offset_file = settings.text("offset.storage.file.filename");
    if (config.offset_file.empty()) settings.reject("offset.storage.file.filename", "a standalone worker needs it");
  } else {
    read_cluster(config, host);
  }
  config.producer = host.read_client("producer.");
  config.consumer = host.read_client("consumer.");
  config.admin = host.read_client("admin.");
  config.overrides = OverridePolicy(settings);
  read_converters(config, settings);
  if (auto providers = auth::ConfigProviders::read(settings.all(), auth::ReferenceSource::connector)) {
    config.providers = std::move(*providers);
  } else {
    settings.reject(auth::providers_key, providers.error().text);
  }
  config.files = {settings.list("highwater.file.allowed.paths"), "highwater.file.allowed.paths"};
  config.refusing_providers.refuse_names_of(settings.all());
  config.restricted_files = settings.text(restricted_files_key);
  config.max_connectors_per_user =
      static_cast<std::size_t>(settings.integer("highwater.connect.max.connectors.per.user", 100));
  config.max_tasks_per_user = static_cast<std::size_t>(settings.integer("highwater.connect.max.tasks.per.user", 500));
  config.commit_interval_ms = settings.integer("offset.flush.interval.ms", config.commit_interval_ms);
  config.shutdown_timeout_ms = settings.integer("task.shutdown.graceful.timeout.ms", config.shutdown_timeout_ms);
  config.tracks_topics = settings.flag("topic.tracking.enable").value_or(true);
  config.allows_topic_reset = settings.flag("topic.tracking.allow.reset").value_or(true);
  config.creates_topics = settings.flag("topic.creation.enable").value_or(true);
  for (const auto& [key, value] : settings.all()) config.secrets.add_from(key, value);
  return config;
}

}  // namespace highwater::connect
