// This node's member of the metadata quorum. Creates, connects, starts and stops the classes of
// engine/quorum/metadata_log, engine/quorum/raft, engine/quorum/controller and engine/quorum/membership. A broker is an
// observer; a node with the controller role may vote and become the active controller. Used on core 0. Kafka:
// SharedServer, KafkaRaftManager.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/quorum/liveness/liveness_options.h"
#include "broker/engine/quorum/raft/controller_link.h"
#include "broker/machines/controller/controller.h"
#include "broker/machines/raft/quorum_diagnosis.h"
#include "broker/machines/raft/raft.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"
#include "common/foundation/base/uuid.h"
#include "common/io/future.h"
#include "common/io/task.h"
#include "common/machines/metadata/image.h"
#include "common/machines/metadata/snapshot_rules.h"

namespace highwater::engine {

class BrokerConnections;
class CompactionChanges;
class ControllerEventQueue;
class ControllerRouter;
class Cores;
class ImageDistributor;
class MetadataPublisher;
class QuorumStatus;
class RaftService;
struct QuorumMetrics;

struct QuorumOptions {
  std::string metadata_directory;  // the log directory that holds __cluster_metadata-0 and bootstrap.checkpoint
  Uuid directory_id;               // of metadata_directory
  Uuid incarnation;                // fresh per process
  // controller.quorum.voters, used if the log names no voters (kraft.version 0). This node's address is ignored.
  std::vector<KnownController> static_voters;
  std::vector<metadata::ListenerImage> controller_listeners;  // voters use the first
  raft::QuorumTimes times;
  Duration idle_interval = Duration::from_ms(500);  // metadata.max.idle.interval.ms; 0: no NoOp records
  std::int32_t segment_bytes = 1 << 30;             // metadata.log.segment.bytes
  std::int64_t segment_ms = 604'800'000;            // metadata.log.segment.ms
  metadata::SnapshotLimits snapshots;
  Duration snapshot_deletion_delay = Duration::from_ms(60'000);  // internal.metadata.delete.delay.millis
  bool unstable_features = false;                                // unstable.feature.versions.enable
  controller::ControllerSettings controller;
  bool is_broker = false;
  bool is_controller = true;
  bool joins_by_itself = false;  // controller.quorum.auto.join.enable
  // start() fails if no leader answers for so long. A catch-up that advances may take longer.
  std::optional<Duration> start_timeout;
  // The other controllers in the configuration. The log may name more.
  ControllerLinkOptions controllers;
  LivenessOptions liveness;
  std::function<void(const raft::QuorumFinding&)> on_finding;  // see QuorumWatch
  Instant (*precise_clock)() = nullptr;                        // for metrics only
};

class Quorum {
 public:
  // publishers[i] belongs to core i. The cores and publishers must outlive this.
  Quorum(Cores& cores, std::vector<MetadataPublisher*> publishers, QuorumOptions options, Logger log);
  ~Quorum();
  Quorum(const Quorum&) = delete;
  Quorum& operator=(const Quorum&) = delete;

  // Recovers the log, then waits until there is a leader and every core has applied what it has
  // committed. A failure is one sentence for the operator.
  io::Task<Result<void>> start();
  // Makes a start() that is waiting for a leader fail.
  void give_up();
  // Call before the publishers are destroyed, unless stop() has finished.
  void unsubscribe();
  // Resigns, rejects new requests, waits for writes in progress and closes the log.
  io::Task<void> stop();

  // The lowest applied offset over all cores.
  Offset applied() const;
  Offset high_watermark() const;
  Epoch leader_epoch() const;
  NodeId leader() const;
  // Only after start().
  QuorumMetrics metrics() const;
  // The reason of a fatal error, such as a failed fsync, after which the node must stop. Empty if there is none.
  const std::string& fenced() const;
  // Completes with that reason. One waiter.
  io::Future<std::string> wait_fenced();

  // These are valid from construction on. Any core may call router() to create its ControllerChannel.
  ControllerRouter& router();
  ControllerEventQueue& controller_events();
  RaftService& raft_service();
  BrokerConnections& broker_connections();
  CompactionChanges& compaction_changes();
  const ImageDistributor& images() const;
  const QuorumStatus& status() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace highwater::engine
