// Requests that kafka::Admin lacks, most of them about many topics at once. All calls block.
#pragma once

#include <highwater/admin.h>

#include <map>
#include <optional>
#include <set>
#include <string>

#include "client/internal/admin.h"

namespace highwater::connect::offset_mirror {

// From Metadata, because brokers before Kafka 2.8 lack DescribeCluster. It may be empty.
kafka::Result<std::string> find_cluster_id(kafka::Admin& admin);

// The topics on which the client lacks READ, ALTER or DELETE. They need not exist: brokers check rights first. Each
// sends a request that can change nothing.
kafka::Result<std::set<std::string>> find_unreadable(kafka::Admin& admin, const std::set<std::string>& topics);
kafka::Result<std::set<std::string>> find_unalterable(kafka::Admin& admin, const std::set<std::string>& topics);
kafka::Result<std::set<std::string>> find_undeletable(kafka::Admin& admin, const std::set<std::string>& topics);

// Sets or removes highwater.mirror.
kafka::Results<std::string> set_owner(kafka::Admin& admin, const std::set<std::string>& topics,
                                      const std::optional<std::string>& owner);
kafka::Results<std::string> validate_owner(kafka::Admin& admin, const std::set<std::string>& topics,
                                           const std::string& owner);

using MirrorAppends = std::map<client::GroupPartition, client::admin::MirrorAppend>;
std::map<client::GroupPartition, kafka::Result<client::admin::MirrorAppended>> append(kafka::Admin& admin,
                                                                                      const std::string& owner,
                                                                                      MirrorAppends appends);

}  // namespace highwater::connect::offset_mirror
