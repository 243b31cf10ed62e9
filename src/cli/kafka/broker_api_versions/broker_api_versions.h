// kafka-broker-api-versions: which versions of which requests every broker speaks.
// Kafka: org.apache.kafka.tools.BrokerApiVersionsCommand.
#pragma once

#include <span>
#include <string>

#include "client/admin/nodes.h"
#include "toolkit/framework/session.h"

namespace highwater::tools {

// Also for kafka-cluster api-versions. A node that does not respond gets a line with the error.
void print_api_versions(Session& session, const admin::Node& node);

int run_broker_api_versions(std::span<const std::string> arguments);

}  // namespace highwater::tools
