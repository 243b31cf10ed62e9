// Chooses a port before its server starts, so that its URL can be passed on. While the reservation lives, neither the
// kernel nor another `highwater dev` hands the port out, but a server can bind it.
#pragma once

#include <cstdint>
#include <string>

#include "common/io/linux/descriptor.h"

namespace highwater::program {

class PortReservation {
 public:
  // Takes a free port if `preferred` is 0 or in use.
  explicit PortReservation(std::uint16_t preferred);

  std::uint16_t port() const { return port_; }
  // " (port 8081 is in use)", or empty.
  std::string note() const;

 private:
  bool reserve(std::uint16_t wanted);

  std::uint16_t preferred_;
  std::uint16_t port_ = 0;
  io::Descriptor bound_;
  io::Descriptor claim_;
};

// The host that reaches a server on this machine that listens on `listen`.
std::string local_host_for(const std::string& listen);

}  // namespace highwater::program
