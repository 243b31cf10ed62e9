// The replicas of a topic whose creator states no replication factor: up to three, and with three,
// min.insync.replicas=2. Any stated value wins.
//
// This applies only to a cluster whose first records came from Highwater's `format`, so that a takeover keeps Apache
// Kafka's defaults. Those records mark the cluster with settings of the name __cluster_metadata, which no topic can
// have (docs/dev/formats/metadata-log.md).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/machines/configs/topic_settings.h"
#include "common/machines/metadata/image.h"
#include "common/machines/metadata/records.h"

namespace highwater::controller {

inline constexpr std::int16_t safe_replication_factor = 3;

// For the bootstrap records of a new cluster.
metadata::Records default_replication_records();

// With eligible leader replicas, the controller writes a cluster-wide min.insync.replicas by itself. If `records` of an
// operator's request set or delete that key, this adds the record that tells the two apart.
void note_stated_minimum(const metadata::MetadataImage& image, metadata::Records& records);

struct DefaultReplicas {
  std::int16_t factor = 0;  // on registered brokers, including those that are down or stopping
  // Voters that have yet to register as brokers. Each gets a further replica of every partition.
  std::vector<NodeId> awaited = {};
  bool is_stated = false;  // by the file of a broker
};

// `file` is the controller's. Returns nothing if its default.replication.factor applies, as in Apache Kafka.
std::optional<DefaultReplicas> default_replicas(const metadata::MetadataImage& image, const configs::ConfigMap& file,
                                                std::span<const NodeId> voters);

// The min.insync.replicas to store with a topic that has three replicas by default, or nothing if it is to inherit one.
std::optional<std::int32_t> default_min_insync(const metadata::MetadataImage& image, const configs::ConfigMap& file);

}  // namespace highwater::controller
