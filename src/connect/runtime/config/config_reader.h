// Takes the parts out of a connector's properties, one prefix at a time, and collects errors, warnings and secrets.
#pragma once

#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connect/runtime/config/connector_config.h"
#include "connect/runtime/config/unknown_keys.h"

namespace highwater::connect {

class ConfigReader {
 public:
  ConfigReader(Properties given, const WorkerConfig& worker, ConnectorConfig& out);

  // What no part has taken yet.
  Properties& rest() { return rest_; }
  // Validates `given`, whose keys had the prefix.
  Config read(std::span<const ConfigKey> keys, const Properties& given, const std::string& prefix,
              std::string_view group);
  // The same for those of `keys` that are in rest().
  Config take(std::span<const ConfigKey> keys, const std::string& prefix, std::string_view group);
  // Adds its errors, warnings and unknown keys.
  void collect(const Config& config);
  void reject(const std::string& key, std::string_view reason);
  void warn(const std::string& key, std::string_view text);
  void add_unknown(std::string key) { unknown_.insert(std::move(key)); }
  // After the last part: judges the unknown keys, and removes secrets from all messages.
  void finish();

  // `key` is key.converter, value.converter or header.converter.
  PluginConfig<ConverterClass> read_converter(const std::string& key, ConverterRole role);
  void read_transforms();
  void read_topic_rules();
  // `client` is producer, consumer or admin.
  kafka::Config read_overrides(const std::string& client, kafka::Config base);

 private:
  kafka::Config with_own_login(kafka::Config login, const Properties& converter) const;
  void inherit_oauth_login(Properties& converter, const std::string& prefix, const kafka::Config& workers);
  void inherit_sasl_login(Properties& converter, const std::string& prefix, kafka::Config login);
  kafka::Config worker_login() const;
  std::string login_override_key() const;
  std::vector<std::string> aliases(const std::string& key);
  template <class Class>
  PluginConfig<Class> read_step(const std::vector<Class>& classes, const std::string& prefix, std::string_view group);
  TopicRule read_topic_rule(const std::string& name, TopicRule rule);

  const Properties given_;
  Properties rest_;
  KnownKeys known_;
  std::set<std::string> unknown_;
  const WorkerConfig& worker_;
  ConnectorConfig& out_;
};

}  // namespace highwater::connect
