// Collects the evidence for a plan from the two clusters. It changes nothing.
#pragma once

#include <string>
#include <vector>

#include "connect/migration/plan/plan.h"
#include "toolkit/service_client/endpoint.h"

namespace highwater::connect::migration {

struct Workers {
  const services::Endpoint& old_worker;
  const services::Endpoint& new_worker;
};

struct Survey {
  Cluster old_cluster, new_cluster;
  std::vector<Evidence> connectors;  // by name
};

// Without `names`, of all connectors.
Result<Survey> survey_clusters(const Workers& workers, std::optional<Properties> old_settings,
                               const std::vector<std::string>& names, Direction direction);

// As Endpoint::call(), but waits for the end of a rebalance.
Result<Json> call_worker(const services::Endpoint& worker, std::string_view method, const std::string& path,
                         const Json& body = {});
// Of a request for a step of the new worker.
Json step_body(const Translation& translation, const Cluster& old_cluster);
// As an array.
Result<Json> fetch_offsets(const services::Endpoint& worker, const std::string& name);

}  // namespace highwater::connect::migration
