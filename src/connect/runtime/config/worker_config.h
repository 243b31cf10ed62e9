// The settings of a worker. Immutable after the start.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/auth/providers/config_providers.h"
#include "connect/api/allowed_paths.h"
#include "connect/api/secrets.h"
#include "connect/runtime/config/override_policy.h"
#include "service/host/service.h"
#include "service/topic_log/topic_log.h"

namespace highwater::connect {

enum class ExactlyOnce : std::uint8_t { disabled, preparing, enabled };

inline constexpr std::string_view restricted_files_key = "highwater.file.restricted.path";

struct WorkerConfig {
  std::optional<kafka::Runtime> runtime;  // always set; for all clients and tasks
  bool is_standalone = false;
  std::string url;  // at which other workers reach this one
  std::string id;   // its host:port
  std::string group = "standalone";
  kafka::Config member;  // of the group
  std::int64_t rebalance_delay_ms = 0;
  ExactlyOnce exactly_once = ExactlyOnce::disabled;

  services::TopicLogOptions config_topic, offset_topic, status_topic;
  std::string offset_file;

  kafka::Config producer, consumer, admin;  // of tasks
  OverridePolicy overrides;
  Properties converters;  // key.converter, value.converter, header.converter and the keys under them
  Properties registry;    // for converters that name no other registry
  auth::ConfigProviders providers;
  auth::ConfigProviders refusing_providers;  // for restricted connectors: every reference fails
  AllowedPaths files;
  std::string restricted_files;  // has a directory for each restricted connector; may be empty
  std::size_t max_connectors_per_user = 0;
  std::size_t max_tasks_per_user = 0;
  Secrets secrets;

  std::int64_t commit_interval_ms = 60'000;
  std::int64_t shutdown_timeout_ms = 5000;
  bool tracks_topics = true;
  bool allows_topic_reset = true;
  bool creates_topics = true;
};

// Errors are recorded in the context's Settings. The converters are not checked.
WorkerConfig read_worker_config(services::Context& context);

}  // namespace highwater::connect
