#include "broker/server/network/client_usage.h"

#include <algorithm>

#include "broker/machines/liveness/report.h"
#include "broker/server/network/core_activity.h"
#include "broker/server/network/limits.h"
#include "broker/server/network/request_context.h"
#include "common/foundation/base/whole_number.h"
#include "common/protocol/activity/trim.h"

namespace highwater::server {
namespace {

// In a full list, a new entry replaces the smallest one if it is larger.
template <class Key>
void add_bounded(std::vector<std::pair<Key, activity::Traffic>>& list, std::size_t size_max, const Key& key,
                 const activity::Traffic& traffic) {
  for (auto& [known, sum] : list) {
    if (known != key) continue;
    sum += traffic;
    return;
  }
  if (list.size() < size_max) return list.push_back({key, traffic});
  const auto smallest = std::ranges::min_element(list, {}, [](const auto& each) { return weight_of(each.second); });
  if (weight_of(smallest->second) < weight_of(traffic)) *smallest = {key, traffic};
}

}  // namespace

ClientUsage::ClientUsage(CoreActivity& core, const Peer& peer, std::string_view client_id)
    : client_id_(client_id.substr(0, name_bytes_max)), core_(core), peer_(peer) {
  core_.attach(*this);
}

ClientUsage::~ClientUsage() { core_.detach(*this); }

activity::ClientKey ClientUsage::key() const {
  return {peer_.principal.text().substr(0, name_bytes_max), peer_.address, client_id_};
}

// Nodes may share their listener and user with applications, so most of their connections differ only in the client id.
bool ClientUsage::is_node() const {
  if (peer_.is_follower || client_id_ == liveness::probe_client_id) return true;
  if (peer_.listener->kind == ListenerKind::controller && whole_number<NodeId>(client_id_)) return true;
  constexpr std::string_view prefix = "broker-";
  if (!client_id_.starts_with(prefix)) return false;
  const std::string_view rest = std::string_view(client_id_).substr(prefix.size());
  const auto broker = whole_number<NodeId>(rest.substr(0, rest.find('-')));
  return broker && core_.image().find_broker(*broker) != nullptr;
}

void ClientUsage::switch_api(std::int16_t api_key) {
  counters.requests += last_api_requests_;
  if (last_api_requests_ > 0) requests_[last_api_] += std::exchange(last_api_requests_, 0);
  last_api_ = api_key;
}

void ClientUsage::switch_partition(const TopicPartition& partition) {
  if (weight_of(last_traffic_) > 0) {
    counters.records_in += last_traffic_.records_in;
    counters.rejected_writes += last_traffic_.rejected_writes;
    add_bounded(topics_, activity::topics_max, last_partition_.topic_id, last_traffic_);
    add_bounded(partitions_, activity::partitions_max, last_partition_, last_traffic_);
    core_.add(last_partition_, std::exchange(last_traffic_, {}));
  }
  last_partition_ = partition;
}

void ClientUsage::add_error(api::ErrorCode error) { ++errors_[error]; }

void ClientUsage::add_membership(std::string_view group, activity::Membership change) {
  if (groups_.size() >= activity::groups_max) flush();
  groups_[std::string(group.substr(0, name_bytes_max))] += change;
}

void ClientUsage::add_rebalance(std::string_view group, activity::Rebalances outcome) {
  if (rebalances_.size() >= activity::groups_max) flush();
  rebalances_[std::string(group.substr(0, name_bytes_max))] += outcome;
}

void ClientUsage::flush() {
  switch_api(last_api_);
  switch_partition(last_partition_);
  if (counters == activity::Counters{} && groups_.empty() && rebalances_.empty()) return;
  activity::Client client{.is_node = is_node(), .counters = std::exchange(counters, {})};
  if (!peer_.software_name.empty())
    client.software =
        peer_.software_name.substr(0, shown_text_max) + ' ' + peer_.software_version.substr(0, shown_text_max);
  for (const auto& [api_key, count] : std::exchange(requests_, {}))
    if (const api::Api* known = api::find_api(api_key)) client.requests.emplace(known->name, count);
  for (const auto& [error, count] : std::exchange(errors_, {})) client.errors.emplace(api::error_name(error), count);
  for (const auto& [id, sum] : std::exchange(topics_, {}))
    if (const auto* topic = core_.image().find_topic(id)) client.topics[topic->name] = sum;
  for (const auto& [id, sum] : std::exchange(partitions_, {}))
    if (const auto* topic = core_.image().find_topic(id.topic_id)) client.partitions[{topic->name, id.index}] = sum;
  client.groups = std::exchange(groups_, {});
  client.rebalances = std::exchange(rebalances_, {});
  core_.add(key(), std::move(client));
}

}  // namespace highwater::server
