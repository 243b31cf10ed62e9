// The ports of the services of `highwater dev`. Profiles and applications name them, so a restart keeps them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/foundation/base/properties.h"
#include "common/foundation/base/result.h"
#include "common/program/launcher/port_reservation.h"

namespace highwater::services {

struct DevPort {
  program::PortReservation reservation;
  std::string note;  // why it is not the default one, or empty
};

class DevPorts {
 public:
  // With an empty `directory`, every port is a free one, and none is remembered.
  explicit DevPorts(const std::string& directory);

  // The first that is free of: the port of the first start, its last substitute, the default, any.
  DevPort reserve(std::string_view name, std::uint16_t standard);
  Result<void> save() const;

 private:
  std::string path_;
  Properties saved_;
  Properties ports_;
};

}  // namespace highwater::services
