// Tells which brokers have stopped following, long before replica.lag.time.max.ms: one that follows asks again as soon
// as it has taken in the answer to its last fetch. One per core, for all brokers that fetch from its partitions; pure.
//
// A pause of this process is nobody's silence, and a broker that was only slow gets more time from then on, so that it
// does not leave and join over and over. Kafka knows no such rule: there a frozen follower holds up acks=all until it
// has lagged for too long, or its session with the controller has ended.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"

namespace highwater::replica {

// What this node's probes say of another broker. One without a result refuses connections, or is not probed.
enum class ProbeResult : std::uint8_t {
  responds,     // so it is slow, as with a slow disk or a long transfer, and gets more time
  unsupported,  // as on Apache Kafka; Kafka's timeouts apply
  silent,       // frozen or unreachable, unless this node is the one that is cut off
};
using ProbeResults = std::map<NodeId, ProbeResult>;

class Pulse {
 public:
  // Of silence; zero or less: nobody is ever silent.
  explicit Pulse(Duration silence_max) : silence_max_(silence_max) {}

  // How often tick() is to be called.
  static constexpr Duration beat = Duration::from_ms(50);

  void on_fetch(NodeId broker, Instant now);
  // One of its fetches was answered.
  void on_answer(NodeId broker, Instant now);
  void set_probe_results(ProbeResults results) { probe_results_ = std::move(results); }
  // Those that have fallen silent since the last call, by number.
  std::vector<NodeId> tick(Instant now);

  bool is_silent(NodeId broker) const;

 private:
  struct Broker {
    std::size_t unanswered = 0;  // fetches
    Instant answered_at;         // the last one
    bool silent = false;
    Duration silence_max;
    Instant last_false_alarm;
  };

  bool is_overdue(NodeId id, const Broker& broker, Instant now) const;

  Duration silence_max_;
  ProbeResults probe_results_;
  Instant last_tick_;
  std::map<NodeId, Broker> brokers_;
};

}  // namespace highwater::replica
