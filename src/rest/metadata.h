// Reads the cluster's metadata for the routes of both API versions, as the calling user. Calls block.
#pragma once

#include <optional>
#include <string>

#include "common/foundation/base/ids.h"
#include "rest/routes.h"

namespace highwater::rest {

// One request to a route that describes or changes the cluster.
struct AdminRequest {
  const http::Request& http;
  UserClient& client;
  std::string cluster_id;   // only in API v3
  std::string cluster_url;  // BASE/v3/clusters/ID

  // `label` starts the texts of its errors.
  kafka::Admin admin(std::optional<std::string> label = {}) const {
    return client.admin().with({.label = std::move(label)});
  }
};
using AdminHandler = Outcome<Json> (*)(const AdminRequest& request);

// Of the path's {topic} and {partition}.
Outcome<kafka::TopicFacts> find_topic(const AdminRequest& request);
Outcome<kafka::PartitionFacts> find_partition(const AdminRequest& request);
Outcome<kafka::Metadata> find_all_topics(const AdminRequest& request);
// `timestamp` may be kafka::earliest or kafka::latest.
Outcome<kafka::Offsets> find_offsets(const AdminRequest& request, const kafka::Partitions& partitions,
                                     std::int64_t timestamp);

}  // namespace highwater::rest
