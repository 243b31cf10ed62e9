// The network side of one core: its listeners, its connections, their deadlines. One per core, made and stopped by the
// node; several cores listen on the same ports and the kernel spreads the connections, which move on to the core of
// their partitions. Kafka: SocketServer.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/server/network/connection.h"
#include "broker/server/network/connection_exchange.h"
#include "broker/server/network/connection_owner.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/result.h"
#include "common/io/socket.h"
#include "common/io/task.h"
#include "common/io/tls/handshake_queue.h"

namespace highwater::io::tls {
class ContextSource;
class PrincipalMapper;
}  // namespace highwater::io::tls

namespace highwater::server {

struct ListenerSpec {
  ListenerInfo info;
  io::Address address;                     // port 0: any; ask bound() afterwards
  ConnectionOwner* connections = nullptr;  // null: as many as come
  std::uint32_t number = 0;                // what the owner of the connections calls this listener

  std::shared_ptr<const io::tls::ContextSource> tls = nullptr;
  std::shared_ptr<const io::tls::PrincipalMapper> principal_mapper = nullptr;  // null: certificates name no user
};

struct ServerOptions {
  std::vector<ListenerSpec> listeners;
  ConnectionLimits limits;
  io::ListenOptions sockets;
  engine::CoreIndex core = 0;
  ConnectionExchange* exchange = nullptr;  // null: connections stay where they were accepted
  Instant (*metrics_clock)() = nullptr;    // null: no metrics
};

class Server final : private RoomMaker,
                     private ConnectionTaker,
                     private io::TurnEndHook,
                     private engine::MetadataListener {
 public:
  // `handlers` and `doors` outlive the server.
  Server(const HandlerTable& handlers, Doors& doors, ServerOptions options, Logger log);
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  // Binds all listeners or none; the failure names the listener and the address. Connections queue in the kernel until
  // serve().
  Result<void> listen();
  // Takes connections from now on.
  void serve();
  // Both at once.
  Result<void> start();
  // Takes no new connection and no new request, lets records on their way be answered for at most `patience`,
  // closes everything.
  io::Task<void> stop(Duration patience = default_patience);
  static constexpr Duration default_patience = Duration::from_seconds(5);

  struct Bound {
    std::string listener;
    io::Address address;  // with the real port
  };
  const std::vector<Bound>& bound() const { return bound_; }
  std::size_t connection_count() const { return seats_.size(); }
  const Connection& connection(std::size_t index) const { return *seats_[index].connection; }
  const ServerMetrics* metrics() const { return metrics_.get(); }
  const NetworkCounters& counters() const { return room_.counters; }
  // What requests of all connections hold: begun, waiting, being served.
  std::size_t request_bytes() const { return request_memory().bytes; }
  io::MemoryUse request_memory() const { return room_.memory.request_use(); }
  io::MemoryUse response_memory() const {
    return {room_.memory.used().answer_bytes, options_.limits.memory.answer_bytes};
  }
  io::MemoryUse send_buffer_memory() const {
    return {room_.memory.used().send_buffer_bytes, options_.limits.memory.send_buffer_bytes};
  }
  io::MemoryUse listing_memory() const { return room_.listings.use(); }
  void fit_to(MemoryPressure pressure);

 private:
  struct Listening {
    const ListenerSpec* spec;
    std::unique_ptr<io::Listener> listener;
  };
  struct Seat {
    Connection* connection;
    const ListenerSpec* listener;
    bool makes_room = false;  // closed for a connection that matters more
  };
  struct Handshake {
    io::Socket* socket;
    Instant started;
    bool makes_room = false;
  };
  // An order to make room that is being carried out.
  struct Clearance {
    ConnectionOwner* owner;
    std::size_t open;
  };

  io::Task<void> accept(Listening& listening);
  io::Task<void> admit(std::unique_ptr<io::Socket> socket, const ListenerSpec& listener);
  void take(std::unique_ptr<io::Socket> socket, const ListenerSpec& listener);
  io::Task<void> hold(std::unique_ptr<io::Socket> socket, Duration time);
  io::Task<void> serve_one(ConnectionParts parts, const ListenerSpec& listener);
  // The way to another core, and from one.
  void hand_over(Connection& connection, const ListenerSpec& listener, engine::CoreIndex to);
  void take_over(MovingConnection connection) override;
  Seat give_up_seat(const Connection& connection);
  void make_room(ConnectionOwner& owner, std::size_t count) override;
  std::vector<ConnectionOwner*> owners() const;
  void at_turn_end() override;
  void on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) override;
  void shed_idle_connection();
  void shed_stalled_requests();
  void shed_stuck_answers();
  void shed_stuck_listings();
  io::Task<void> watch_deadlines();
  io::Task<void> close_late(Instant deadline);
  void leave(const std::string& address, const Seat& seat);

  // In server_tls.cc.
  io::Task<void> wait_for_handshake_slot(const ListenerSpec& listener);
  io::Task<void> serve_tls(std::unique_ptr<io::Socket> transport, const ListenerSpec& listener);
  std::size_t evict_handshakes(const ConnectionOwner& owner, std::size_t count);
  io::IoStatus adopt(io::Socket& socket, const ListenerSpec& listener);

  io::Reactor& reactor_;
  Logger log_;
  ServerOptions options_;
  std::unique_ptr<ServerMetrics> metrics_;
  ConnectionRoom room_;
  std::vector<Listening> listening_;
  std::vector<Bound> bound_;
  std::vector<Seat> seats_;  // in no special order; each connection knows its place
  std::vector<Clearance> clearances_;
  std::map<const ListenerSpec*, std::list<Handshake>> handshakes_;  // oldest first
  io::tls::HandshakeQueue handshake_queue_{reactor_};
  std::size_t held_ = 0;
  bool stopping_ = false;
  bool follows_credentials_ = false;  // it has subscribed to the metadata
  io::TaskGroup background_;
  io::TaskGroup serving_;  // last: its frames hold the connections and go first
};

}  // namespace highwater::server
