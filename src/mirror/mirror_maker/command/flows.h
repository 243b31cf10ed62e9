// Translates MirrorMaker's properties file into a worker and three connectors for each pair of clusters. Pure.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "common/foundation/base/properties.h"
#include "common/foundation/base/result.h"

namespace highwater::connect::mirror_maker {

struct MirrorFile {
  Properties values;  // with references resolved
  Properties stored;  // for the config topic: the same, but with the references that a worker can resolve
};

struct Flow {
  std::string source, target;
  Properties worker;
  std::vector<Properties> connectors;

  std::string name() const { return source + "->" + target; }
};

struct FlowPlan {
  std::vector<Flow> flows;  // at least one
  Properties listener;      // for the service frame, with the connection to the first flow's target
  std::vector<std::string> warnings;
};

// Only the flows into `targets`, unless that is empty.
Result<FlowPlan> plan_flows(const MirrorFile& file, std::span<const std::string> targets);

}  // namespace highwater::connect::mirror_maker
