// A broker's session with the controller: registration, heartbeats, unfencing and controlled shutdown.
// Used on core 0. Kafka: BrokerLifecycleManager.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"
#include "common/foundation/base/uuid.h"
#include "common/io/task.h"
#include "common/machines/metadata/image.h"

namespace highwater::io {
class Reactor;
}

namespace highwater::engine {

class ControllerChannel;
class ImageDistributor;
class QuorumStatus;

struct BrokerIdentity {
  NodeId id = no_node;
  std::string cluster_id;
  Uuid incarnation;                                // fresh per process
  std::vector<metadata::ListenerImage> listeners;  // advertised
  std::optional<std::string> rack;
  std::vector<Uuid> directories;
  bool unstable_features = false;   // unstable.feature.versions.enable
  bool syncs_by_default = false;    // the static log.durability is fsync
  BrokerEpoch previous_epoch = -1;  // from .kafka_cleanshutdown, -1 after an unclean stop
  // The file's default.replication.factor and min.insync.replicas, or 0 where it does not set the key.
  std::int16_t replication_factor = 0;
  std::int16_t min_insync = 0;
};

struct BrokerTimes {
  Duration heartbeat_interval = Duration::from_ms(2000);           // broker.heartbeat.interval.ms
  Duration session_timeout = Duration::from_ms(9000);              // broker.session.timeout.ms
  Duration registration_timeout = Duration::from_ms(60'000);       // initial.broker.registration.timeout.ms
  Duration shutdown_timeout = Duration::from_ms(300'000);          // controlled shutdown at most; 0 skips it
  Duration directory_failure_timeout = Duration::from_ms(30'000);  // log.dir.failure.timeout.ms
  Duration election_wait = Duration::from_ms(3500);                // of a shutdown, while the quorum has no leader
};

class BrokerLifecycle {
 public:
  struct Deps {
    io::Reactor& reactor;
    ControllerChannel& channel;
    const ImageDistributor& images;
    const QuorumStatus& quorum_status;
    Logger log;
    // Called if the controller has not heard of a failed log directory within directory_failure_timeout.
    std::function<void()> on_unreported_failure = nullptr;
    // Called when the controller begins to refuse the registration, because the id is in use.
    std::function<void()> on_id_in_use = nullptr;
    // Whether the quorum has a leader that this node reaches.
    std::function<bool()> has_controller = [] { return true; };
  };
  BrokerLifecycle(Deps deps, BrokerIdentity identity, BrokerTimes times);
  ~BrokerLifecycle();

  // Registers and starts the heartbeats. The broker stays fenced until unfence().
  io::Task<Result<BrokerEpoch>> start();
  // Makes a start() or unfence() that is waiting for the controller fail.
  void give_up();
  // Call when the logs are recovered. Returns when the controller has unfenced the broker.
  io::Task<Result<void>> unfence();
  // Controlled shutdown. Returns the epoch for .kafka_cleanshutdown once other brokers lead this one's partitions, or
  // earlier on a timeout or if no controller responds. No heartbeat is sent afterwards.
  io::Task<BrokerEpoch> stop();
  // Whether stop() has ended because no controller responded.
  bool stopped_alone() const;

  // Sets the failed log directories that heartbeats report.
  void set_offline(std::vector<Uuid> directories);
  // Sets the cordoned log directories that heartbeats report.
  void set_cordoned(std::vector<Uuid> directories);

  BrokerEpoch epoch() const;
  bool fenced() const;
  // Whether start() has failed with the controller's refusal. After a timeout the broker may be registered.
  bool was_refused() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace highwater::engine
