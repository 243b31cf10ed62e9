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
};

struct StreamsGroupDescription {
  std::string state;
  std::int32_t epoch = 0;
  std::int32_t target_epoch = 0;
  std::int32_t topology_epoch = 0;
  NodeId coordinator = no_node;
  std::vector<Subtopology> subtopologies;
  std::vector<StreamsMemberDescription> members;  // sorted by id

  // The partitions of source and repartition topics that these tasks read.
  Partitions input_partitions(const StreamsTasks& tasks) const;
};

// A group that is unknown or of another type fails with GROUP_ID_NOT_FOUND.
io::Task<Result<StreamsGroupDescription>> describe_streams_group(Client client, const std::string& group);

// For an application that uses a classic group: removes members without waiting for their sessions to end.
io::Task<Status> remove_members(Client client, const std::string& group, const std::vector<MemberDescription>& members);

}  // namespace highwater::client::admin
