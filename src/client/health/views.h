// Compares what several servers say about their cluster. That tells a broker that is cut off, is misaddressed or shares
// its id from one that is down, and one cluster from several. Pure. Internal to client/health.
#pragma once

#include "client/health/health.h"

namespace highwater::client::health {

// Another node has answered at the advertised address of this broker.
bool is_misdirected(const Observation& seen, NodeId broker);
// Whether a suspicion depends on what is still true a moment later; see Observation::second_look.
bool needs_second_look(const Observation& seen);

// The broker runs, and this listener is evidently meant for clients elsewhere, who may have no problem.
bool serves_elsewhere(const Observation& seen, NodeId broker);
// Reports a broker that runs, but is cut off or is not at its advertised address. Returns whether it is one.
bool check_reach(const Observation& seen, NodeId broker, Health& health);
// Replaces the causes that take such a broker for down or silent.
void correct_causes(const Observation& seen, Health& health);

// Reports a running voter whose broker id another node has registered. Returns whether it is one.
bool check_kept_out(const Observation& seen, const admin::QuorumReplica& voter, Health& health);
void check_shared_broker_ids(const Observation& seen, Health& health);

void check_split(const Observation& seen, Health& health);
void check_listed_controllers(const admin::NodeReport& node, Health& health);

// Empty if it is unknown.
std::string release_of(const Observation& seen, NodeId broker);

}  // namespace highwater::client::health
