// What will stop working when Highwater replaces a node of Apache Kafka, as `highwater init` tells it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/node/init/init_keys.h"

namespace highwater::node {

struct TakeoverFacts {
  std::vector<std::string> directories;
  std::int16_t metadata_version = 0;  // 0 if it cannot be read
};

// Looks at this process's environment, and at the command line of the process that has locked the directories.
void print_takeover_warnings(const configs::ConfigMap& values, const std::vector<KeyVerdict>& keys,
                             const TakeoverFacts& facts);

}  // namespace highwater::node
