// Rates that are set while a broker runs and never in a file (KIP-73, KIP-113): Kafka's QuotaConfig.brokerQuotaConfigs.
// They are shown only when they are set.
#include "common/machines/configs/config_rows.h"

namespace highwater::configs {
namespace {

using enum ValueType;
using enum Importance;
using enum DynamicMode;
using enum Support;
using enum Visibility;

constexpr ConfigKey rate_rows[] = {
    {"follower.replication.throttled.rate", int64, nullptr, "0..", medium, cluster_wide, built,
     "Follower-side rate limit for throttled replicas, in bytes per second.", internal},
    {"leader.replication.throttled.rate", int64, nullptr, "0..", medium, cluster_wide, built,
     "Leader-side rate limit for throttled replicas, in bytes per second.", internal},
    {"replica.alter.log.dirs.io.max.bytes.per.second", int64, nullptr, "0..", medium, cluster_wide, built,
     "Rate limit for moving replicas between log directories, in bytes per second.", internal},
};

}  // namespace

std::span<const ConfigKey> rate_keys() { return rate_rows; }

}  // namespace highwater::configs
