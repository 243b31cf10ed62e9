// Asks the brokers what they know about the use of topics.
#pragma once

#include <string>

#include "client/admin/client.h"
#include "toolkit/usage/map/evidence.h"

namespace highwater::usage {

// Fails only if the cluster does not list its topics. With a topic, settings and ACLs are read only for that one.
// The groups get 10 seconds.
io::Task<client::admin::Result<ClusterEvidence>> ask_cluster(client::admin::Client client, std::string only_topic);
// Only the part that tells which services have work on the cluster.
io::Task<client::admin::Result<ClusterEvidence>> ask_for_services(client::admin::Client client);

}  // namespace highwater::usage
