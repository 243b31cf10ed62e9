#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include <doctest/doctest.h>

#ifdef HIGHWATER_PLANTS

#include <cstdlib>

#include "common/foundation/base/planted.h"

namespace {

// A bug on purpose, which some test should catch (sim/planted.sh). Known before the first test runs.
[[maybe_unused]] const bool has_bug = [] {
  const char* const name = std::getenv("HIGHWATER_PLANT");
  if (name != nullptr) highwater::planted_bug = name;
  return name != nullptr;
}();

}  // namespace

#endif
