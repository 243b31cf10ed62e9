// The public admin API: leaders, replicas and log directories.
#include <fmt/format.h>

#include "client/admin/log_dirs.h"
#include "client/admin/offsets.h"
#include "client/admin/replicas.h"
#include "client/library/admin_body.h"

namespace highwater::kafka {
namespace {

Result<Results<Partition>> run_election(const AdminBody& body, Admin::Election election,
                                        const std::optional<admin::Partitions>& partitions) {
  HW_ASSIGN(auto results,
            body.run("Electing leaders",
                     admin::elect_leaders(body.handle(), static_cast<admin::ElectionType>(election), partitions)));
  std::erase_if(results, [](const auto& one) {
    return !one.second && one.second.error().is(api::ErrorCode::election_not_needed);
  });
  return body.convert_each("Electing the leader of", results);
}

}  // namespace

Result<void> Admin::elect_leaders(Election election, const Partitions& partitions) {
  HW_ASSIGN(const auto results, run_election(*body_, election, from_program(partitions)));
  return first_error(results);
}

Result<Results<Partition>> Admin::elect_all_leaders(Election election) {
  return run_election(*body_, election, std::nullopt);
}

Result<void> Admin::reassign(const Partition& partition, const std::vector<std::int32_t>& replicas) {
  return first_error(change_reassignments({{partition, replicas}}));
}

Result<void> Admin::cancel_reassignment(const Partition& partition) {
  return first_error(change_reassignments({{partition, std::nullopt}}));
}

Results<Partition> Admin::change_reassignments(const ReplicaTargets& targets) {
  return body_->convert_each("Changing the replicas of",
                             body_->wait(admin::alter_reassignments(body_->handle(), from_program(targets))));
}

Result<std::map<Partition, Reassignment>> Admin::list_reassignments() {
  const auto listed = body_->run("Listing reassignments", admin::list_reassignments(body_->handle()));
  if (!listed) return std::unexpected(listed.error());
  std::map<Partition, Reassignment> ongoing;
  for (const auto& [partition, one] : *listed)
    ongoing[to_program(partition)] = {one.replicas, one.adding, one.removing};
  return ongoing;
}

std::map<std::int32_t, Offsets> Admin::list_log_ends(const std::map<std::int32_t, Partitions>& replicas) {
  std::map<NodeId, admin::Partitions> wanted;
  for (const auto& [broker, partitions] : replicas) wanted[broker] = from_program(partitions);
  std::map<std::int32_t, Offsets> ends;
  for (const auto& [broker, offsets] : body_->wait(admin::list_log_ends(body_->handle(), std::move(wanted))))
    for (const auto& [partition, offset] : offsets) ends[broker][to_program(partition)] = offset;
  return ends;
}

Result<std::vector<LogDirectory>> Admin::describe_log_directories(std::int32_t broker, const Partitions& partitions) {
  const auto described = body_->run(fmt::format("Describing the log directories of broker {}", broker),
                                    admin::describe_log_dirs(body_->handle(), broker, from_program(partitions)));
  if (!described) return std::unexpected(described.error());
  std::vector<LogDirectory> directories;
  for (const admin::DescribedDirectory& one : *described) {
    LogDirectory directory{.path = one.path, .total_bytes = one.total_bytes, .usable_bytes = one.usable_bytes};
    if (one.code != api::ErrorCode::none) directory.error = refused(one.code, one.path);
    for (const admin::DescribedLog& log : one.logs)
      directory.logs.push_back({.partition = {log.topic, log.partition},
                                .bytes = log.size_bytes,
                                .lag = log.lag,
                                .is_future = log.place == admin::LogPlace::future});
    directories.push_back(std::move(directory));
  }
  return directories;
}

Result<void> Admin::move_log(std::int32_t broker, const Partition& partition, const std::string& directory) {
  const admin::Partition log = from_program(partition);
  return body_->run(fmt::format("Moving the log of {} to {}", log.text(), directory),
                    admin::single(admin::move_logs(body_->handle(), broker, {{log, directory}})));
}

}  // namespace highwater::kafka
