#include "sql/runtime/settings.h"

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "common/http/url.h"
#include "common/io/linux/resource_limits.h"
#include "service/host/client_settings.h"
#include "sql/plan/event_time.h"
#include "sql/plan/plan.h"
#include "sql/runtime/query_properties.h"
#include "streams/operators/plan.h"
#include "streams/runtime/settings.h"

namespace highwater::sql {
namespace {

using services::Settings;

constexpr std::size_t max_service_id_bytes = 60;
constexpr std::int64_t max_bytes = std::int64_t{1} << 44;

std::size_t read_size(Settings& file, std::string_view key, std::int64_t fallback, std::int64_t min = 0) {
  return static_cast<std::size_t>(file.integer(key, fallback, min, max_bytes));
}

std::int32_t read_replicas(Settings& file, std::string_view key) {
  return static_cast<std::int32_t>(file.integer(key, -1, 1, INT16_MAX));
}

std::string read_url(Settings& file, std::string_view key, std::string_view fallback) {
  std::string url = file.text(key, fallback);
  while (url.ends_with('/')) url.pop_back();
  if (const auto parsed = http::Url::parse(url); !url.empty() && !parsed) file.reject(key, parsed.error().text);
  return url;
}

void read_query_defaults(Settings& file, ServerSettings& settings) {
  for (const PropertyRule& rule : property_rules()) {
    if (rule.name == "cache.max.bytes.buffering" || rule.name == "statestore.cache.max.bytes") continue;
    std::optional<std::string> value = file.find(rule.name);
    if (const auto prefixed = file.find(rule.full_name())) value = prefixed;
    if (!value) continue;
    if (const SqlResult<std::string> checked = rule.check(*value)) {
      settings.query_defaults[std::string(rule.name)] = *checked;
      if (rule.is_for_streams() && rule.name != state_ttl_property) settings.streams[std::string(rule.name)] = *checked;
    } else {
      file.reject(rule.full_name(), checked.error().text);
    }
  }
}

void read_streams(Settings& file, ServerSettings& settings) {
  kafka::Config& config = settings.streams;
  const std::string prefix(streams_prefix);
  for (const std::string group : {"consumer.", "producer.", "admin.", "topic."})
    for (const auto& [key, value] : file.with_prefix(prefix + group)) config[group + key] = value;
  for (const char* key : {"state.checkpoint.interval.ms", "repartition.purge.interval.ms", "state.cleanup.delay.ms",
                          "windowstore.changelog.additional.retention.ms", "rocksdb.compaction.interval.ms"})
    if (const auto value = file.find(prefix + key)) config[key] = *value;
  const std::int64_t cache_bytes = io::read_cgroup_limits().memory_budget(64 << 20, 16);
  // A row that stays in this cache is neither read from RocksDB nor written to it before the next checkpoint.
  const auto store_bytes =
      std::clamp<std::int64_t>(static_cast<std::int64_t>(io::usable_memory_bytes() / 16), cache_bytes, 256 << 20);
  settings.cache_bytes = read_size(file, prefix + "statestore.cache.max.bytes",
                                   file.integer(prefix + "cache.max.bytes.buffering", store_bytes, 0, max_bytes));
  if (file.find(prefix + "statestore.cache.max.bytes") || file.find(prefix + "cache.max.bytes.buffering"))
    settings.push_cache_bytes = settings.cache_bytes;
  settings.block_cache_bytes = read_size(file, prefix + "rocksdb.block.cache.bytes", cache_bytes, 1 << 20);
  config["statestore.cache.max.bytes"] = std::to_string(settings.cache_bytes);
  config["state.dir"] = file.text(prefix + "state.dir", "highwater-sql-state");
  config["application.server"] = settings.url;
  config.emplace("consumer.isolation.level", "read_committed");
  if (const auto reset = config.extract("consumer.auto.offset.reset")) {
    if (const auto set = set_property(settings.query_defaults, reset.key(), reset.mapped()); !set)
      file.reject(prefix + reset.key(), set.error().text);
  }
  if (settings.command_replicas > 0) config.emplace("replication.factor", std::to_string(settings.command_replicas));
  kafka::Config sample = config;
  sample["application.id"] = "sample";
  if (const auto valid = streams::Settings::read(sample); !valid) file.reject(prefix + "*", valid.error().text);
}

// By default half of the server's limit.
void read_user_limits(Settings& file, ServerSettings& settings) {
  const auto read = [&](const std::string& kind, std::size_t total) {
    return read_size(file, "highwater.sql.max." + kind + ".queries.per.user",
                     static_cast<std::int64_t>((total + 1) / 2));
  };
  settings.max_push_queries_per_user = read("push", settings.max_push_queries);
  settings.max_pull_queries_per_user = read("pull", settings.max_pull_queries);
  const std::string total = property_or(settings.query_defaults, "ksql.query.persistent.active.limit", "1000");
  settings.max_persistent_queries_per_user = read("persistent", whole_number<std::size_t>(total).value_or(0));
}

std::vector<Regex> read_patterns(Settings& file, std::string_view key) {
  std::vector<Regex> patterns;
  for (const std::string& text : file.list(key)) {
    if (Result<Regex> pattern = Regex::compile(text)) {
      patterns.push_back(std::move(*pattern));
    } else {
      file.reject(key, "'" + text + "' is not a regular expression: " + pattern.error().text);
    }
  }
  return patterns;
}

ProcessingLogSettings read_processing_log(Settings& file, const std::string& service_id) {
  const std::string prefix = "ksql.logging.processing.";
  const std::string stream = upper_case(file.text(prefix + "stream.name", "KSQL_PROCESSING_LOG"));
  return {.topic = file.text(prefix + "topic.name", service_id + "ksql_processing_log"),
          .stream = file.flag(prefix + "stream.auto.create").value_or(false) ? stream : "",
          .creates_topic = file.flag(prefix + "topic.auto.create").value_or(true),
          .includes_rows = file.flag(prefix + "rows.include").value_or(false),
          .partitions = static_cast<std::int32_t>(file.integer(prefix + "topic.partitions", 1, 1)),
          .replicas = read_replicas(file, prefix + "topic.replication.factor")};
}

RegistryPtr read_registry(Settings& file, const kafka::Config& client) {
  constexpr std::string_view prefix = "ksql.schema.registry.";
  if (file.text("ksql.schema.registry.url").empty()) return nullptr;
  serde::Config config;
  for (const auto& [key, value] : file.all()) {
    if (!key.starts_with(prefix)) continue;
    const std::string name = key.substr(prefix.size());
    if (name.starts_with("sasl.")) continue;
    for (const std::string& candidate : {name, "schema.registry." + name})
      if (serde::Registry::is_setting(candidate)) config[candidate] = file.text(key);
  }
  const std::string source = "basic.auth.credentials.source";
  if (http::equals_ignoring_case(file.text(std::string(prefix) + source), "SASL_INHERIT")) {
    const std::string user_info = services::user_info_from_sasl(client);
    if (user_info.empty()) {
      file.reject(std::string(prefix) + source, "SASL_INHERIT needs a password in sasl.jaas.config");
      return nullptr;
    }
    // The keys with this prefix win over those without it.
    config["schema.registry." + source] = "USER_INFO";
    config["schema.registry.basic.auth.user.info"] = user_info;
  }
  for (const auto& entry : client)
    if (entry.first.starts_with("sasl.")) config.insert(entry);  // for SASL_OAUTHBEARER_INHERIT
  const auto registry = serde::Registry::open(config);
  if (!registry) file.reject("ksql.schema.registry.*", registry.error().text);
  return registry.value_or(nullptr);
}

}  // namespace

ServerSettings ServerSettings::read(services::Context& context) {
  Settings& file = context.settings();
  ServerSettings settings{
      .runtime = context.runtime(),
      .service_id = file.text("ksql.service.id", "default_"),
      .url = read_url(file, "ksql.advertised.listener", context.urls().front()),
      .client = context.client_config(),
      .command_replicas = read_replicas(file, "ksql.internal.topic.replicas"),
      .first_retry = kafka::Milliseconds(file.integer("ksql.query.retry.backoff.initial.ms", 15'000, 1)),
      .last_retry = kafka::Milliseconds(file.integer("ksql.query.retry.backoff.max.ms", 900'000, 1)),
      .pull_timeout = kafka::Milliseconds(file.integer("highwater.sql.pull.timeout.ms", 30'000)),
      .max_push_queries = read_size(file, "ksql.max.push.queries", 100),
      .max_pull_queries = read_size(file, "ksql.query.pull.max.concurrent.requests", 256),
      .push_state_bytes =
          read_size(file, "highwater.sql.push.max.state.bytes", io::read_cgroup_limits().memory_budget(512 << 20, 4)),
      .registry = read_registry(file, context.client_config()),
      .connect_url = read_url(file, "ksql.connect.url", ""),
      .connect = context.read_http_client_options("ksql.connect.")};
  if (!streams::is_valid_name(settings.service_id) || settings.service_id.size() > max_service_id_bytes)
    file.reject("ksql.service.id", "expected at most 60 ASCII letters, digits, '.', '_' or '-'");
  settings.read_only_topics = read_patterns(file, "ksql.readonly.topics");
  settings.processing_log = read_processing_log(file, settings.service_id);
  settings.processing_log.includes_causes = settings.processing_log.includes_rows || !context.requires_login();
  if (file.choice("highwater.sql.command.permission", {"WRITE", "DESCRIBE"}) == "DESCRIBE")
    settings.command_permission = api::AclOperation::describe;
  settings.signs_commands = file.flag("highwater.sql.command.signing").value_or(context.requires_login());
  settings.client.erase("auto.offset.reset");
  settings.streams = settings.client;
  read_query_defaults(file, settings);
  read_streams(file, settings);
  read_user_limits(file, settings);
  return settings;
}

SqlResult<void> ServerSettings::check_not_read_only(const std::string& topic) const {
  const auto matches = [&](const Regex& pattern) { return pattern.matches(topic).value_or(true); };
  if (std::ranges::none_of(read_only_topics, matches)) return {};
  return invalid("Topic '" + topic + "' is read-only, because it matches ksql.readonly.topics.");
}

SqlResult<void> ServerSettings::check_writable(const std::string& topic) const {
  if (topic.starts_with("_confluent") || topic.starts_with("__") || topic == "_schemas" ||
      topic == processing_log.topic)
    return invalid("Cannot write to the internal topic " + topic + ".");
  return check_not_read_only(topic);
}

}  // namespace highwater::sql
