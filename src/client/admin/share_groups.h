// Admin calls about share groups (KIP-932). groups.h lists and deletes them.
#pragma once

#include <set>

#include "client/admin/client.h"

namespace highwater::client::admin {

struct ShareMemberDescription {
  std::string id;
  std::int32_t epoch = 0;
  std::string client_id;
  std::string host;
  Partitions assignment;
};

struct ShareGroupDescription {
  std::string state;
  std::string assignor;
  std::int32_t epoch = 0;
  std::int32_t target_epoch = 0;
  NodeId coordinator = no_node;
  std::vector<ShareMemberDescription> members;  // sorted by id
};

// A group that is unknown or of another type fails with GROUP_ID_NOT_FOUND.
io::Task<Result<ShareGroupDescription>> describe_share_group(Client client, const std::string& group);

// All empty until the group has fetched from the partition.
struct SharePartitionOffset {
  std::optional<Offset> start;
  std::optional<Epoch> leader_epoch;
  std::optional<std::int64_t> lag;
};

// Omits partitions that have an error, as Java does.
using ShareGroupOffsets = std::map<Partition, SharePartitionOffset>;
io::Task<Result<ShareGroupOffsets>> list_share_group_offsets(Client client, const std::string& group);

// Both fail while the group has members. The outer error is about the group.
io::Task<Result<Results<Partition>>> alter_share_group_offsets(Client client, const std::string& group,
                                                               const std::map<Partition, Offset>& starts);
io::Task<Result<Results<std::string>>> delete_share_group_offsets(Client client, const std::string& group,
                                                                  const std::set<std::string>& topics);

}  // namespace highwater::client::admin
