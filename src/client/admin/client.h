// The admin client. Its calls are free functions, one header per subject, that take a Client and run on the cluster's
// reactor. A call finds the right node, retries as classify() says, and returns values that own their memory. A call
// about several items returns a result for each and retries only the items that failed. Kafka: KafkaAdminClient.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/cluster/cluster.h"
#include "client/cluster/group_types.h"

namespace highwater::client::admin {

struct Error {
  ClientError cause;
  std::optional<std::string> message;           // from the broker
  NodeId node = no_node;                        // the destination, if it was a particular node
  api::ApiKey request = api::ApiKey::metadata;  // set for errors of the connection
  bool is_final = false;                        // not retried, whatever its classification

  bool is(api::ErrorCode code) const { return cause.is(code); }
  bool from_broker() const { return cause.origin == ClientError::Origin::broker; }
  // The node lacks the API, or a version that can express the request.
  bool is_unsupported() const { return !from_broker() && cause.link == link::LinkError::unsupported; }
};

template <class T>
using Result = std::expected<T, Error>;
using Status = Result<void>;
// Has an entry for every requested key. An error of a whole request appears under each of its keys.
template <class Key, class Value = void>
using Results = std::map<Key, Result<Value>>;

using Partition = GroupPartition;
using Partitions = GroupPartitions;
using Replicas = std::vector<NodeId>;  // the preferred leader first

// What a call does about a partition without a leader. A partition that does not exist always fails at once.
enum class Leaderless : std::uint8_t { fail, wait };

struct Options {
  Duration call_timeout = Duration::from_seconds(60);       // no attempt starts later
  std::optional<Duration> unreachable_timeout;              // a shorter limit for connection failures
  Duration operation_timeout = Duration::from_seconds(30);  // how long a broker may wait for a change to complete
  Duration backoff = Duration::from_ms(100);                // doubles with each retry
  Duration backoff_max = Duration::from_seconds(1);
  std::int32_t retries = INT32_MAX;
};

class RetryListener {
 public:
  // Called before the backoff that follows a failed attempt.
  virtual void on_retry(const Error& error) = 0;

 protected:
  ~RetryListener() = default;
};

// A handle that is passed by value. The cluster and the listener must outlive the calls.
struct Client {
  Cluster* cluster = nullptr;
  Options options;
  RetryListener* listener = nullptr;

  std::int32_t operation_timeout_ms() const { return static_cast<std::int32_t>(options.operation_timeout.ms()); }
  bool talks_to_controllers() const { return cluster->options().nodes == ClusterOptions::Nodes::controllers; }
};

template <class Key, class Value>
Status first_error(const Results<Key, Value>& results) {
  for (const auto& [key, result] : results)
    if (!result) return std::unexpected(result.error());
  return {};
}

// Unwraps the result of a call about exactly one item.
template <class Key, class Value>
io::Task<Result<Value>> single(io::Task<Results<Key, Value>> call) {
  Results<Key, Value> results = co_await std::move(call);
  HW_CHECK(results.size() == 1);
  co_return std::move(results.begin()->second);
}

}  // namespace highwater::client::admin
