// Notices that a stop waits only for clusters that are gone. A cluster is gone if no broker has responded for three
// seconds, neither on a new connection nor on an idle one of the runtime's clients. The brokers are the bootstrap
// servers and those that these clients know. It does not log in, so it does not depend on an identity provider.
#pragma once

#include <highwater/client.h>
#include <highwater/runtime.h>

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace highwater::services {

struct NeededCluster {
  kafka::Config config;
  // If set, it becomes true when the part of the service that needs this cluster has stopped.
  std::shared_ptr<const std::atomic<bool>> is_released = nullptr;
};

// For a Service whose state is in other clusters than that of Context::client_config().
class SeveralClusters {
 public:
  virtual std::vector<NeededCluster> needed_clusters() const = 0;

 protected:
  ~SeveralClusters() = default;
};

class ClusterWatch {
 public:
  // Gets the bootstrap.servers of a cluster that is gone, once all others are gone or released too. It is called at
  // most once, on the watch's own thread, and never after its destruction.
  using OnGone = std::function<void(const std::string& servers)>;

  static kafka::Result<std::unique_ptr<ClusterWatch>> start(const std::vector<NeededCluster>& clusters,
                                                            const kafka::Runtime& runtime, OnGone on_gone);
  virtual ~ClusterWatch() = default;
};

}  // namespace highwater::services
