#include "client/admin/log_dirs.h"

#include "client/admin/call.h"
#include "common/foundation/base/try.h"
#include "common/protocol/messages/alter_replica_log_dirs_request.h"
#include "common/protocol/messages/alter_replica_log_dirs_response.h"
#include "common/protocol/messages/describe_log_dirs_request.h"
#include "common/protocol/messages/describe_log_dirs_response.h"

namespace highwater::client::admin {
namespace {

io::Task<Result<std::vector<DescribedDirectory>>> directories_of(io::Task<Result<BrokerReport>> call) {
  HW_CO_ASSIGN(BrokerReport report, co_await std::move(call));
  co_return std::move(report.directories);
}

}  // namespace

io::Task<Result<std::vector<DescribedDirectory>>> describe_log_dirs(Client client, NodeId broker,
                                                                    const Partitions& partitions, LogFaults faults) {
  return directories_of(report_broker(client, broker, partitions, faults));
}

io::Task<Result<BrokerReport>> report_broker(Client client, NodeId broker, const Partitions& partitions,
                                             LogFaults faults) {
  messages::DescribeLogDirsRequest request;
  request.include_remote_sizes = true;
  request.include_faults = faults == LogFaults::include;
  if (partitions.empty()) request.topics.reset();
  for (const auto& [topic, index] : partitions) topic_entry(*request.topics, topic).partitions.push_back(index);
  const auto parse = [](const auto& response, NodeId) {
    BrokerReport report{.facts = {{}, response.open_files_max, response.memory_bytes, response.clock_ms}};
    report.facts.throttled_percent = response.throttled_percent;
    report.facts.memory_percent = response.memory_percent;
    for (const auto& topic : response.refused_topics) report.facts.refused_topics.push_back(topic.str());
    for (const auto& one : response.fencings) report.facts.fencings[one.broker_id] = {one.count, one.last_age_ms};
    std::vector<DescribedDirectory>& directories = report.directories;
    for (const auto& one : response.results) {
      directories.push_back({one.log_dir.str(),
                             api::error_from_wire(one.error_code),
                             {},
                             one.total_bytes,
                             one.usable_bytes,
                             static_cast<api::DirectoryFault>(one.fault),
                             one.recent_sync_us,
                             one.last_sync_us,
                             one.file_system.str()});
      for (const auto& topic : one.topics)
        for (const auto& log : topic.partitions)
          directories.back().logs.push_back({topic.name.str(), log.partition_index, log.partition_size, log.offset_lag,
                                             log.is_future_key ? LogPlace::future : LogPlace::current,
                                             log.remote_size != -1,
                                             log.remote_size >= 0 ? std::optional(log.remote_size) : std::nullopt,
                                             static_cast<api::ReplicaFault>(log.fault)});
    }
    return unless_failed(response, std::move(report));
  };
  return call<messages::DescribeLogDirsResponse, BrokerReport>(client, Target::node(broker), std::move(request), parse);
}

io::Task<Results<Partition>> move_logs(Client client, NodeId broker,
                                       const std::map<Partition, std::string>& directories) {
  const auto build = [directories](const Partitions& pending) {
    std::map<std::string, Partitions> by_directory;
    for (const Partition& partition : pending) by_directory[directories.at(partition)].insert(partition);
    messages::AlterReplicaLogDirsRequest request;
    for (const auto& [path, partitions] : by_directory) {
      auto& directory = request.dirs.emplace_back();
      directory.path = path;
      for (const auto& [topic, index] : partitions) topic_entry(directory.topics, topic).partitions.push_back(index);
    }
    return request;
  };
  const auto parse = [](const auto& response, NodeId) {
    Results<Partition> results;
    for (const auto& topic : response.results)
      for (const auto& one : topic.partitions) results[{topic.topic_name.str(), one.partition_index}] = status_of(one);
    return results;
  };
  return call_batch<messages::AlterReplicaLogDirsResponse>(client, Target::node(broker), keys_of(directories), build,
                                                           parse);
}

}  // namespace highwater::client::admin
