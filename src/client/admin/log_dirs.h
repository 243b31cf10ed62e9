// Admin calls about the log directories of one broker (KIP-113). no_node means any broker.
#pragma once

#include "client/admin/client.h"
#include "common/protocol/api/log_faults.h"

namespace highwater::client::admin {

enum class LogPlace : std::uint8_t { current, future };  // a future log is the destination of a move

struct DescribedLog {
  std::string topic;
  std::int32_t partition = 0;
  std::int64_t size_bytes = 0;
  std::int64_t lag = 0;
  LogPlace place = LogPlace::current;
  // Only Highwater's brokers report these. The size is unknown until the broker has loaded the segments' metadata.
  bool is_tiered = false;
  std::optional<std::int64_t> remote_bytes = {};
  api::ReplicaFault fault = api::ReplicaFault::none;
};

struct DescribedDirectory {
  std::string path;
  api::ErrorCode code = api::ErrorCode::none;
  std::vector<DescribedLog> logs;
  std::int64_t total_bytes = -1;  // -1: unknown
  std::int64_t usable_bytes = -1;
  api::DirectoryFault fault = api::DirectoryFault::unknown;
  // With the faults; see docs/dev/formats/wire.md.
  std::int64_t recent_sync_us = -1;
  std::int64_t last_sync_us = -1;
  std::string file_system = {};
};

// Of one broker in the last hour, without its clean stops.
struct Fencings {
  std::int32_t count = 0;
  std::int64_t last_age_ms = 0;
};

// Reported with the faults, except by Apache Kafka and Highwater up to 1.1.0.
struct BrokerFacts {
  std::vector<std::string> refused_topics;  // internal ones that clients need, and that lack brokers
  std::int64_t open_files_max = -1;
  std::int64_t memory_bytes = -1;
  std::int64_t clock_ms = -1;
  std::int32_t throttled_percent = 0;        // by a CPU quota; see docs/dev/formats/wire.md
  std::int32_t memory_percent = 0;           // in use, of memory_bytes
  std::map<NodeId, Fencings> fencings = {};  // that it has seen since its own start; not up to 1.2.0
};

struct BrokerReport {
  std::vector<DescribedDirectory> directories;
  BrokerFacts facts;
};

// If included, a Highwater broker adds an entry without a size for each log that has a fault, requested or not.
enum class LogFaults : std::uint8_t { omit, include };

// Empty `partitions`: all logs.
io::Task<Result<std::vector<DescribedDirectory>>> describe_log_dirs(Client client, NodeId broker,
                                                                    const Partitions& partitions = {},
                                                                    LogFaults faults = LogFaults::omit);
// The same request, with what the response says about the broker.
io::Task<Result<BrokerReport>> report_broker(Client client, NodeId broker, const Partitions& partitions,
                                             LogFaults faults);

// Starts moving each log to its directory.
io::Task<Results<Partition>> move_logs(Client client, NodeId broker,
                                       const std::map<Partition, std::string>& directories);

}  // namespace highwater::client::admin
