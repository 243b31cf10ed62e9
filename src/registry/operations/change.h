// The result of a write operation. Operations are pure: they read a State, and the caller appends the records
// atomically, provided that the state is still the latest.
#pragma once

#include <vector>

#include "registry/state/state.h"

namespace highwater::registry {

struct Change {
  std::vector<Record> records;  // empty if there is nothing to do
  Json response;
};

}  // namespace highwater::registry
