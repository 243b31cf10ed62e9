// Admin calls about the groups of Kafka Streams applications (KIP-1071). groups.h lists and deletes them, and their
// offsets are those of offsets.h.
#pragma once

#include "client/admin/groups.h"

namespace highwater::client::admin {

struct Subtopology {
  std::string id;
  std::vector<std::string> sources;
  std::vector<std::string> repartition_sources;
  std::vector<std::string> repartition_sinks;
  std::vector<std::string> changelogs;
};

using StreamsTasks = std::map<std::string, std::vector<std::int32_t>>;  // partitions by subtopology

struct StreamsAssignment {
  StreamsTasks active;
  StreamsTasks standby;
  StreamsTasks warmup;
};

struct StreamsMemberDescription {
  std::string id;
  std::int32_t epoch = 0;
  std::string client_id;
  std::string host;
  std::string process_id;
  bool is_classic = false;
  StreamsAssignment assignment;
  StreamsAssignment target;
  std::optional<std::string> instance_id;
  std::map<std::string, std::string> tags;
};

struct StreamsGroupDescription {
  std::string state;
  std::int32_t epoch = 0;
  std::int32_t target_epoch = 0;
  std::int32_t topology_epoch = 0;
  NodeId coordinator = no_node;
  std::vector<Subtopology> subtopologies;
  std::vector<StreamsMemberDescription> members;  // sorted by id
  std::string assignor;                           // empty before Kafka 4.4

  // The partitions of source and repartition topics that these tasks read.
  Partitions input_partitions(const StreamsTasks& tasks) const;
};

// A group that is unknown or of another type fails with GROUP_ID_NOT_FOUND.
io::Task<Result<StreamsGroupDescription>> describe_streams_group(Client client, const std::string& group);

// The processors of a topology, as an application has sent them to the broker's plugin (KIP-1331).
struct TopologyDescription {
  // The numbers of both enumerations are those on the wire.
  enum class Status : std::int8_t { not_requested = 0, not_stored = 1, error = 2, available = 3 };
  struct Node {
    enum class Kind : std::int8_t { source = 1, processor = 2, sink = 3 };
    Kind kind = Kind::source;
    std::string name;
    std::set<std::string> source_topics;
    std::optional<std::string> sink_topic;
    std::set<std::string> stores;
    std::set<std::string> successors;
  };
  struct Part {
    std::string id;
    std::vector<Node> nodes;
  };

  Status status = Status::not_requested;
  std::vector<Part> subtopologies;
  std::vector<std::vector<Node>> global_stores;  // the source and the processor of each
};

// Needs Kafka 4.4.
io::Task<Result<TopologyDescription>> describe_streams_topology(Client client, const std::string& group);

// For an application that uses a classic group: removes members without waiting for their sessions to end.
io::Task<Status> remove_members(Client client, const std::string& group, const std::vector<MemberDescription>& members);

}  // namespace highwater::client::admin
