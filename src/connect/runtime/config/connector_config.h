// A connector's configuration with its references resolved, split into its parts and validated. It reads the files of
// config providers, but uses no network.
#pragma once

#include <string>
#include <vector>

#include "common/foundation/regex/regex.h"
#include "connect/api/connector.h"
#include "connect/runtime/config/worker_config.h"
#include "connect/runtime/converters/converter.h"
#include "connect/runtime/transforms/transform.h"

namespace highwater::connect {

inline constexpr std::string_view restricted_key = "highwater.restricted";

template <class Class>
struct PluginConfig {
  const Class* type = nullptr;
  Config config;
};

inline bool passes_bytes_through(const PluginConfig<ConverterClass>& converter) {
  return converter.type != nullptr && converter.type->name.ends_with(".ByteArrayConverter");
}

struct TransformConfig {
  std::string alias;
  PluginConfig<TransformClass> transform;
  PluginConfig<PredicateClass> predicate;  // may have no type
  bool negates = false;
};

// How a source creates the topics that match (KIP-158).
struct TopicRule {
  std::vector<Regex> include, exclude;
  kafka::NewTopic topic;
};

// A key that the configuration may have, for validation responses.
struct DescribedKey {
  std::string name;
  std::string group;
  ConfigKey key;
};

// The parts are complete only if there are no errors.
struct ConnectorConfig {
  const ConnectorClass* type = nullptr;
  Config common;  // the worker_keys()
  Config own;
  PluginConfig<ConverterClass> key_converter, value_converter, header_converter;
  std::vector<TransformConfig> transforms;
  std::vector<TopicRule> topic_rules;  // the first that matches applies
  kafka::Config producer, consumer, admin;
  AllowedPaths files;
  bool is_restricted = false;  // it has restricted_key, and gets none of the worker's files, providers and credentials

  Secrets secrets;
  std::vector<DescribedKey> keys;
  ConfigErrors errors, warnings;  // without secrets

  // One error per line.
  std::string error_text() const;
  // The consumer group of a sink.
  std::string group() const;
};

ConnectorConfig parse_connector_config(const Properties& given, const WorkerConfig& worker);
// Has only the converters, with their errors and warnings.
ConnectorConfig parse_worker_converters(const WorkerConfig& worker);
// For a class that is not built in.
std::string unknown_connector_message(std::string_view name);

}  // namespace highwater::connect
