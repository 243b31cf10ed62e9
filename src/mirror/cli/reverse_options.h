// Which keys of a mirror carry over to the mirror in the other direction. Pure.
#pragma once

#include <string>
#include <vector>

#include "common/foundation/base/properties.h"

namespace highwater::mirror_cli {

struct ReverseOptions {
  Properties kept;
  // The two registries with their logins, each under the prefix of its new side.
  Properties source_registry, target_registry;
  std::vector<std::string> dropped;  // they describe one of the clusters
};

// Leaves out the source's connection and the keys by which commands control a mirror.
ReverseOptions reverse_options(const Properties& forward);

}  // namespace highwater::mirror_cli
