// Settings for every outgoing connection of a reactor. Kafka: ClusterConnectionStates.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "common/foundation/base/time.h"
#include "common/io/socket.h"

namespace highwater::io {

class LinuxReactor;

struct DialOptions {
  struct Timeouts {
    Duration first;
    Duration longest;
  };
  std::int32_t receive_buffer_bytes = -1;  // -1: the kernel lets the buffer grow with the stream
  std::optional<Timeouts> timeouts;        // if set, they replace the timeout given to Network::connect()
};

// Call before the reactor's first connect().
void set_dial_options(LinuxReactor& reactor, const DialOptions& options);

// The timeout of the next connection to each address: it doubles whenever an attempt times out, until one succeeds.
class DialBackoff {
 public:
  Duration timeout(const Address& address, DialOptions::Timeouts limits) const;
  void on_timeout(const Address& address);
  void on_connected(const Address& address) { timeouts_.erase({address.host, address.port}); }

 private:
  std::map<std::pair<std::string, std::uint16_t>, std::uint64_t> timeouts_;  // consecutive ones
};

}  // namespace highwater::io
