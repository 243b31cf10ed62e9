// The connections of the clients with one identity on one reactor. A broker processes a connection's requests in order
// and mutes it for a quota, so a connection serves one borrower at a time: it is the borrower's while the borrower
// holds the pointer, has requests in flight or is throttled. After that it is free for the next one. So no client
// waits behind another, and a borrower's requests to a broker keep their order.
//
// There is at most one connection per borrower and address, plus those being opened. Free ones beyond the first of an
// address are closed after `spare_idle_max`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/cluster/errors.h"
#include "common/link/channel.h"

namespace highwater::client {

// Why a channel could not be opened.
ClientError dial_error(link::LinkError error, const std::string& failure_text, link::AuthenticationStep step);

class ConnectionPool {
 public:
  using Dialled = ClientResult<std::shared_ptr<link::Channel>>;
  // Identified by its address. It calls close_borrowed() before it is destroyed.
  struct Borrower {
    const link::ChannelOptions* options;
  };
  static constexpr Duration spare_idle_max = Duration::from_seconds(10);

  explicit ConnectionPool(io::Reactor& reactor) : reactor_(&reactor), tasks_(reactor.ready()) {}

  // The borrower's connection, else a free one, else null.
  std::shared_ptr<link::Channel> lend(const Borrower& borrower, const io::Address& address);
  // The same to any address, the least throttled and least loaded.
  std::shared_ptr<link::Channel> lend_any(const Borrower& borrower);
  // Waits for a new connection, or for one that has become free meanwhile. The borrower must outlive the future.
  io::Future<Dialled> lend_or_dial(const Borrower& borrower, const io::Address& address);
  void close_borrowed(const Borrower& borrower);
  void close_free();

 private:
  struct Connection {
    std::shared_ptr<link::Channel> channel;
    const Borrower* borrower = nullptr;  // the last one

    bool is_free() const { return channel.use_count() == 1 && channel->can_change_client(); }
  };
  struct Waiter {
    const Borrower* borrower;
    io::Promise<Dialled> promise;
  };
  struct Peer {
    io::Address address;
    std::vector<Connection> connections;  // the first free one is used, so that the others become idle
    std::deque<Waiter> waiters;           // only while `dialling` is not 0
    std::size_t dialling = 0;
  };

  static Connection* find(Peer& peer, const Borrower& borrower);
  static std::shared_ptr<link::Channel> hand_over(Connection* connection, const Borrower& borrower);
  void serve_waiters(Peer& peer);
  io::Task<void> dial(Peer& peer, link::ChannelOptions options);
  io::Task<void> close_spares();

  io::Reactor* reactor_;
  std::map<std::pair<std::string, std::uint16_t>, Peer> peers_;
  bool is_closing_spares_ = false;
  io::TaskGroup tasks_;  // last: its frames use all of the above
};

}  // namespace highwater::client
