// Listening and dialling. Every connection renews its name, but waits only briefly if it has an address to use.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/io/linux/addresses.h"
#include "common/io/linux/dial_options.h"
#include "common/io/linux/linux_reactor.h"
#include "common/io/linux/poller.h"
#include "common/io/linux/resolver.h"
#include "common/io/socket.h"
#include "common/io/task.h"

namespace highwater::io {

class LinuxNetwork final : public Network {
 public:
  LinuxNetwork(Reactor& reactor, Poller& poller, Inbox& inbox, PortSharing sharing);
  ~LinuxNetwork() override { resolver_->forget(*inbox_); }
  LinuxNetwork(const LinuxNetwork&) = delete;
  LinuxNetwork& operator=(const LinuxNetwork&) = delete;

  // Blocks for a name that the resolver does not know yet. 0.0.0.0 also takes IPv6 connections, as in Java.
  IoResult<std::unique_ptr<Listener>> listen(Address address, ListenOptions options) override;
  Future<IoResult<std::unique_ptr<Socket>>> connect(Address address, Duration timeout) override;
  IoStatus adopt(Socket& detached) override;
  void set_dial_options(const DialOptions& options) { dial_options_ = options; }
  void set_resolver(std::shared_ptr<Resolver> resolver) { resolver_ = std::move(resolver); }

  using Connected = IoResult<std::unique_ptr<Socket>>;
  using Candidates = std::vector<SocketAddress>;
  // Connects to the first address that accepts. The next one is tried as soon as an attempt fails or has been silent
  // for 250 ms, while earlier attempts continue (RFC 8305).
  Task<Connected> connect_any(Candidates candidates, Instant deadline);

 private:
  Task<void> dial(Address address, Duration timeout, Promise<Connected> promise);
  Future<Candidates> join_lookup(const std::string& host);
  Task<Candidates> look_up(Address address, Instant deadline);
  Task<Connected> dial_one(SocketAddress address, Instant deadline);

  Reactor* reactor_;
  Poller* poller_;
  Inbox* inbox_;
  PortSharing sharing_;
  DialOptions dial_options_;
  DialBackoff backoff_;
  std::shared_ptr<Resolver> resolver_ = std::make_shared<Resolver>(Resolver::Options{});
  std::map<std::string, std::vector<Promise<Candidates>>> lookups_;  // those in progress
  TaskGroup dialling_;
};

}  // namespace highwater::io
