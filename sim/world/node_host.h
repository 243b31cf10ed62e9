// One real server on one simulated machine: its directories are formatted once, it is started, and started again after
// every death, as an operator's supervisor does. Faults ask it to die in one way or another.
#pragma once

#include <cstdint>
#include <string>

#include "common/foundation/base/log.h"
#include "common/foundation/base/random.h"
#include "common/io/object_store.h"
#include "common/io/sim/machine.h"
#include "common/machines/configs/broker_settings.h"
#include "world/scenario.h"

namespace highwater::node {
class Node;
}

namespace highwater::sim {

enum class NodeRole : std::uint8_t { both, controller, broker };

struct NodeSpec {
  std::string name;  // of the machine
  NodeId id = 1;
  std::uint32_t cores = 1;
  configs::BrokerSettings settings;
  bool votes_first = true;            // of a quorum whose voters change
  Range restart_cores;                // as in Scenario
  io::ObjectStoreFactory open_store;  // empty without tiered storage
};

inline constexpr std::uint16_t broker_port = 9092;
inline constexpr std::uint16_t controller_port = 9093;

struct NodePlace {
  std::string host;
  NodeId id = 1;
  NodeRole role = NodeRole::both;
  std::string controller;   // the host of the cluster's controller
  bool votes_first = true;  // as in NodeSpec
};

// Settings of a node with its directory /data.
Result<configs::BrokerSettings> node_settings(const NodePlace& place, const configs::ConfigMap& changes);

class NodeHost {
 public:
  NodeHost(io::sim::World& world, NodeSpec spec, LogSink& log);
  NodeHost(const NodeHost&) = delete;
  NodeHost& operator=(const NodeHost&) = delete;

  io::sim::Machine& machine() { return *machine_; }
  const std::string& name() const { return spec_.name; }
  const configs::BrokerSettings& settings() const { return spec_.settings; }
  // Null while it is down.
  io::sim::Process* process();
  bool serving() const { return serving_; }
  // Valid only while serving().
  node::Node* node() const { return node_; }
  std::uint64_t starts() const { return starts_; }
  // Adds a line to the node's log.
  void note(std::string_view text);

  // Faults. Whatever dies stays down for `pause` and is then started again.
  void kill(Duration pause);
  void kill_after_resumptions(std::uint64_t count, Duration pause);
  void power_cut(Duration pause);
  void stop(Duration pause);
  // Stopped, or down already: not up again before `pause` is over.
  void stay_down(Duration pause);
  // Up as soon as possible, for the calm at the end.
  void ensure_up();

 private:
  friend class NodeProgram;
  void start();
  void start_after(Duration pause);
  void exited(int status);

  io::sim::World* world_;
  NodeSpec spec_;
  LogSink* log_;
  io::sim::Machine* machine_;
  std::uint64_t process_id_ = 0;
  Duration next_pause_ = Duration::from_ms(500);
  bool formatted_ = false;
  bool serving_ = false;
  node::Node* node_ = nullptr;
  bool start_pending_ = false;
  Instant start_not_before_;
  Random core_draws_;
  std::uint64_t starts_ = 0;
};

}  // namespace highwater::sim
