// The order in which replicas left each ISR, and what follows from it for replicas that sync before they acknowledge:
// which of them have every committed record, although they crashed. The argument is in decision 0007. Only departures
// that this controller has seen count. At most one entry per replica. One owner.
#pragma once

#include <cstddef>
#include <map>
#include <span>
#include <vector>

#include "broker/machines/controller/partition_change.h"
#include "common/machines/metadata/delta.h"

namespace highwater::controller {

class IsrDepartures {
 public:
  void on_image(const metadata::MetadataImage& image, const metadata::MetadataDelta& delta);
  // `node` may have been sent the metadata log below `log_end`. What it was not sent, it cannot know.
  void on_metadata_fetch(NodeId node, Offset log_end);

  // Whether the replica has every committed record, unless its disk has lost synced ones unnoticed.
  bool is_complete(const TopicPartition& where, const PartitionRules& rules, NodeId node) const;
  // Whether two of `present` each have every committed record, so that one may have lost some unnoticed. They must
  // have answered in the current leader epoch, before the last calls of on_metadata_fetch().
  bool suffice(const TopicPartition& where, const PartitionRules& rules, std::span<const NodeId> present) const;

 private:
  struct Departure {
    NodeId node = no_node;
    Offset offset = no_offset;  // of the batch in the metadata log
    std::size_t remaining = 0;  // in the ISR; 0 also if there was no leader afterwards
    bool is_durable = false;    // it synced what it acknowledged, and has kept its directory since
    bool renews_epoch = false;  // so a follower's fetch counts again only when it knows of the departure

    // Whether it was in the last ISR that could commit.
    bool is_last(const PartitionRules& rules) const;
    bool is_complete(const PartitionRules& rules) const { return is_durable && is_last(rules); }
  };

  void forget_reconfigured(const metadata::MetadataImage& image, const metadata::MetadataDelta& delta);
  void forget_topic(const Uuid& topic);
  void note_registration(const metadata::MetadataImage& image, const metadata::MetadataDelta& delta, NodeId node);
  void note_change(const metadata::MetadataImage& image, const metadata::MetadataDelta& delta,
                   const TopicPartition& where);

  // In the order of their offsets. Since the first of them, the ISR has gained no member, no leader was elected for a
  // partition without one, and the replicas, min.insync.replicas and log.durability have not changed.
  std::map<TopicPartition, std::vector<Departure>> departures_;
  std::map<NodeId, Offset> metadata_ends_;
};

}  // namespace highwater::controller
