#include "toolkit/service_client/connect_endpoints.h"

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "toolkit/service_client/served_cluster.h"

namespace highwater::services {

Result<ConnectEndpoints> ConnectEndpoints::open(const tools::Arguments& arguments, std::string_view option) {
  if (arguments.text(connect_cluster_rule.name) == "") return failure("--cluster is empty.");
  HW_ASSIGN(const std::vector<std::string> urls, named_urls(arguments, tools::connect_service, option));
  ConnectEndpoints all(arguments);
  for (std::size_t index = 0; index == 0 || index < urls.size(); ++index) {
    HW_ASSIGN(Endpoint endpoint, index == 0 ? Endpoint::open(arguments, tools::connect_service, option)
                                            : Endpoint::open_at(arguments, urls[index], option));
    all.add(std::move(endpoint));
  }
  return all;
}

void ConnectEndpoints::add(Endpoint opened) {
  const auto endpoint = endpoints_.emplace_back(std::make_shared<const Endpoint>(std::move(opened)));
  const auto send = [endpoint](http::ClientRequest request) {
    request.url.insert(0, endpoint->url);
    return endpoint->client.send(request);
  };
  workers_.push_back({endpoint->url, send});
}

void ConnectEndpoints::narrow_to(std::string_view cluster) {
  for (std::size_t index = 0; index < workers_.size(); ++index) {
    if (worker_address(workers_[index].url) != worker_address(cluster)) continue;
    workers_ = {workers_[index]};
    endpoints_ = {endpoints_[index]};
    return;
  }
}

Result<ConnectClusters> ConnectEndpoints::discover_if_several() const {
  if (workers_.size() > 1) return discover();
  return ConnectClusters{.all = {ConnectCluster{.workers = workers_}}};
}

Result<ConnectClusters> ConnectEndpoints::discover() const {
  ConnectClusters found = ConnectClusters::discover(workers_);
  const auto first = found.unanswered.find(workers_.front().url);
  if (first == found.unanswered.end()) return found;
  // A later URL may be that of a mirror's worker on another Kafka cluster. Now only the brokers can tell.
  HW_ASSIGN(const tools::ClusterChoice choice, chosen_cluster(*arguments_));
  if (!found.all.empty() && !choice.servers.empty() && chosen_cluster_id(choice) == found.all.front().kafka_cluster_id)
    return found;
  return std::unexpected(first->second);
}

const Endpoint& ConnectEndpoints::of(const ConnectCluster& cluster) const {
  return **std::ranges::find(endpoints_, cluster.worker().url, &Endpoint::url);
}

Result<const Endpoint*> ConnectEndpoints::choose_highwater_worker() {
  const std::string cluster = arguments_->text(connect_cluster_rule.name).value_or("");
  narrow_to(cluster);
  if (cluster.empty()) {
    if (workers_.size() == 1) return endpoints_.front().get();
    // A failover must not wait for the workers of the site that has failed.
    const ConnectClusters first = ConnectClusters::discover(std::span(workers_).first(1));
    if (first.all.empty() || !first.all.front().is_apache) return endpoints_.front().get();
  }
  HW_ASSIGN(const ConnectClusters found, discover());
  HW_ASSIGN(const auto chosen, found.named(cluster));
  const auto ours = std::ranges::find(chosen, false, &ConnectCluster::is_apache);
  if (ours != chosen.end()) return &of(**ours);
  if (!found.unanswered.empty()) return std::unexpected(found.unanswered.begin()->second);
  return &of(*chosen.front());
}

}  // namespace highwater::services
