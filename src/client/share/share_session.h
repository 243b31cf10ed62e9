// One share session with one broker, on a connection of its own: the broker releases the session's records when that
// connection ends. One request at a time. After any error of a whole request the session is lost for good.
// Kafka: ShareSessionHandler.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/cluster/cluster.h"
#include "client/share/acknowledgements.h"
#include "client/share/acquired_records.h"
#include "client/share/share_options.h"
#include "common/link/call.h"

namespace highwater::client {

struct SharePartition {
  Uuid topic_id;
  std::int32_t index = 0;

  auto operator<=>(const SharePartition&) const = default;
};

using SharePartitions = std::map<SharePartition, std::string>;  // with the names of their topics
using SessionAcknowledgements = std::map<SharePartition, Acknowledgements>;

// One partition's part of one fetch.
struct SharedFetch {
  SharePartition partition;
  std::shared_ptr<const FetchedBatches> source;
  Instant requested;       // no lock began earlier
  PartitionLeader leader;  // as it was known then
};

struct Acquisition {
  SharedFetch fetch;
  std::deque<AcquiredRange> ranges;
  AcquiredRecords::Tail tail = AcquiredRecords::Tail::clean;
};

struct SessionResponse {
  std::map<SharePartition, api::ErrorCode> acknowledged;
  std::map<SharePartition, api::ErrorCode> fetch_errors;
  std::vector<Acquisition> acquisitions;
  std::int32_t lock_timeout_ms = 0;  // 0: not told
};

class ShareSession {
 public:
  // The cluster and the options must outlive it.
  ShareSession(Cluster& cluster, const ShareOptions& options, std::string member, NodeId node)
      : cluster_(&cluster), options_(&options), member_(std::move(member)), node_(node) {}

  bool is_open() const { return epoch_ > 0 && !is_lost(); }
  bool is_lost() const { return is_lost_ || (channel_ != nullptr && !channel_->usable()); }

  // The first fetch opens the session and takes no acknowledgements. Later ones take those of `wanted` partitions,
  // except renewals.
  io::Task<ClientResult<SessionResponse>> fetch(SharePartitions wanted, SessionAcknowledgements acknowledgements);
  io::Task<ClientResult<SessionResponse>> acknowledge(SessionAcknowledgements acknowledgements);
  // The broker releases the records that are not acknowledged.
  io::Task<void> close();
  // The same without a request.
  void abandon();

 private:
  template <class Response, class Request>
  io::Task<ClientResult<link::Answered<Response>>> exchange(Request request, Duration wait);
  std::unexpected<ClientError> lose(ClientError error);

  Cluster* cluster_;
  const ShareOptions* options_;
  std::string member_;
  NodeId node_;
  std::shared_ptr<link::Channel> channel_;
  std::int32_t epoch_ = 0;
  bool is_lost_ = false;
  SharePartitions partitions_;  // as the broker knows them
};

}  // namespace highwater::client
