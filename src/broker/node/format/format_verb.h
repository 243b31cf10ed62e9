// `highwater format` and the verbs of kafka-storage that look at directories: the latter have Apache's words and exit
// statuses.
#pragma once

#include <string>
#include <vector>

#include "broker/node/exit_status.h"
#include "common/foundation/base/random.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::engine {
struct FormatOptions;
}

namespace highwater::node {

struct FormatArguments {
  std::string cluster_id;
  std::string config;
  std::vector<std::string> features;  // "name=level"
  std::string release_version;        // "" when not given
  std::string initial_controllers;
  std::vector<std::string> credentials;  // --add-scram
  bool standalone = false;
  bool no_initial_controllers = false;
  bool new_cluster = false;
  bool ignore_formatted = false;
  // It prints Apache's lines instead of one, and exits with 1 instead of 78 for a bad configuration.
  bool is_kafka_storage = false;
};

ExitStatus run_format(const FormatArguments& arguments);
ExitStatus run_info(const std::string& config);

// Everything in log.dirs and metadata.log.dir, each once, in name order.
std::vector<std::string> all_directories(const configs::BrokerSettings& settings);

// What the settings say about formatting; features and release as by default.
engine::FormatOptions standalone_format(const configs::BrokerSettings& settings, std::string cluster_id);

// A version 4 UUID as Kafka's Uuid.randomUuid makes them: never one that begins with a dash.
std::string random_uuid(Random& random);
// One from the kernel's randomness.
std::string random_uuid();

}  // namespace highwater::node
