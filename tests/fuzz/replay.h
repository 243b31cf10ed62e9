// A fuzz target as a unit test.
#pragma once

#include <string>

#include "tests/fuzz/target.h"

namespace highwater::fuzz {

// Runs all seeds, the inputs of earlier findings, and a few truncations, flips and splices of them that are the same in
// every run. False if there is no input.
bool replay(const Target& target, const std::string& findings_folder);

}  // namespace highwater::fuzz
