// What the brokers and the controller have answered to a health check.
#pragma once

#include <algorithm>

#include "client/admin/configs.h"
#include "client/admin/log_dirs.h"
#include "client/admin/nodes.h"
#include "client/admin/probes.h"
#include "client/admin/topics.h"
#include "client/health/open_transactions.h"
#include "common/io/address_text.h"

namespace highwater::client::health {

using Directories = std::vector<admin::DescribedDirectory>;

// A broker answers so many within a few milliseconds (rule L1).
inline constexpr std::size_t partitions_per_probe = 2000;

inline std::unexpected<admin::Error> no_response() {
  return std::unexpected(admin::Error{.cause = ClientError::of(link::LinkError::timed_out)});
}

// Each reads more settings than the one before.
enum class Depth : std::uint8_t { problems, advice, production };

struct Options {
  Depth depth = Depth::problems;
  std::string connection = "--bootstrap-server HOST:9092";  // for the commands of remedies
};

// How far a broker's clock is ahead of ours. The bounds differ by the duration of the request.
struct ClockOffset {
  std::int64_t least_ms = 0;
  std::int64_t most_ms = 0;
};

// Taken a second after the rest, if a node may just have started or stopped.
struct SecondLook {
  std::int64_t since = 0;   // the active controller's time at the first look; Observation::quorum is of the second
  admin::NodeReport entry;  // of any server
};

struct Observation {
  Options options;
  admin::ClusterDescription cluster;
  admin::TopicDescriptions topics;
  // Of the topics with a replica out of sync; of all, if a log directory cannot be written or for production.
  std::map<std::string, std::size_t> min_isr;
  std::map<std::string, admin::ConfigEntries> topic_settings;  // for production
  std::map<NodeId, admin::ConfigEntries> settings;             // of the brokers that tell them
  std::map<admin::Partition, std::size_t> adding;              // replicas that a reassignment adds
  admin::Result<admin::QuorumDescription> quorum;
  admin::Result<bool> is_quorum_out_of_space = false;
  // From the settings of the brokers that do not vote. Read only if the quorum tolerates no failure.
  std::set<NodeId> observers_with_controller_role;
  std::size_t listed_controllers = 0;  // addresses in controller.quorum.bootstrap.servers
  bool are_roles_unknown = false;
  // Of live brokers. They list the logs with a fault; all logs, if a directory is almost full, or one of several
  // cannot be written.
  admin::Results<NodeId, Directories> directories;
  std::map<NodeId, admin::BrokerFacts> facts;
  std::map<NodeId, ClockOffset> clocks;
  admin::Result<std::vector<OpenTransaction>> transactions;
  // The names of the listeners, of the brokers that report the faults of their directories.
  admin::Results<NodeId, std::vector<std::string>> refused_stores;
  admin::PartitionErrors refused;  // by their leaders
  std::set<NodeId> silent_leaders;
  std::set<std::string> restoring;  // the topics whose restore has not finished
  bool are_restores_unknown = false;

  admin::NodeReport entry;  // of the server that has described `cluster`
  // Of whoever answers at the advertised address of each broker in `cluster`; for a fenced one, only if somebody does.
  admin::Results<NodeId, admin::NodeReport> reports;
  std::map<std::string, admin::NodeReport> listed;  // of further bootstrap servers, by address
  // If a report has no node id: the brokers whose id is refused at their address, and their highest metadata.version.
  std::set<NodeId> disowned;
  std::map<NodeId, std::int16_t> metadata_versions;
  std::set<NodeId> without_controller;  // they respond, but do not answer for the controller while others do
  std::optional<SecondLook> second_look;
};

// What the controllers have answered on their own listeners.
struct ControllerObservation {
  admin::Result<admin::ClusterDescription> cluster;
  admin::Results<NodeId, std::vector<std::string>> refused_stores;  // of those that are no brokers
  admin::Results<NodeId, admin::NodeReport> reports;                // likewise
};

inline std::string address_of(const admin::Node& node) {
  return io::address_text({node.host, static_cast<std::uint16_t>(node.port)});
}

// The broker is Highwater's, and lets the caller describe the cluster.
inline bool reports_faults(const admin::Result<Directories>& directories) {
  return directories && !directories->empty() && directories->front().fault != api::DirectoryFault::unknown;
}

// The caller may not ask, or the cluster lacks the request.
inline bool is_denied(const admin::Error& error) {
  return error.is_unsupported() || error.is(api::ErrorCode::cluster_authorization_failed);
}

inline bool tolerates_failure(std::size_t voters) { return voters >= 3; }

// Our own clock may differ.
inline std::int64_t leader_time_of(const admin::QuorumDescription& quorum) {
  std::int64_t time = 0;
  for (const auto& voter : quorum.voters) time = std::max(time, voter.last_caught_up_timestamp);
  return time;
}

// A Highwater broker does not count its reserve as usable.
inline bool is_full(const admin::DescribedDirectory& directory) {
  return (directory.total_bytes > 0 && directory.usable_bytes == 0) || directory.fault == api::DirectoryFault::full;
}

inline std::optional<std::int64_t> used_percent(const admin::DescribedDirectory& directory) {
  if (directory.total_bytes <= 0 || directory.usable_bytes < 0 || directory.usable_bytes > directory.total_bytes)
    return std::nullopt;
  return static_cast<std::int64_t>(100 * static_cast<double>(directory.total_bytes - directory.usable_bytes) /
                                   static_cast<double>(directory.total_bytes));
}

inline bool is_almost_full(const admin::DescribedDirectory& directory) {
  return used_percent(directory) >= 90 || is_full(directory);
}

inline bool is_unwritable(const admin::DescribedDirectory& directory) {
  return is_full(directory) || directory.fault == api::DirectoryFault::stalled;
}

}  // namespace highwater::client::health
