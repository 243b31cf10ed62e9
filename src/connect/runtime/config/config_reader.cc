#include "connect/runtime/config/config_reader.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <utility>

#include "client/internal/settings.h"
#include "common/auth/bearer/bearer_login.h"
#include "common/foundation/base/nearest_word.h"
#include "common/http/message.h"
#include "connect/runtime/config/connector_classes.h"
#include "connect/runtime/config/providers.h"
#include "service/host/client_settings.h"

namespace highwater::connect {
namespace {

constexpr std::size_t max_aliases = 200;
constexpr std::size_t max_unknown_keys = 200;

// Such values become parts of keys and identifiers, which responses show.
bool is_shown_as_name(std::string_view key) {
  return key == "name" || key == "transforms" || key == "predicates" || key == "topic.creation.groups";
}

AllowedPaths own_directory(const WorkerConfig& worker, std::string_view name) {
  const bool is_file_name = !name.empty() && name != "." && name != ".." && !name.contains('/');
  std::vector<std::string> roots;
  if (is_file_name && !worker.restricted_files.empty())
    roots.push_back(fmt::format("{}/{}", worker.restricted_files, name));
  return {std::move(roots), std::string(restricted_files_key)};
}

// Of a registry client. The registry then decides by the credentials that the connector brings.
void remove_credentials(Properties& settings) {
  std::erase_if(settings, [](const auto& entry) {
    return entry.first.contains("auth.") || entry.first.contains("ssl.key") || entry.first.contains("sasl.");
  });
  const auto urls = settings.find("schema.registry.url");
  if (urls == settings.end()) return;
  std::string kept;
  for (const std::string_view url : http::split_list(urls->second)) {
    const std::size_t host = url.rfind('@');
    kept.append(kept.empty() ? "" : ",");
    if (host != std::string_view::npos) kept.append(url.substr(0, url.find("://"))).append("://");
    kept.append(url.substr(host + 1));
  }
  urls->second = kept;
}

// Removes those of the worker's settings for the registry that conflict with the login in `own`. The worker's secrets
// never go to a provider that a connector names.
void yield_to_own_login(Properties& workers, const Properties& own) {
  const Properties bearer = auth::registry_bearer_settings(own);
  const bool has_password =
      std::ranges::any_of(own, [](const auto& entry) { return entry.first.contains("basic.auth."); });
  if (auth::renews_tokens(bearer) || bearer.contains(auth::bearer_issuer_key)) {
    std::erase_if(workers,
                  [](const auto& entry) { return entry.first.contains("auth.") || entry.first.contains("sasl."); });
  } else if ((has_password || bearer.contains(auth::bearer_token_key)) &&
             auth::renews_tokens(auth::registry_bearer_settings(workers))) {
    std::erase_if(workers, [](const auto& entry) { return entry.first.contains("bearer.auth."); });
  }
}

template <class Class>
std::string unknown_class(const std::vector<Class>& classes, const std::string& name) {
  if (const Class* variant = find_class(classes, name + "$Value"))
    return fmt::format("Class {} could not be found. Did you mean {}?", name, variant->name);
  NearestWord nearest(name);
  for (const Class& known : classes) nearest.offer(known.name);
  return fmt::format("Class {} could not be found.{}", name,
                     nearest.found().empty() ? "" : fmt::format(" Did you mean {}?", nearest.found()));
}

}  // namespace

ConfigReader::ConfigReader(Properties given, const WorkerConfig& worker, ConnectorConfig& out)
    : given_(given), rest_(std::move(given)), worker_(worker), out_(out) {
  out.secrets = worker.secrets;
  if (const auto marker = rest_.extract(std::string(restricted_key))) {
    out.is_restricted = true;
    if (marker.mapped() != "true") reject(marker.key(), "it must be true, or be left out");
  }
  out.files = out.is_restricted ? own_directory(worker, trimmed_value(rest_, "name")) : worker.files;
  const auth::ConfigProviders& providers = out.is_restricted ? worker.refusing_providers : worker.providers;
  for (auto& [key, value] : rest_) {
    if (auto resolved = resolve_references(providers, key, value, out.secrets)) {
      if (*resolved != value && is_shown_as_name(key)) {
        reject(key, "it cannot contain config provider references");
      } else {
        value = std::move(*resolved);
      }
    } else {
      reject(key, out.is_restricted ? "a restricted connector cannot use the worker's config providers"
                                    : resolved.error().text);
    }
    out.secrets.add_from(key, value);
  }
}

void ConfigReader::reject(const std::string& key, std::string_view reason) {
  out_.errors.emplace(key, fmt::format("Invalid value for configuration {}: {}", key, reason));
}

void ConfigReader::warn(const std::string& key, std::string_view text) {
  out_.warnings.emplace(key, fmt::format("The setting {} {}", key, text));
}

void ConfigReader::collect(const Config& config) {
  out_.errors.insert(config.errors().begin(), config.errors().end());
  out_.warnings.insert(config.warnings().begin(), config.warnings().end());
  unknown_.insert(config.unknown_keys().begin(), config.unknown_keys().end());
}

void ConfigReader::finish() {
  known_.add("", {restricted_key});
  if (unknown_.size() > max_unknown_keys) {
    reject(*unknown_.begin(), fmt::format("It is one of more than {} unknown keys", max_unknown_keys));
    unknown_.clear();
  }
  for (const std::string& key : unknown_) {
    KnownKeys::Finding finding = known_.judge(key, given_);
    (finding.is_error ? out_.errors : out_.warnings).emplace(key, std::move(finding.message));
  }
  for (ConfigErrors* messages : {&out_.errors, &out_.warnings})
    for (auto& entry : *messages) entry.second = out_.secrets.redact(entry.second);
}

Config ConfigReader::read(std::span<const ConfigKey> keys, const Properties& given, const std::string& prefix,
                          std::string_view group) {
  Config config(keys, given, prefix);
  for (const ConfigKey& key : keys) {
    known_.add(prefix, key);
    if (key.acts() && !key.name.ends_with('.'))
      out_.keys.push_back({prefix + std::string(key.name), std::string(group), key});
  }
  for (const auto& [name, value] : config.values()) {
    const auto key = std::ranges::find_if(keys, [&](const ConfigKey& known) { return known.matches(name); });
    if (key->default_value != unset && value == key->default_value) continue;
    if (key->type == KeyType::password) out_.secrets.add(value);
    if (key->type != KeyType::path || trim(value).empty()) continue;
    if (const auto path = out_.files.resolve(value); !path) config.reject(name, path.error().text);
  }
  collect(config);
  return config;
}

Config ConfigReader::take(std::span<const ConfigKey> keys, const std::string& prefix, std::string_view group) {
  Properties given;
  for (const ConfigKey& key : keys) {
    const std::string name(key.name);
    if (name.ends_with('.')) {
      for (auto& [tail, value] : take_prefix(rest_, prefix + name)) given[name + tail] = std::move(value);
    } else if (auto entry = rest_.extract(prefix + name)) {
      given[name] = std::move(entry.mapped());
    }
  }
  return read(keys, given, prefix, group);
}

PluginConfig<ConverterClass> ConfigReader::read_converter(const std::string& key, ConverterRole role) {
  const std::string prefix = key + ".";
  Properties given = take_prefix(rest_, prefix);
  std::string name(trim(out_.common.text(key)));
  const bool is_inherited = name.empty();
  Properties ignored;
  if (is_inherited) {
    Properties defaults = worker_.converters;
    name = defaults[key];
    ignored = std::exchange(given, take_prefix(defaults, prefix));
    if (out_.is_restricted) remove_credentials(given);
  }
  const ConverterClass* type = find_class(converter_classes(), name, "Converter");
  if (type == nullptr || !(role == ConverterRole::header ? type->converts_headers : type->converts_records)) {
    reject(key, type == nullptr ? unknown_class(converter_classes(), name) : name + " cannot be used here");
    return {};
  }
  const Properties former = type->former_defaults != nullptr ? type->former_defaults({}) : Properties();
  for (const auto& [setting, value] : ignored) {
    if (former.contains(setting)) {
      given[setting] = value;
    } else {
      warn(prefix + setting, "has no effect unless the connector also sets " + key);
    }
  }
  if (given.erase("plugin.version") > 0) warn(prefix + "plugin.version", "has no effect");
  const std::size_t described = out_.keys.size();
  // The operator's own paths need no permission, and its settings are reported once, at the start.
  if (!is_inherited) read(type->keys, given, prefix, "");
  if (out_.type == nullptr)
    for (const ConfigKey& known : type->keys) known_.add(prefix, known);
  out_.keys.resize(described);
  const std::string_view url = trimmed_value(given, "schema.registry.url");
  Properties registry = worker_.registry;
  if (out_.is_restricted) remove_credentials(registry);
  const bool has_workers_url = url.empty() || url == trimmed_value(registry, "schema.registry.url");
  if (type->uses_registry) {
    for (const auto& entry : given)
      if (!is_inherited && entry.first.starts_with("sasl.") && entry.first != "sasl.jaas.config")
        reject(prefix + entry.first, "use the bearer.auth.* settings instead");
    // The worker's credentials go only to a registry and a provider that the worker's file names.
    const bool names_provider = auth::registry_bearer_settings(given).contains(auth::bearer_issuer_key);
    const kafka::Config login = is_inherited || (has_workers_url && !names_provider) ? worker_login() : kafka::Config();
    yield_to_own_login(registry, given);
    if (has_workers_url) given.merge(registry);
    inherit_sasl_login(given, prefix, login);
    inherit_oauth_login(given, prefix, login);
  }
  Config config(type->keys, given, prefix);
  const auto next_error = out_.errors.lower_bound(prefix);
  if (config.errors().empty() && (next_error == out_.errors.end() || !next_error->first.starts_with(prefix)))
    type->create(config, role);
  if (is_inherited && out_.type != nullptr) {
    out_.errors.insert(config.errors().begin(), config.errors().end());
  } else {
    collect(config);
  }
  return {type, std::move(config)};
}

kafka::Config ConfigReader::worker_login() const {
  if (out_.is_restricted) return {};
  return out_.type != nullptr && !out_.type->is_sink() ? worker_.producer : worker_.consumer;
}

std::string ConfigReader::login_override_key() const {
  const bool is_source = out_.type != nullptr && !out_.type->is_sink();
  return is_source ? "producer.override.sasl.jaas.config" : "consumer.override.sasl.jaas.config";
}

// `login` applies unless the connector has its own.
kafka::Config ConfigReader::with_own_login(kafka::Config login, const Properties& converter) const {
  const std::string jaas_key = "sasl.jaas.config";
  if (rest_.contains(login_override_key())) login[jaas_key] = rest_.at(login_override_key());
  if (converter.contains(jaas_key)) login[jaas_key] = converter.at(jaas_key);
  return login;
}

void ConfigReader::inherit_oauth_login(Properties& converter, const std::string& prefix, const kafka::Config& workers) {
  if (auth::bearer_source(auth::registry_bearer_settings(converter)) != auth::inherited_bearer_source) return;
  const kafka::Config login = with_own_login(workers, converter);
  // A JAAS entry can name the worker's files, and without one, that of the worker's JAAS file would apply.
  if (out_.is_restricted || (workers.empty() && !login.contains("sasl.jaas.config")))
    return reject(
        prefix + auth::bearer_source_key,
        "the worker's login does not apply here; use OAUTHBEARER with the connector's own OAuth client id and secret");
  for (const auto& [key, value] : login)
    if (key.starts_with("sasl.")) converter.emplace(key, value);
}

void ConfigReader::inherit_sasl_login(Properties& converter, const std::string& prefix, kafka::Config login) {
  const std::string jaas_key = "sasl.jaas.config";
  const std::string source_key = "basic.auth.credentials.source";
  const std::string long_source_key = "schema.registry." + source_key;
  const std::string_view source =
      trimmed_value(converter, converter.contains(long_source_key) ? long_source_key : source_key);
  if (source != "SASL_INHERIT") return;
  const std::string user_info = services::user_info_from_sasl(with_own_login(std::move(login), converter));
  if (user_info.empty()) {
    // The worker's own settings are checked before a connector can supply the password.
    if (out_.type != nullptr)
      reject(prefix + source_key,
             fmt::format("SASL_INHERIT needs a password in {} or {}{}", login_override_key(), prefix, jaas_key));
    converter[long_source_key] = "URL";
    return;
  }
  out_.secrets.add(user_info.substr(user_info.find(':') + 1));
  // The keys with this prefix win over those without it.
  converter[long_source_key] = "USER_INFO";
  converter["schema.registry.basic.auth.user.info"] = user_info;
}

std::vector<std::string> ConfigReader::aliases(const std::string& key) {
  std::vector<std::string> names = out_.common.list(key);
  if (names.size() > max_aliases) {
    reject(key, fmt::format("It has more than {} aliases.", max_aliases));
    return {};
  }
  if (std::set(names.begin(), names.end()).size() != names.size()) reject(key, "Duplicate alias provided.");
  return names;
}

template <class Class>
PluginConfig<Class> ConfigReader::read_step(const std::vector<Class>& classes, const std::string& prefix,
                                            std::string_view group) {
  static constexpr ConfigKey keys[] = {{"type", KeyType::string, required, "The class name."},
                                       {"plugin.version", KeyType::unused}};
  const std::string name = take(keys, prefix, group).text("type");
  const Class* type = find_class(classes, name);
  if (type == nullptr) {
    reject(prefix + "type", unknown_class(classes, name));
    take_prefix(rest_, prefix);
    return {};
  }
  // Unknown keys stay in rest(): they may belong to an alias that begins like this one.
  Config config = take(type->keys, prefix, group);
  if (config.errors().empty()) type->create(config);
  collect(config);
  return {type, std::move(config)};
}

void ConfigReader::read_transforms() {
  static constexpr ConfigKey condition_keys[] = {
      {"predicate", KeyType::string, unset, "The alias of the predicate that selects the records."},
      {"negate", KeyType::boolean, "false", "Selects the records that do not match."}};
  std::map<std::string, PluginConfig<PredicateClass>> predicates;
  for (const std::string& alias : aliases("predicates"))
    predicates[alias] = read_step(predicate_classes(), "predicates." + alias + ".", "Predicates: " + alias);
  for (const std::string& alias : aliases("transforms")) {
    const std::string prefix = "transforms." + alias + ".";
    const Config condition = take(condition_keys, prefix, "Transforms: " + alias);
    const std::string& predicate = condition.text("predicate");
    if (!predicate.empty() && !predicates.contains(predicate))
      reject(prefix + "predicate", fmt::format("{} is not listed in predicates", predicate));
    if (predicate.empty() && condition.flag("negate")) reject(prefix + "negate", "it needs a predicate");
    out_.transforms.push_back({alias, read_step(transform_classes(), prefix, "Transforms: " + alias),
                               predicates[predicate], condition.flag("negate")});
  }
}

TopicRule ConfigReader::read_topic_rule(const std::string& name, TopicRule rule) {
  const char* fallback = name == "default" ? required : unset;
  const ConfigKey keys[] = {
      {"replication.factor", KeyType::int32, fallback, "Replica count; -1 is the broker's default.", {}, -1, INT16_MAX},
      {"partitions", KeyType::int32, fallback, "Partition count; -1 is the broker's default.", {}, -1},
      {"include", KeyType::list, unset, "Regular expressions for the topics of this group."},
      {"exclude", KeyType::list, unset, "Regular expressions for the topics that are not in this group."}};
  const std::string prefix = "topic.creation." + name + ".";
  const Config config = take(keys, prefix, "Topic Creation");
  if (config.has("partitions")) rule.topic.partitions = config.integer("partitions");
  if (config.has("replication.factor")) rule.topic.replicas = config.integer("replication.factor");
  for (const char* key : {"partitions", "replication.factor"})
    if (config.text(key) == "0") reject(prefix + key, "it must be positive, or -1 for the broker's default");
  for (const auto& [key, value] : take_prefix(rest_, prefix)) rule.topic.settings[key] = value;
  for (const auto& [key, patterns] : {std::pair{"include", &rule.include}, std::pair{"exclude", &rule.exclude}}) {
    for (const std::string& text : config.list(key)) {
      if (auto pattern = Regex::compile(text)) {
        patterns->push_back(std::move(*pattern));
      } else {
        reject(prefix + key, pattern.error().text);
      }
    }
  }
  return rule;
}

void ConfigReader::read_topic_rules() {
  const auto first = rest_.lower_bound("topic.creation.");
  if (first == rest_.end() || !first->first.starts_with("topic.creation.")) return;
  // Debezium's examples have this worker key in the connector.
  static constexpr ConfigKey misplaced[] = {{"topic.creation.enable", KeyType::unused}};
  take(misplaced, "", "");
  if (std::ranges::none_of(rest_, [](const auto& entry) { return entry.first.starts_with("topic.creation."); })) return;
  TopicRule fallback = read_topic_rule("default", {});
  for (const std::string& name : aliases("topic.creation.groups"))
    if (name != "default") out_.topic_rules.push_back(read_topic_rule(name, {.topic = fallback.topic}));
  out_.topic_rules.push_back({.include = {*Regex::compile(".*")}, .topic = std::move(fallback.topic)});
  if (worker_.creates_topics) return;
  out_.topic_rules.clear();
  warn("topic.creation.*", "has no effect with the worker's topic.creation.enable=false");
}

kafka::Config ConfigReader::read_overrides(const std::string& client, kafka::Config base) {
  const std::string prefix = client + ".override.";
  const Properties given = take_prefix(rest_, prefix);
  for (const auto& [key, value] : given) {
    if (worker_.overrides.ignores(key)) {
      warn(prefix + key, "has no effect: " + highwater::client::unknown_setting(key).value_or(""));
      continue;
    }
    const auto allowed = out_.is_restricted ? worker_.overrides.check_restricted(key) : worker_.overrides.check(key);
    if (allowed) {
      base[key] = value;
    } else {
      reject(prefix + key, allowed.error().text);
    }
  }
  if (given.empty()) return base;
  const Properties merged(base.begin(), base.end());
  for (const auto& entry : given)
    if (!highwater::client::unknown_setting(entry.first))
      if (const std::string_view why = highwater::client::why_no_effect(merged, entry.first); !why.empty())
        warn(prefix + entry.first, fmt::format("has no effect: {}", why));
  const kafka::Runtime& runtime = worker_.runtime.value();
  const auto error_of = [](const auto& opened) { return opened ? std::string() : opened.error().text; };
  const std::string error = client == "producer"   ? error_of(kafka::Producer::open(base, runtime))
                            : client == "consumer" ? error_of(kafka::Consumer::open(base, runtime))
                                                   : error_of(kafka::Admin::open(base, runtime));
  // Own text: the message is shown beside the key that it names. The client's public error has no field for it.
  const auto named = std::ranges::find_if(given, [&](const auto& entry) { return error.contains(entry.first); });
  if (!error.empty()) reject(prefix + (named == given.end() ? given.begin() : named)->first, error);
  return base;
}

}  // namespace highwater::connect
