// DescribeLogDirs (KIP-113): which logs lie where, and how large they are.
// v3 top-level error · v4 total and usable bytes (KIP-827) · v5 cordoned directories (KIP-1066)
#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <map>
#include <utility>

#include "broker/engine/replication/replica_manager/partition_router.h"
#include "broker/engine/replication/replica_manager/replica_faults.h"
#include "broker/engine/share/share_partitions.h"
#include "broker/server/handlers/cordoned.h"
#include "broker/server/handlers/handlers.h"
#include "broker/server/handlers/wanted_topic.h"
#include "broker/server/network/node_status.h"
#include "common/io/reactor.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/describe_log_dirs_request.h"
#include "common/protocol/messages/describe_log_dirs_response.h"

namespace highwater::server {
namespace {

using messages::DescribeLogDirsRequest;
using messages::DescribeLogDirsResponse;
using Directory = DescribeLogDirsResponse::DescribeLogDirsResult;
using WantedLogs = absl::flat_hash_set<std::pair<std::string_view, std::int32_t>>;

WantedLogs wanted_logs(const DescribeLogDirsRequest& request) {
  WantedLogs wanted;
  if (!request.topics) return wanted;
  for (const auto& topic : *request.topics)
    for (const std::int32_t index : topic.partitions) wanted.insert({topic.topic.view(), index});
  return wanted;
}

// docs/dev/formats/wire.md
std::int64_t remote_size_of(const engine::LogDescription& log) {
  if (!log.is_tiered) return -1;
  return log.remote_bytes.has_value() ? static_cast<std::int64_t>(*log.remote_bytes) : -2;
}

Directory describe(const engine::DirectoryDescription& from, const DescribeLogDirsRequest& request,
                   const WantedLogs& wanted) {
  Directory directory;
  directory.error_code = api::wire_code(from.error);
  directory.log_dir = wire::Text(from.path);
  directory.total_bytes = from.total_bytes;
  directory.usable_bytes = from.usable_bytes;
  for (const engine::LogDescription& log : from.logs) {
    if (request.topics && !wanted.contains({log.topic, log.index})) continue;
    if (directory.topics.empty() || directory.topics.back().name != log.topic)
      directory.topics.push_back({wire::Text(log.topic), {}});
    directory.topics.back().partitions.push_back({log.index, static_cast<std::int64_t>(log.size_bytes), log.lag,
                                                  log.role == engine::LogRole::future,
                                                  request.include_remote_sizes ? remote_size_of(log) : -1});
  }
  return directory;
}

// docs/dev/formats/wire.md
void add_faults(const engine::Faults& faults, std::vector<Directory>& directories) {
  using api::DirectoryFault;
  // Then it explains why the node cannot write, and the others may have lacked space long ago.
  const bool has_evident_fault = std::ranges::count(faults.directories, DirectoryFault::stalled) > 0 ||
                                 std::ranges::count(directories, 0, &Directory::usable_bytes) > 0;
  for (std::size_t i = 0; i < directories.size(); ++i) {
    const bool is_outdated = faults.directories[i] == DirectoryFault::full && has_evident_fault;
    directories[i].fault = std::to_underlying(is_outdated ? DirectoryFault::none : faults.directories[i]);
  }
  for (const engine::Faults::Replica& replica : faults.replicas) {
    auto& topics = directories[replica.directory].topics;
    if (topics.empty() || topics.back().name != replica.topic) topics.push_back({wire::Text(replica.topic), {}});
    topics.back().partitions.push_back({.partition_index = replica.index, .fault = std::to_underlying(replica.fault)});
  }
}

void add_sync_times(const engine::Faults& faults, Instant now, std::vector<Directory>& directories) {
  for (std::size_t i = 0; i < directories.size(); ++i) {
    if (faults.sync_times[i] == nullptr) continue;
    const engine::SyncTimes::Summary times = faults.sync_times[i]->summarize(now);
    if (times.recent) directories[i].recent_sync_us = times.recent->us();
    if (times.last) directories[i].last_sync_us = times.last->us();
  }
}

void add_fencings(const NodeStatus& status, const RequestContext& context, DescribeLogDirsResponse& response) {
  constexpr Duration age_max = Duration::from_seconds(3600);
  std::map<NodeId, DescribeLogDirsResponse::FencedBroker> brokers;
  for (const auto& [broker, time] : status.fencings()) {
    const Duration age = context.doors.reactor->now() - time;
    if (age > age_max || context.image->find_broker(broker) == nullptr) continue;
    auto& entry = brokers[broker];
    entry.broker_id = broker;
    ++entry.count;
    entry.last_age_ms = age.ms();
  }
  for (auto& [broker, entry] : brokers) response.fencings.push_back(std::move(entry));
}

void add_node_status(const NodeStatus& status, const RequestContext& context, DescribeLogDirsResponse& response) {
  constexpr Duration refusal_age_max = Duration::from_seconds(600);
  const HostFacts& host = status.host();
  response.open_files_max = host.open_files_max;
  response.memory_bytes = host.memory_bytes;
  if (const MemoryGauge& memory = *context.doors.memory; memory.limit() != 0)
    response.memory_percent =
        static_cast<std::int8_t>(std::clamp<std::int64_t>(memory.used() * 100 / memory.limit(), 0, 100));
  response.clock_ms = context.doors.reactor->wall_now().ms;
  response.throttled_percent = static_cast<std::int8_t>(host.throttled_percent->load());
  for (Directory& directory : response.results) {
    if (const auto found = host.file_systems.find(directory.log_dir.str()); found != host.file_systems.end())
      directory.file_system = wire::Text(found->second);
    // A throttled process notices late that a sync has ended. That is not the disk's time.
    for (std::int64_t* const time : {&directory.recent_sync_us, &directory.last_sync_us})
      if (*time > 0) *time -= *time * response.throttled_percent / 100;
  }
  add_fencings(status, context, response);
  int active_brokers = 0;
  for (const auto& [id, broker] : context.image->brokers())
    if (broker.active()) ++active_brokers;
  for (const auto& [topic, refused] : status.refused_topics())
    if (context.doors.reactor->now() - refused <= refusal_age_max && context.image->find_topic(topic) == nullptr &&
        wanted_topic(topic, *context.doors.settings).replication_factor > active_brokers)
      response.refused_topics.emplace_back(topic);
}

}  // namespace

io::Task<DescribeLogDirsResponse> describe_log_dirs(const DescribeLogDirsRequest& request, RequestContext& context) {
  DescribeLogDirsResponse response;

  const auto directories = co_await context.doors.partitions->describe_directories();
  const WantedLogs wanted = wanted_logs(request);
  const CordonedDirectories cordoned(*context.doors.settings, *context.image);
  for (const engine::DirectoryDescription& directory : directories) {
    Directory& described = response.results.emplace_back(describe(directory, request, wanted));
    described.is_cordoned = described.error_code == 0 && cordoned.contains(directory.path);
  }
  if (request.include_faults) {
    engine::Faults faults = co_await context.doors.partitions->find_faults();
    if (context.doors.share_partitions != nullptr) {
      const auto stuck = co_await context.doors.share_partitions->find_stuck_dead_letters();
      // First, because a client may keep only the last fault of a replica, and those of its log matter more.
      faults.replicas.insert(faults.replicas.begin(), stuck.begin(), stuck.end());
    }
    add_faults(faults, response.results);
    add_sync_times(faults, context.doors.reactor->now(), response.results);
    if (context.doors.status != nullptr) add_node_status(*context.doors.status, context, response);
  }
  co_return response;
}

}  // namespace highwater::server
