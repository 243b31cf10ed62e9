// The Connect workers that a command line names, each with its login.
#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "toolkit/service_client/connect_clusters.h"
#include "toolkit/service_client/endpoint.h"

namespace highwater::services {

inline constexpr tools::ArgumentRule connect_cluster_rule{
    "--cluster", "", tools::Takes::text, tools::Need::none,
    "The Connect cluster to use, if there are several: highwater, apache, the group.id of a Highwater cluster, or a "
    "worker's HOST:PORT."};

class ConnectEndpoints {
 public:
  // `arguments` outlives the object.
  static Result<ConnectEndpoints> open(const tools::Arguments& arguments, std::string_view option = "--url");

  // If `cluster` is the address of one worker, leaves out the others. That worker may serve another Kafka cluster.
  void narrow_to(std::string_view cluster);
  // At least one.
  Result<ConnectClusters> discover() const;
  // The same, but a single URL is taken for a cluster without a name, and gets no request.
  Result<ConnectClusters> discover_if_several() const;
  const Endpoint& of(const ConnectCluster& cluster) const;
  const Endpoint& first() const { return *endpoints_.front(); }
  // For what Apache's workers cannot do: that of --cluster, or else the first of Highwater's, or else the first.
  Result<const Endpoint*> choose_highwater_worker();

 private:
  explicit ConnectEndpoints(const tools::Arguments& arguments) : arguments_(&arguments) {}
  void add(Endpoint opened);

  const tools::Arguments* arguments_;
  std::vector<std::shared_ptr<const Endpoint>> endpoints_;
  std::vector<ConnectWorker> workers_;  // one for each endpoint
};

}  // namespace highwater::services
