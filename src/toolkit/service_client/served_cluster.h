// Which Kafka cluster a service belongs to. Calls block.
#pragma once

#include <string>

#include "toolkit/framework/cluster_choice.h"
#include "toolkit/service_client/endpoint.h"

namespace highwater::services {

// Empty if the service has no route for it, as some other vendors' do not. The code of a failure is its HTTP status.
Result<std::string> served_cluster_id(const Endpoint& endpoint, const tools::ServiceKind& service);
// As the brokers state it.
Result<std::string> chosen_cluster_id(const tools::ClusterChoice& choice);

// At its default port on this machine, over plain HTTP and without a login.
Endpoint anonymous_local_endpoint(const tools::ServiceKind& service);

}  // namespace highwater::services
