// An application's settings, checked and divided among its clients.
#pragma once

#include <highwater/streams/application.h>

#include <cstdint>
#include <string>

#include "streams/state/encoding.h"

namespace highwater::streams {

struct Settings {
  std::string application_id;
  std::string directory;  // state.dir/application.id
  std::string server;
  bool is_exactly_once = false;
  bool creates_sinks = true;  // the producer lets the brokers create a missing topic
  bool skips_versions = false;
  bool has_order_timeout = false;  // otherwise the waits for writers and transactions have no limit
  std::int64_t threads = 1;
  std::int64_t standbys = 0;
  std::int64_t replication_factor = -1;
  std::int64_t commit_interval_ms = 1'000;
  std::int64_t backlog_commit_interval_ms = 1'000;  // at least commit_interval_ms
  std::int64_t checkpoint_interval_ms = 10'000;
  std::int64_t purge_interval_ms = 30'000;
  std::int64_t cleanup_delay_ms = 600'000;
  std::int64_t max_idle_ms = 0;
  std::int64_t order_timeout_ms = 60'000;
  std::int64_t idle_close_ms = 0;
  std::int64_t additional_retention_ms = 86'400'000;
  std::int64_t cache_bytes = 32 << 20;
  std::int64_t block_cache_bytes = 16 << 20;
  std::int64_t compaction_interval_ms = 30 * std::int64_t{86'400'000};
  Writers writers;
  Config consumer;
  Config restore_consumer;  // without a group
  Config producer;
  Config admin;
  Config impatient_admin;  // for requests that delay processing
  Config topic;

  static Result<Settings> read(const Config& config);
};

}  // namespace highwater::streams
