// What one connection has done under one client id since the last flush. A request only adds to these numbers; names
// and shared tables are touched every few seconds. Owned by the connection.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/protocol/activity/report.h"
#include "common/protocol/api/error_code.h"

namespace highwater::server {

class CoreActivity;
struct Peer;

class ClientUsage {
 public:
  // Longer client ids, users and groups are cut.
  static constexpr std::size_t name_bytes_max = 256;

  // The core and the peer must outlive it. What has not been flushed is lost with it.
  ClientUsage(CoreActivity& core, const Peer& peer, std::string_view client_id);
  ~ClientUsage();
  ClientUsage(const ClientUsage&) = delete;
  ClientUsage& operator=(const ClientUsage&) = delete;

  bool is_for(std::string_view client_id) const { return client_id.substr(0, name_bytes_max) == client_id_; }
  const std::string& client_id() const { return client_id_; }
  const Peer& peer() const { return peer_; }
  activity::ClientKey key() const;
  bool is_node() const;

  void add_request(std::int16_t api_key, std::size_t request_bytes, std::size_t response_bytes) {
    if (api_key != last_api_) switch_api(api_key);
    ++last_api_requests_;
    counters.bytes_in += request_bytes;
    counters.bytes_out += response_bytes;
  }
  // To be added to at once. The partition must exist.
  activity::Traffic& traffic(const TopicPartition& partition) {
    if (partition != last_partition_) switch_partition(partition);
    return last_traffic_;
  }
  void add_error(api::ErrorCode error);
  void add_membership(std::string_view group, activity::Membership change);
  void add_rebalance(std::string_view group, activity::Rebalances outcome);

  // Moves the counts to the core.
  void flush();

  activity::Counters counters;  // flush() adds the requests, records and rejected writes
  bool awaits_login = false;    // its user is not known yet, so the core does not flush it
  // Maintained by RequestLog.
  std::uint64_t filter_generation = 0;
  bool is_logged = false;
  std::size_t index = 0;  // in the core's list

 private:
  void switch_api(std::int16_t api_key);
  void switch_partition(const TopicPartition& partition);

  std::string client_id_;
  // Successive requests mostly have the same API and partition. These counts are not in the containers yet.
  std::int16_t last_api_ = -1;
  std::uint64_t last_api_requests_ = 0;
  TopicPartition last_partition_;
  activity::Traffic last_traffic_;
  CoreActivity& core_;
  const Peer& peer_;
  std::map<std::int16_t, std::uint64_t> requests_;
  std::map<api::ErrorCode, std::uint64_t> errors_;
  std::vector<std::pair<Uuid, activity::Traffic>> topics_;
  std::vector<std::pair<TopicPartition, activity::Traffic>> partitions_;
  std::map<std::string, activity::Membership> groups_;
  std::map<std::string, activity::Rebalances> rebalances_;
};

}  // namespace highwater::server
