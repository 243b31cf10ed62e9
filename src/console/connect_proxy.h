// Makes the Connect clusters behind connect.url look like one. A path may begin with /clusters/NAME to choose one, and
// /highwater/clusters lists their names and the URLs that do not count. Thread-safe; calls block.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "common/foundation/base/mutex.h"
#include "toolkit/service_client/connect_clusters.h"

namespace highwater::console {

struct ConnectRoute {
  std::vector<std::string> urls;  // of one cluster, to try in turn; empty if `members` is the whole response
  Json members = {};              // to add to a successful response
  std::vector<services::ConnectWorker> sources = {};  // without `urls`: a worker of each cluster behind the response
};

class ConnectProxy {
 public:
  services::ConnectClusters discover(std::vector<services::ConnectWorker> workers);
  // `request.url` is a path and a query, and loses the cluster's name.
  Result<ConnectRoute, http::Response> route(const std::vector<services::ConnectWorker>& workers,
                                             http::ClientRequest& request);

 private:
  struct Outage {
    Instant retry_at;
    http::ClientError error;
  };
  Result<http::Response, http::ClientError> send_unless_silent(const services::ConnectWorker& worker,
                                                               http::ClientRequest request);

  Mutex mutex_;
  // By URL. A worker that hangs must not delay every request for the other clusters.
  std::map<std::string, Outage> outages_ HW_GUARDED_BY(mutex_);
};

}  // namespace highwater::console
