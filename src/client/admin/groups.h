// Admin calls about groups. For their offsets see offsets.h.
#pragma once

#include <set>

#include "client/admin/client.h"

namespace highwater::client::admin {

struct ListedGroup {
  std::string id;
  std::string type;      // as the broker spells it; empty before Kafka 3.8
  std::string protocol;  // "consumer", "connect"; empty for a group that only stores offsets
  std::string state;
};

struct GroupFilter {
  std::vector<std::string> states;  // empty: all
  std::vector<std::string> types;
};

// The groups of all brokers, sorted by id.
io::Task<Result<std::vector<ListedGroup>>> list_groups(Client client, GroupFilter filter = {});

struct MemberDescription {
  std::string id;
  std::optional<std::string> instance_id;
  std::string client_id;
  std::string host;
  Partitions assignment;
  // Only in groups of type consumer (KIP-848):
  std::optional<std::int32_t> epoch;
  Partitions target;
  std::optional<bool> uses_consumer_protocol;
};

enum class GroupType : std::uint8_t { classic, consumer };

struct GroupDescription {
  GroupType type = GroupType::classic;
  std::string protocol;
  std::string state;
  std::string assignor;
  std::vector<MemberDescription> members;
  NodeId coordinator = no_node;
  std::optional<std::int32_t> epoch;
  std::optional<std::int32_t> target_epoch;
};

// An unknown group fails with GROUP_ID_NOT_FOUND. Brokers before Kafka 4.0 return the state "Dead" instead.
io::Task<Result<GroupDescription>> describe_group(Client client, std::string group);

// The same with requests per coordinator, not per group.
io::Task<Results<std::string, GroupDescription>> describe_groups(Client client, std::set<std::string> groups);

io::Task<Status> delete_group(Client client, const std::string& group);

}  // namespace highwater::client::admin
