// Pairs the columns of source tables with those of their copy. Pure.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "connect/verify/table_route.h"

namespace highwater::connect::verify {

struct Planned {
  comparison::Plan plan;
  std::vector<std::vector<KeyPart>> key_parts;  // for each trace
};

// Each trace has one write, which is for `copy`, and only the removals for it. A failure is a reason for the user.
Result<Planned> make_plan(std::span<const Trace> traces, std::shared_ptr<comparison::Table> copy, const Target& target);

}  // namespace highwater::connect::verify
