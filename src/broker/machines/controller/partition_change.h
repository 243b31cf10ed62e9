// One partition's answer to a change of who is alive or of where it shall live: the next replicas, ISR, ELR and leader
// as one PartitionChangeRecord. A reassignment that can be completed is completed with it (see reassignment.h).
// Election order: the leader as it is, the first replica of the ISR, of the ELR when the ISR is empty, the last known
// leader when both are empty, with unclean election anyone alive; the preferred election asks the first replica before
// the leader as it is. With `compares_logs`, unclean_recovery.h takes the place of the last two.
// Kafka: PartitionChangeBuilder (KIP-966).
#pragma once

#include <optional>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/machines/metadata/image.h"
#include "common/machines/metadata/records.h"

namespace highwater::controller {

enum class ElectionRule : std::uint8_t { clean, unclean, preferred };

struct PartitionRules {
  std::int16_t metadata_version = 0;
  std::int32_t min_insync_replicas = 1;  // already bounded by the number of replicas
  ElectionRule election = ElectionRule::clean;
  bool elr_enabled = false;
  bool compares_logs = false;
  bool doubts_isr = false;  // its last member may have lost records
};

// Whether a broker with these online directories, in ascending order, holds what lies in `directory`.
// Kafka: DirectoryId.isOnline.
bool is_online(const Uuid& directory, const std::vector<Uuid>& online);

// Who may lead. `extra` may although the image still has it fenced, `excluded` may not although it is active.
struct Electorate {
  const metadata::MetadataImage& image;
  NodeId extra = no_node;
  NodeId excluded = no_node;

  // Alive, and with the directory online in which it holds its replica of this partition.
  bool accepts(NodeId broker, const metadata::PartitionImage& partition) const;
};

struct PartitionShift {
  std::vector<NodeId> target_isr;
  NodeId lost_uncleanly = no_node;  // may have lost acknowledged records: not eligible any more
  // Of a reassignment; absent: as they are.
  std::optional<std::vector<NodeId>> replicas;
  std::optional<std::vector<NodeId>> removing;
  std::optional<std::vector<NodeId>> adding;
  // A replica lies in another directory now.
  struct Directory {
    NodeId broker;
    Uuid id;
  };
  std::optional<Directory> directory;
  // What the leader says of its recovery from an unclean election; absent: as it is.
  std::optional<metadata::LeaderRecovery> recovery;
  NodeId longest_log = no_node;  // leads, alone in the ISR
  bool is_lossless = false;      // `longest_log` has every committed record, so its election is not marked as unclean
  bool renews_epoch = false;     // a smaller ISR begins a new leader epoch
  bool reports_loss = false;     // `lost_uncleanly` is not even the last known leader any more
};

// Nothing when nothing changes.
std::optional<metadata::MetadataRecord> change_partition(const TopicPartition& where,
                                                         const metadata::PartitionImage& partition,
                                                         const PartitionRules& rules, const Electorate& electorate,
                                                         const PartitionShift& shift);

}  // namespace highwater::controller
