// Admin calls about topics and their metadata.
#pragma once

#include <set>

#include "client/admin/client.h"
#include "client/admin/nodes.h"

namespace highwater::client::admin {

using TopicNames = std::set<std::string>;

struct PartitionDescription {
  std::int32_t index = 0;
  NodeId leader = no_node;
  Epoch leader_epoch = no_epoch;
  Replicas replicas;
  Replicas isr;
  Replicas offline;  // on brokers that are down, or in directories that are offline
  // Only from describe_topics(), and only from brokers with KIP-966.
  std::optional<Replicas> eligible;
  std::optional<Replicas> last_known_eligible;
};

struct TopicDescription {
  std::string name;
  Uuid id;
  bool is_internal = false;
  std::vector<PartitionDescription> partitions;  // sorted by index
};
using TopicDescriptions = Results<std::string, TopicDescription>;

struct Metadata {
  std::vector<Node> brokers;  // the live ones
  TopicDescriptions topics;

  // Fails with the topic's error, UNKNOWN_TOPIC_OR_PARTITION or LEADER_NOT_AVAILABLE.
  Result<NodeId> leader(const Partition& partition) const;
};

// Without `topics`: all topics. Never creates one.
io::Task<Result<Metadata>> fetch_metadata(Client client, std::optional<TopicNames> topics);

// Reads `page_size` partitions per request. Falls back to Metadata on brokers without DescribeTopicPartitions.
io::Task<Result<TopicDescriptions>> describe_topics(Client client, TopicNames names,
                                                    std::optional<std::int32_t> page_size = std::nullopt);

struct NewTopic {
  std::string name;
  std::int32_t partitions = -1;  // -1: the broker's default, or as `assignments` says
  std::int16_t replication_factor = -1;
  std::vector<std::pair<std::string, std::string>> configs;
  std::vector<Replicas> assignments;  // by partition
};

// Returns the topic ids, which are zero from brokers without them.
io::Task<Results<std::string, Uuid>> create_topics(Client client, const std::vector<NewTopic>& topics);

io::Task<Result<Uuid>> create_topic(Client client, const NewTopic& topic);

io::Task<Results<std::string>> delete_topics(Client client, TopicNames names);

io::Task<Status> delete_topic(Client client, const std::string& name);

struct NewPartitions {
  std::int32_t total = 0;
  std::optional<std::vector<Replicas>> assignments;  // of the added partitions
};

io::Task<Results<std::string>> create_partitions(Client client, const std::map<std::string, NewPartitions>& topics);

io::Task<Status> create_partitions(Client client, const std::string& topic, std::int32_t total);

// Deletes the records below each offset and returns the new log start offsets (KIP-107).
io::Task<Results<Partition, Offset>> delete_records(Client client, const std::map<Partition, Offset>& below,
                                                    Leaderless leaderless);

}  // namespace highwater::client::admin
