// The question before a command destroys something.
#pragma once

#include <string_view>

#include "common/foundation/base/result.h"
#include "toolkit/framework/arguments.h"

namespace highwater::services {

// Succeeds with --yes, or if the user agrees at a terminal.
Result<void> confirm(const tools::Arguments& arguments, std::string_view consequence);

}  // namespace highwater::services
