#include "connect/runtime/config/connector_config.h"

#include <fmt/core.h>

#include <algorithm>

#include "connect/api/kafka_source.h"
#include "connect/runtime/config/capture_mode.h"
#include "connect/runtime/config/config_reader.h"
#include "connect/runtime/config/connector_classes.h"
#include "connect/runtime/config/connector_keys.h"

namespace highwater::connect {
namespace {

constexpr std::size_t max_name_bytes = 1000;
constexpr std::size_t max_topic_bytes = 249;
constexpr std::string_view topic_characters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";

void read_converters(ConfigReader& reader, ConnectorConfig& config) {
  config.key_converter = reader.read_converter("key.converter", ConverterRole::key);
  config.value_converter = reader.read_converter("value.converter", ConverterRole::value);
  config.header_converter = reader.read_converter("header.converter", ConverterRole::header);
}

void check_name(Config& common) {
  const std::string& name = common.text("name");
  if (name.size() > max_name_bytes) common.reject("name", fmt::format("It is longer than {} bytes", max_name_bytes));
  if (std::ranges::any_of(name, [](unsigned char byte) { return byte < ' ' || byte == 0x7f; }))
    common.reject("name", "String may not contain control characters");
}

// The message omits the name, which may be a part of a config provider's secret.
void check_topic(Config& config, std::string_view key, std::string_view topic) {
  if (topic.size() > max_topic_bytes || topic == "." || topic == ".." ||
      topic.find_first_not_of(topic_characters) != std::string_view::npos)
    config.reject(key, fmt::format("A topic name must consist of up to {} ASCII letters, digits, dots, underscores and "
                                   "hyphens, and must not be '.' or '..'",
                                   max_topic_bytes));
}

void check_sink(ConnectorConfig& config) {
  Config& common = config.common;
  const std::vector<std::string> topics = common.list("topics");
  for (const std::string& topic : topics) check_topic(common, "topics", topic);
  const std::string_view pattern = trim(common.text("topics.regex"));
  if (topics.empty() == pattern.empty())
    for (const char* key : {"topics", "topics.regex"})
      config.errors.emplace(key, topics.empty()
                                     ? "Must configure one of topics or topics.regex"
                                     : "topics and topics.regex are mutually exclusive options, but both are set.");
  const auto regex = Regex::compile(pattern);
  if (!regex) return common.reject("topics.regex", regex.error().text);
  const std::string& queue = common.text("errors.deadletterqueue.topic.name");
  check_topic(common, "errors.deadletterqueue.topic.name", queue);
  if (!queue.empty() && (std::ranges::count(topics, queue) > 0 || regex->matches(queue).value_or(false)))
    common.reject(topics.empty() ? "topics.regex" : "topics",
                  fmt::format("It must not include the dead letter queue {}", queue));
}

void check_group(ConnectorConfig& config, const WorkerConfig& worker) {
  if (worker.is_standalone || config.group() != worker.group) return;
  config.errors.emplace(
      config.consumer.contains("group.id") ? "consumer.override.group.id" : "name",
      fmt::format("Consumer group {} conflicts with Connect worker group {}", config.group(), worker.group));
}

void check_source(ConnectorConfig& config, const WorkerConfig& worker) {
  Config& common = config.common;
  if (common.text("exactly.once.support") == "required") {
    if (worker.exactly_once != ExactlyOnce::enabled)
      config.errors.emplace("exactly.once.support", "This worker does not have exactly-once source support enabled.");
    if (!config.type->supports_exactly_once) common.reject("exactly.once.support", "The connector does not support it");
  }
  if (common.text("transaction.boundary") == "connector" && !config.type->defines_transactions)
    common.reject("transaction.boundary", "The connector does not define transaction boundaries");
  const std::string& topic = common.text("offsets.storage.topic");
  check_topic(common, "offsets.storage.topic", topic);
  if (!topic.empty() && (topic == worker.config_topic.topic || topic == worker.status_topic.topic))
    common.reject("offsets.storage.topic", "The worker uses that topic for other data");
}

// Apache's runtime accepts these too, so they are not errors.
void warn_about_unused_boundary(ConnectorConfig& config, const WorkerConfig& worker, bool has_boundary) {
  const auto warn = [&](std::string_view key, std::string_view needed) {
    config.common.warn(key, fmt::format("has no effect without {}", needed));
  };
  constexpr std::string_view support = "the worker's exactly.once.source.support=enabled";
  const bool is_transactional = worker.exactly_once == ExactlyOnce::enabled;
  if (has_boundary && !is_transactional) warn("transaction.boundary", support);
  if (config.common.has("transaction.boundary.interval.ms") &&
      (!is_transactional || config.common.text("transaction.boundary") != "interval"))
    warn("transaction.boundary.interval.ms", is_transactional ? "transaction.boundary=interval" : support);
}

void report_unused_steps(ConfigReader& reader, ConnectorConfig& config) {
  for (const std::string list : {"transforms", "predicates"}) {
    const std::vector<std::string> aliases = config.common.list(list);
    for (const auto& [key, value] : take_prefix(reader.rest(), list + ".")) {
      const std::string name = fmt::format("{}.{}", list, key);
      if (std::ranges::any_of(aliases, [&](const std::string& alias) { return key.starts_with(alias + "."); })) {
        reader.add_unknown(name);
      } else {
        reader.warn(name, fmt::format("has no effect, because {} does not list its alias", list));
      }
    }
  }
}

// Without these keys, a connector takes the worker's identity from the environment.
void withhold_worker_identity(ConnectorConfig& config) {
  constexpr std::string_view reason =
      "it is required, because a restricted connector gets none of the worker's credentials";
  constexpr std::string_view identity_keys[] = {"aws.access.key.id", "hdfs.user.name", "database.password"};
  for (const ConfigKey& key : config.type->keys)
    if (std::ranges::count(identity_keys, key.name) > 0 && config.own.text(key.name).empty())
      config.own.reject(key.name, reason);
  // Sinks over HTTP have this key too, but only libpq reads the environment.
  if (config.own.text("connection.url").starts_with("jdbc:") && config.own.text("connection.password").empty())
    config.own.reject("connection.password", reason);
  config.consumer["allow.auto.create.topics"] = "false";
}

// Its clients act with any credentials on any cluster, also the worker's own, where no right of the owner limits them.
void check_mirror(ConfigReader& reader, ConnectorConfig& config) {
  if (config.is_restricted)
    reader.reject(
        std::string(restricted_key),
        "a connector that sets its own Kafka cluster addresses cannot be restricted; only an operator may create it");
  for (const auto& [key, value] : config.own.values())
    if (const std::string_view path = file_of_client_key(key, value); !path.empty())
      if (const auto resolved = config.files.resolve(std::string(path)); !resolved)
        reader.reject(key, resolved.error().text);
}

// Apache's MirrorMaker also passes its records through these converters.
void warn_about_changed_bytes(ConfigReader& reader, const ConnectorConfig& config) {
  const auto check = [&](const char* key, const PluginConfig<ConverterClass>& converter) {
    if (converter.type != nullptr && !passes_bytes_through(converter))
      reader.warn(key, "should be org.apache.kafka.connect.converters.ByteArrayConverter, or the records are changed");
  };
  check("key.converter", config.key_converter);
  check("value.converter", config.value_converter);
  if (config.type->name.ends_with("SourceConnector")) check("header.converter", config.header_converter);
}

void read_parts(ConfigReader& reader, ConnectorConfig& config, const WorkerConfig& worker) {
  const std::vector<ConfigKey> common_keys = worker_keys(*config.type);
  const bool has_boundary = reader.rest().contains("transaction.boundary");
  config.common = reader.take(common_keys, "", "Common");
  check_name(config.common);
  read_converters(reader, config);
  reader.read_transforms();
  report_unused_steps(reader, config);
  config.producer = reader.read_overrides("producer", worker.producer);
  config.consumer = reader.read_overrides("consumer", worker.consumer);
  config.admin = reader.read_overrides("admin", worker.admin);
  if (config.type->is_sink()) {
    check_sink(config);
    check_group(config, worker);
  } else {
    check_source(config, worker);
    warn_about_unused_boundary(config, worker, has_boundary);
    reader.read_topic_rules();
  }
  reader.collect(config.common);
  config.own = reader.read(config.type->keys, reader.rest(), "", "Connector");
  if (!config.type->is_sink()) check_topic(config.own, "topic", config.own.text("topic"));
  if (config.own.errors().empty() && config.type->validate != nullptr) config.type->validate(config.own);
  if (config.common.text("exactly.once.support") == "required" && config.type->resumes_exactly != nullptr &&
      !config.type->resumes_exactly(config.own))
    config.errors.emplace("exactly.once.support", "The connector does not support it with these settings.");
  if (config.is_restricted) withhold_worker_identity(config);
  if (names_clusters(*config.type)) check_mirror(reader, config);
  if (config.type->name.starts_with("org.apache.kafka.connect.mirror.")) warn_about_changed_bytes(reader, config);
  reader.collect(config.own);
}

}  // namespace

std::string unknown_connector_message(std::string_view name) {
  const auto known = join_items(connector_classes(), ", ", &ConnectorClass::name);
  return fmt::format(
      "Failed to find any class that implements Connector and which name matches {}, available connectors are: {}. "
      "Java plugins need Apache Kafka's Connect runtime.",
      name, known);
}

ConnectorConfig parse_connector_config(const Properties& given, const WorkerConfig& worker) {
  ConnectorConfig config;
  ConfigReader reader(given, worker, config);
  const std::string_view name = trimmed_value(reader.rest(), "connector.class");
  config.type = find_connector_class(name);
  if (config.type != nullptr) {
    add_capture_mode(reader.rest());
    read_parts(reader, config, worker);
  } else {
    config.errors["connector.class"] =
        name.empty() ? "Connector config contains no connector type" : unknown_connector_message(name);
  }
  reader.finish();
  return config;
}

ConnectorConfig parse_worker_converters(const WorkerConfig& worker) {
  ConnectorConfig config;
  ConfigReader reader({}, worker, config);
  read_converters(reader, config);
  reader.finish();
  return config;
}

std::string ConnectorConfig::error_text() const {
  return join_items(errors, "\n", [&](const auto& entry) { return entry.second; });
}

std::string ConnectorConfig::group() const {
  return consumer.contains("group.id") ? consumer.at("group.id") : "connect-" + common.text("name");
}

}  // namespace highwater::connect
