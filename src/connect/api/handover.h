// One step of a connector's move between clusters, as far as it concerns the system that the connector uses. Every step
// can be repeated; see docs/dev/formats/connect-migration.md.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "connect/api/connector.h"

namespace highwater::connect {

struct Handover {
  enum class Step : std::uint8_t {
    check,      // for the plan; changes nothing
    prepare,    // while the old cluster runs the connector
    idle,       // done when no task uses the system
    take_over,  // turns the old cluster's offsets into ours
    hand_back,  // the reverse
    release,    // undoes what take_over did to the system
  };

  Step step = Step::check;
  bool is_from_apache = false;
  bool commits_signals = false;  // as in migration::Translation
  // A step may change these two.
  std::vector<SourceOffset> offsets;
  Json mark;  // kept from one step to the next

  std::string awaited;  // unless it is empty, the step must be repeated; follows "waiting for"
  std::vector<std::string> obstacles, notes;
};

}  // namespace highwater::connect
