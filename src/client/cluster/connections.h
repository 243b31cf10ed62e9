// One ordered stream of requests to each broker, for one purpose of one client. The connections are its own, or are
// borrowed from a pool. On one reactor; the options and the pool must outlive it.
#pragma once

#include <memory>

#include "client/cluster/connection_pool.h"
#include "common/link/peers.h"

namespace highwater::client {

class Connections {
 public:
  // `pool` may be null.
  Connections(io::Reactor& reactor, const link::ChannelOptions& options, ConnectionPool* pool)
      : borrower_{&options}, pool_(pool), own_(reactor, options) {}
  ~Connections() {
    if (pool_ != nullptr) pool_->close_borrowed(borrower_);
  }
  Connections(const Connections&) = delete;
  Connections& operator=(const Connections&) = delete;

  // Dials if necessary.
  io::Task<ConnectionPool::Dialled> channel(io::Address address);
  // These two return null if they would have to dial.
  std::shared_ptr<link::Channel> open_channel(const io::Address& address) const;
  std::shared_ptr<link::Channel> any_open() const;
  // Requests in flight fail.
  void disconnect();

 private:
  ConnectionPool::Borrower borrower_;
  ConnectionPool* pool_;
  link::Peers own_;  // without a pool
};

}  // namespace highwater::client
