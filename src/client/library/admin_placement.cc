// The public admin API: leaders, replicas and log directories.
#include <fmt/format.h>

#include "client/admin/log_dirs.h"
#include "client/admin/replicas.h"
#include "client/library/admin_body.h"

namespace highwater::kafka {

Result<void> Admin::elect_leaders(Election election, const Partitions& partitions) {
  auto results = body_->run(
      "Electing leaders",
      admin::elect_leaders(body_->handle(), static_cast<admin::ElectionType>(election), from_program(partitions)));
  if (!results) return std::unexpected(results.error());
  std::erase_if(*results, [](const auto& one) {
    return !one.second && one.second.error().is(api::ErrorCode::election_not_needed);
  });
  return all_succeeded(*results, "Electing the leader of");
}

Result<void> Admin::reassign(const Partition& partition, const std::vector<std::int32_t>& replicas) {
  const admin::ReplicaTargets targets{{from_program(partition), replicas}};
  return all_succeeded(body_->wait(admin::alter_reassignments(body_->handle(), targets)), "Changing the replicas of");
}

Result<void> Admin::cancel_reassignment(const Partition& partition) {
  const admin::ReplicaTargets targets{{from_program(partition), std::nullopt}};
  return all_succeeded(body_->wait(admin::alter_reassignments(body_->handle(), targets)), "Changing the replicas of");
}

Result<std::map<Partition, Reassignment>> Admin::list_reassignments() {
  const auto listed = body_->run("Listing reassignments", admin::list_reassignments(body_->handle()));
  if (!listed) return std::unexpected(listed.error());
  std::map<Partition, Reassignment> ongoing;
  for (const auto& [partition, one] : *listed)
    ongoing[to_program(partition)] = {one.replicas, one.adding, one.removing};
  return ongoing;
}

Result<std::vector<LogDirectory>> Admin::describe_log_directories(std::int32_t broker) {
  const auto described = body_->run(fmt::format("Describing the log directories of broker {}", broker),
                                    admin::describe_log_dirs(body_->handle(), broker));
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
