// The verbs of highwater-services. build_support/cmake/services.cmake generates the table and main().
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

namespace highwater::services {

struct ServiceSpec;

// One of the two functions is set.
struct Verb {
  std::string_view name;
  ServiceSpec (*service)() = nullptr;
  int (*command)(std::span<const std::string> words) = nullptr;
};

// For -daemon: continues in the background, with the output in $LOG_DIR/VERB.out.
Result<void> detach_from_terminal(std::string_view verb);

int run_program(std::span<const Verb> verbs, int argc, char** argv);

}  // namespace highwater::services
