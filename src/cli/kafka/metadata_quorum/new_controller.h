// What the configuration of a controller says about it, so that it can be added to a quorum (KIP-853).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/properties.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

struct NewController {
  struct Listener {
    std::string name;
    std::string host;
    std::uint16_t port = 0;

    std::string text() const;
  };
  NodeId id = no_node;
  Uuid directory;
  std::vector<Listener> listeners;
};

// `own_host` is for a listener without a host.
Outcome<std::vector<NewController::Listener>> read_controller_listeners(const Properties& properties,
                                                                        const std::string& own_host);
Outcome<NewController> read_new_controller(const Properties& properties);

}  // namespace highwater::tools
