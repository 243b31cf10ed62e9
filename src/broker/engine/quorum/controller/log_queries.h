// The controller's queries for log ends as OffsetForLeaderEpoch requests with api::recovery_replica_id. A Highwater
// broker responds for any replica. Apache Kafka responds NOT_LEADER_OR_FOLLOWER, since the partition has no leader.
#pragma once

#include <span>
#include <vector>

#include "broker/machines/controller/unclean_recovery.h"
#include "common/machines/metadata/image.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::engine {

// Omits topics that are not in the image.
messages::OffsetForLeaderEpochRequest log_request(const metadata::MetadataImage& image,
                                                  std::span<const controller::LogQuery> queries);
// One report for each query, whatever the response holds.
std::vector<controller::LogReport> log_reports(const metadata::MetadataImage& image,
                                               std::span<const controller::LogQuery> queries,
                                               const messages::OffsetForLeaderEpochResponse& response);

}  // namespace highwater::engine
