// Admin calls that elect leaders (KIP-460) and reassign replicas (KIP-455).
#pragma once

#include "client/admin/client.h"

namespace highwater::client::admin {

enum class ElectionType : std::int8_t { preferred = 0, unclean = 1 };  // as on the wire

// Without `partitions`: all that need an election. A named one that needs none fails with ELECTION_NOT_NEEDED.
io::Task<Result<Results<Partition>>> elect_leaders(Client client, ElectionType type,
                                                   const std::optional<Partitions>& partitions);

// An entry without replicas cancels the partition's reassignment.
using ReplicaTargets = std::map<Partition, std::optional<Replicas>>;
enum class ReplicaCount : std::uint8_t { must_stay, may_change };

io::Task<Results<Partition>> alter_reassignments(Client client, const ReplicaTargets& targets,
                                                 ReplicaCount count = ReplicaCount::may_change);

struct Reassignment {
  Replicas replicas;  // including those being added
  Replicas adding;
  Replicas removing;
};
using Reassignments = std::map<Partition, Reassignment>;

// Empty `partitions`: all reassignments in progress.
io::Task<Result<Reassignments>> list_reassignments(Client client, const Partitions& partitions = {});

}  // namespace highwater::client::admin
