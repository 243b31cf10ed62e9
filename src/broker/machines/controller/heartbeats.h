// Who is alive. Soft state of the active controller, never in the log: when a broker was last heard of, how far it has
// applied, how far a departure has come. An active controller begins with everyone fresh.
//
//            want_fence=false, caught up           want_shut_down, leads something
//   fenced ------------------------------> active ---------------------------------> leaving
//     ^  \                                  |   \                                       |
//     |   \ want_shut_down                  |    \ want_shut_down, leads nothing        | leads nothing and the
//     |    `--------> gone <-----------------------'                                    | others saw it go
//     `------------------------------------'      gone <--------------------------------'
//        session over, or want_fence
//
// Kafka: BrokerHeartbeatManager, BrokerHeartbeatTracker.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"

namespace highwater::controller {

enum class BrokerStanding : std::uint8_t { fenced, active, leaving, gone };

class BrokerHeartbeats {
 public:
  enum class Fencing : std::uint8_t { fenced, unfenced };
  struct Wishes {
    bool fence = false;
    bool shut_down = false;
    Offset metadata_offset = no_offset;
  };
  struct Circumstances {
    Offset registration_offset = no_offset;  // of the broker's RegisterBrokerRecord
    bool leads_any = false;
  };

  struct Patience {
    Duration session = Duration::from_ms(9'000);        // broker.session.timeout.ms
    Duration lost_connection = Duration::from_ms(250);  // highwater.lost.connection.grace.ms
  };

  // A broker with the id `local` runs in the controller's process and needs no connection.
  BrokerHeartbeats(Patience patience, NodeId local) : patience_(patience), local_(local) {}

  void register_broker(NodeId broker, BrokerEpoch epoch, Fencing fencing);
  void remove(NodeId broker) { brokers_.erase(broker); }
  // A new controller has heard nothing of the broker yet, and grants it a whole session.
  void presume_alive(NodeId broker, BrokerEpoch epoch, Instant now);
  bool is_presumed_alive(NodeId broker) const;
  // Whether all its connections have closed since its last heartbeat. A new one may be that of its next process.
  bool was_disconnected(NodeId broker) const;
  // The broker was heard of. Before its first sign of life a registered broker has no session that could run out.
  void hear(NodeId broker, BrokerEpoch epoch, Instant now);
  // Whether somebody else may not take its id: no longer when its connections are closed or it was allowed to stop.
  bool has_session(NodeId broker, BrokerEpoch epoch, Instant now) const;
  // The last of the broker's connections has closed: most likely its process is dead. Any sign of life within the grace
  // time, a heartbeat or another one, and nothing has happened. The grace grows with `setup_time`, which its
  // handshakes took, and when other brokers are disconnected too (docs/dev/decisions/0007).
  void lose_connection(NodeId broker, BrokerEpoch epoch, Instant now, Duration setup_time);
  bool is_disconnected(NodeId broker) const;
  void see(NodeId broker);
  // Replaces the list of brokers that respond to other brokers. Such a broker keeps its session when its grace period
  // ends, and gets a new grace period if it is no longer reached afterwards.
  void set_reached(const std::map<NodeId, BrokerEpoch>& reached, Instant now);
  // The disconnected brokers that have a session only because they are reached. Ascending.
  std::vector<NodeId> running_disconnected() const;
  // Whether take_expired() has ended its last session because of its closed connections, before the session timeout.
  bool has_expired_early(NodeId broker) const;
  void end_session(NodeId broker);

  BrokerStanding standing(NodeId broker) const;
  BrokerStanding next_standing(NodeId broker, const Wishes& wishes, const Circumstances& circumstances) const;
  void note(NodeId broker, Fencing fencing, Offset metadata_offset);
  // The departure is complete when every active broker has applied this offset.
  void begin_leaving(NodeId broker, Offset offset);
  bool is_leaving(NodeId broker) const;

  struct Expired {
    NodeId broker;
    BrokerEpoch epoch;
  };
  // One broker whose session is over; it is forgotten as a session, so asking again gives the next one. Who looks late
  // was held up itself, and signs of life may wait unread: such a session gets a little more time, once.
  std::optional<Expired> take_expired(Instant now);
  // One that take_expired() may give now.
  std::optional<NodeId> find_expired(Instant now) const;
  // When the next session or grace period may run out.
  Instant next_deadline() const;

 private:
  enum class Outage : std::uint8_t { one_broker, several_brokers, all_brokers };
  struct Loss {
    Instant since;
    Duration grace;
    Outage outage = Outage::one_broker;
    // It was reached when the grace period ended, and has been since. It is part of no outage, so that it does not
    // delay the replacement of a broker that dies later.
    bool is_running = false;
  };
  struct State {
    bool is_serving() const { return fencing == Fencing::unfenced && heard.has_value(); }
    bool may_be_dead() const { return lost.has_value() && !lost->is_running; }

    BrokerEpoch epoch = -1;
    std::optional<Instant> heard;
    bool is_presumed = false;  // nothing was heard in truth
    bool was_disconnected = false;
    bool is_reached = false;  // true if lost->is_running
    bool has_expired_early = false;
    std::optional<Loss> lost;  // its connections are closed
    std::optional<Instant> reprieved_until;
    Fencing fencing = Fencing::fenced;
    Offset metadata_offset = no_offset;
    Offset leaving_offset = no_offset;
  };
  Outage current_outage() const;
  void classify_losses(Instant now);
  void find_running(Instant now);
  static Instant grace_end(const State& state);
  Offset lowest_active_offset() const;
  Instant deadline(const State& state) const;

  Patience patience_;
  NodeId local_;
  std::map<NodeId, State> brokers_;
};

}  // namespace highwater::controller
