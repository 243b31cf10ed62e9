// `highwater tiered verify` and `highwater tiered restore` (docs/storage/recovery.md).
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

int run_tiered(std::span<const std::string> words);

}  // namespace highwater::tools
