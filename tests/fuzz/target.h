// What a *_fuzz.cc registers: a function that parses one input, and the inputs to begin with. A property that does not
// hold ends the process through HW_CHECK. Neither function may keep state from one call to the next.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "common/foundation/base/bytes.h"

namespace highwater::fuzz {

using Input = std::vector<std::uint8_t>;

struct Target {
  void (*run)(ByteView input);
  // Made anew from golden bytes, fixtures and our own writers, so that none are checked in.
  std::vector<Input> (*seeds)();
  std::string_view file;
};

// Those of this program: one under libFuzzer, any number in a unit test program.
inline std::vector<Target>& targets() {
  static std::vector<Target> all;
  return all;
}

struct Registration {
  Registration(void (*run)(ByteView), std::vector<Input> (*seeds)(), std::string_view file = __builtin_FILE()) {
    targets().push_back({run, seeds, file});
  }
};

}  // namespace highwater::fuzz
