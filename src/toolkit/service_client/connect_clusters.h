// The Connect clusters behind a list of URLs, Highwater's and Apache's: which URLs belong together, which cluster has a
// connector, and which gets a new one. docs/connect/connect-clusters.md states the rules. Calls that ask a worker
// block.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/json/json.h"
#include "common/http/client/client.h"

namespace highwater::services {

struct ConnectWorker {
  std::string url;  // without credentials
  // Thread-safe. The request's `url` is only a path and a query.
  std::function<Result<http::Response, http::ClientError>(http::ClientRequest request)> send;

  // The code of a failure is its HTTP status, if it has one.
  Result<Json> get(std::string target) const;
};

// The URL without its scheme, which also names the worker's cluster.
std::string_view worker_address(std::string_view url);

struct ConnectCluster {
  std::vector<ConnectWorker> workers;  // those that have answered; never empty
  std::string name = {};               // its kind if that is unique, or else its group or address
  bool is_apache = false;
  std::string group = {};  // empty if it does not tell
  std::string kafka_cluster_id = {};
  std::map<std::string, Json> statuses = {};  // by connector; null until a new one has a status

  const ConnectWorker& worker() const { return workers.front(); }
  // By its kind ("highwater" or "apache"), its group, or a worker's URL or address.
  bool is_named(std::string_view given) const;
  // Whether it has the connector in another state than STOPPED.
  bool runs(const std::string& connector) const;
};

struct ConnectClusters {
  std::vector<ConnectCluster> all;            // in the order of their first URLs
  std::map<std::string, Failure> unanswered;  // by URL
  std::vector<std::string> foreign_urls;      // of the workers of other Kafka clusters

  // Asks all workers at the same time. Without an id, the Kafka cluster is that of the first one that answers.
  static ConnectClusters discover(std::span<const ConnectWorker> workers,
                                  std::optional<std::string> kafka_cluster_id = {});

  bool are_several() const { return all.size() > 1; }
  // One for each URL that did not answer.
  std::vector<std::string> warnings() const;

  // In the following, `cluster` limits the choice to the clusters of that name, unless it is empty.

  // At least one.
  Result<std::vector<const ConnectCluster*>> named(std::string_view cluster) const;
  // Null if none has it. Fails with the cause invalid_value if the caller has to name the cluster.
  Result<const ConnectCluster*> find(const std::string& connector, std::string_view cluster = {}) const;
  // The one that has the connector, or else the first with its plugins, or else the one that lacks the fewest. Fails if
  // the connector could then run twice.
  Result<const ConnectCluster*> place(const std::string& connector, const Json& config,
                                      std::string_view cluster = {}) const;

  // Before a resume or a pause. Of the two connectors that a migration leaves, only one has valid offsets.
  Result<void> check_may_start(const ConnectCluster& cluster, const std::string& name) const;

  // The responses to GET /connectors with this query, as one. With several clusters, an expanded entry has "cluster",
  // and perhaps "namesakes" with the entries of other clusters.
  Result<Json> list_connectors(std::string_view query, std::string_view cluster = {}) const;
  // The same for GET /connector-plugins, whose entries get "clusters".
  Result<Json> list_plugins(std::string_view query, std::string_view cluster = {}) const;
};

// Empty unless the configuration has Highwater's own keys, and the cluster would ignore them.
std::string ignored_keys_warning(const ConnectCluster& cluster, const Json& config);

// Adds --cluster to the first `highwater connector` or `highwater mirror` command in the text.
std::string with_connect_cluster(std::string text, std::string_view cluster);

}  // namespace highwater::services
