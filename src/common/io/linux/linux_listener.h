// The listening TCP sockets of one address; a name may have several, localhost one of each version. Accepting goes on
// until the kernel has no more; running out of descriptors is told to the caller, who waits before trying again.
#pragma once

#include <memory>
#include <vector>

#include "common/io/linux/addresses.h"
#include "common/io/linux/descriptor.h"
#include "common/io/linux/linux_reactor.h"
#include "common/io/linux/poller.h"
#include "common/io/ready.h"
#include "common/io/socket.h"

namespace highwater::io {

// Whether an IPv6 socket also takes IPv4 connections.
enum class DualStack : std::uint8_t { no, yes };

IoResult<Descriptor> open_listening_socket(const SocketAddress& address, const ListenOptions& options,
                                           PortSharing sharing, DualStack dual_stack);

class LinuxListener final : public Listener, private EventTarget {
 public:
  static IoResult<std::unique_ptr<Listener>> adopt(std::vector<Descriptor> sockets, Poller& poller, ReadyQueue& queue);

  Future<IoResult<std::unique_ptr<Socket>>> accept() override;
  Address local() const override { return local_; }
  void close() override;

 private:
  using Accepted = IoResult<std::unique_ptr<Socket>>;
  LinuxListener(std::vector<Descriptor> sockets, Poller& poller, ReadyQueue& queue);
  void on_events(std::uint32_t events) override;
  std::optional<Accepted> try_accept();
  std::optional<Accepted> accept_from(int listening);

  std::vector<Descriptor> sockets_;  // none after close()
  Poller* poller_;
  ReadyQueue* queue_;
  Promise<Accepted> waiting_;
  Address local_;
};

}  // namespace highwater::io
