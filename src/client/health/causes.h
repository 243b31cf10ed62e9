// Why a replica cannot lead, be written or be read, and what the operator can do about it.
#pragma once

#include <optional>
#include <string_view>

#include "client/health/observation.h"

namespace highwater::client::health {

// Of several causes the first is reported: starting a broker comes before accepting a loss.
enum class Cause : std::uint8_t {
  broker_awaited,
  broker_down,
  broker_cut_off,
  broker_unreachable,
  advertised_address,
  log_dir_offline,
  suspect_log,
  disk_stalled,
  disk_full,
  log_offline,
  no_good_copy,
  under_repair,
  leader_not_ready,
  replica_behind,
  no_eligible_replica,
  remote_records_missing,
  remote_read_fails,
  other_store,
  objects_missing,
  objects_inaccessible,
  second_writer,
  store_failing,
};

struct CauseText {
  std::string_view code;  // stable, for scripts
  std::string_view summary;
  std::string_view remedy;
};
CauseText text_of(Cause cause);

// Looks up the state of a replica in logarithmic time. The observation must outlive it.
class ReplicaStates {
 public:
  explicit ReplicaStates(const Observation& seen);

  struct Replica {
    const admin::Partition& partition;
    NodeId broker;
  };
  // Why it is neither readable nor writable, if its broker is known to be down or reports such a fault.
  std::optional<Cause> why_offline(const Replica& replica) const;
  // The same for a replica that the metadata or a response has shown to be offline.
  Cause why_failed(const Replica& replica) const;
  std::optional<Cause> why_unwritable(const Replica& replica) const;
  std::optional<Cause> why_unreadable(const Replica& replica) const;
  std::optional<Cause> tiering_fault(const Replica& replica) const;

 private:
  struct Log {
    const admin::DescribedDirectory* directory = nullptr;
    api::ReplicaFault fault = api::ReplicaFault::none;
  };
  struct Broker {
    bool is_reachable = true;
    bool has_offline_directory = false;
    const admin::DescribedDirectory* only_directory = nullptr;
    std::map<admin::Partition, Log> logs;
  };
  Log find(const Replica& replica) const;

  std::map<NodeId, Broker> brokers_;  // the live ones
};

// The broker did not respond, as opposed to refusing the request or lacking it.
bool is_unreachable(const admin::Result<Directories>& directories);

}  // namespace highwater::client::health
