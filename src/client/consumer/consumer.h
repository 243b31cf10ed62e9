// A consumer of assigned partitions: fetch sessions (KIP-227), long polls, offsets reset by ListOffsets, every batch
// checked against its CRC, replicas nearby (KIP-392). Gives whole batches on, as they came. On one reactor; the cluster
// must outlive it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/cluster/cluster.h"
#include "client/consumer/list_offsets.h"
#include "foundation/base/slice.h"
#include "protocol/messages/fwd.h"

namespace highwater::client {

struct ConsumerOptions {
  std::int32_t wait_ms_max = 500;
  std::int32_t min_bytes = 1;
  std::int32_t max_bytes = 50 << 20;
  std::int32_t partition_bytes_max = 1 << 20;
  Isolation isolation = Isolation::read_uncommitted;
  enum class Reset : std::uint8_t { earliest, latest, none } reset = Reset::earliest;
  Duration backoff = Duration::from_ms(100);
  std::string rack;                // where this client is: brokers may name a replica in the same rack
  bool names_leader_epoch = true;  // clients before Kafka 2.1 do not, and are never told that they ask an old leader
};

// A transaction that was aborted: its records between here and its marker do not count.
struct AbortedTransaction {
  ProducerId producer = no_producer_id;
  Offset first_offset = no_offset;
};

// Whole batches of one partition in offset order, CRCs checked; the first may begin before the position asked for.
// client/consumer/fetched_records.h gives what an application wants to see of them.
struct FetchedBatches {
  std::string topic;
  std::int32_t partition = 0;
  Offset position = 0;  // that was asked for
  Offset high_watermark = no_offset;
  Offset log_start = no_offset;
  Slice frame;
  std::vector<ByteView> batches;            // parts of the frame
  std::vector<AbortedTransaction> aborted;  // by offset; only told to who reads committed records
};

struct PollResult {
  std::vector<FetchedBatches> fetched;
  // What the poll met on its way; positions are kept or reset and the next poll goes on.
  struct Trouble {
    std::string topic;
    std::int32_t partition = 0;
    enum class Kind : std::uint8_t { link, code, corrupt, reset } kind = Kind::code;
    api::ErrorCode code = api::ErrorCode::none;
    link::LinkError link = link::LinkError::disconnected;
  };
  std::vector<Trouble> troubles;
};

class Consumer {
 public:
  Consumer(Cluster& cluster, ConsumerOptions options);
  Consumer(const Consumer&) = delete;
  Consumer& operator=(const Consumer&) = delete;

  // Reads from `position` on; no_offset asks for the reset position first. Of a partition that is assigned already, it
  // is a seek: nothing that was fetched before comes any more. Nothing is paused afterwards.
  void assign(std::string topic, std::int32_t partition, Offset position);
  void unassign(const std::string& topic, std::int32_t partition);
  Offset position(const std::string& topic, std::int32_t partition) const;
  // A paused partition keeps its position and is not fetched.
  void pause(const std::string& topic, std::int32_t partition);
  void resume(const std::string& topic, std::int32_t partition);

  // One fetch from each broker that has assigned partitions; waits up to wait_ms_max for bytes, or backs off in
  // trouble.
  io::Task<PollResult> poll();
  // The same without waiting for all: whatever has arrived first. Brokers that have nothing hold nobody up.
  io::Task<PollResult> poll_any();
  // The offset for a timestamp, or for latest_timestamp / earliest_timestamp.
  io::Task<ClientResult<Offset>> offset_for(std::string topic, std::int32_t partition, std::int64_t timestamp);

 private:
  using Key = std::pair<std::string, std::int32_t>;
  struct Assigned {
    Offset position = no_offset;
    Offset asked_position = no_offset;  // of `asked_of`: its session knows it
    NodeId asked_of = no_node;
    bool paused = false;
    NodeId replica = no_node;  // that the leader sent us to
    Instant replica_until;
  };
  struct Session {
    std::int32_t id = 0;
    std::int32_t epoch = 0;
    std::map<Key, Uuid> members;
    std::shared_ptr<link::Channel> channel;  // a session is only used where it began
  };

  // Resets positions, finds leaders, and has one fetch under way to each broker that has something for us.
  io::Task<void> begin_fetches();
  io::Task<void> pause_a_moment();
  // After trouble the broker is left alone for a moment.
  io::Task<void> fetch_from(NodeId node);
  io::Task<void> exchange(NodeId node);
  io::Task<void> reset_positions();
  io::Task<void> find_leaders();
  // The broker that the partition is read from; no_node while there is none, or nothing is to be read.
  NodeId source_of(const Key& key, const Assigned& assigned) const;
  void fill_request(messages::FetchRequest& request, NodeId node, Session& session);
  using PartitionData = messages::fetch_response_parts::PartitionData;
  void take_response(const messages::FetchResponse& response, const Session& session);
  void take_partition(const Key& key, const PartitionData& data);
  FetchedBatches take_batches(const Key& key, const PartitionData& data);
  void trouble(const Key& key, api::ErrorCode code);
  void trouble(const Key& key, link::LinkError error);
  void meet(PollResult::Trouble trouble);
  void forget_arrived(const Key& key);

  Cluster* cluster_;
  ConsumerOptions options_;
  std::map<Key, Assigned> assigned_;
  std::map<NodeId, Session> sessions_;
  PollResult arrived_;
  std::uint64_t troubles_met_ = 0;
  std::set<NodeId> asked_;          // their answers are under way
  io::Promise<io::Done> answered_;  // of poll()
  Slice frame_;                     // of the answer that is being taken apart
  NodeId answering_ = no_node;      // whose answer it is
  bool metadata_wanted_ = false;
  Instant next_question_;  // about leaders and offsets
  io::TaskGroup fetches_;  // last: its frames use all of the above
};

}  // namespace highwater::client
