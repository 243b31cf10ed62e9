// kafka-streams-groups --describe --topology, in the layout of Kafka Streams' Topology.describe().
#pragma once

#include <string>

#include "client/admin/streams_groups.h"
#include "toolkit/framework/session.h"

namespace highwater::tools {

std::string topology_text(const admin::TopologyDescription& topology);
// Returns false if the brokers have no description, after printing why.
Outcome<bool> print_topology(Session& session, const std::string& group);

}  // namespace highwater::tools
