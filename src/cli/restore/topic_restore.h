// `highwater topic restore` (docs/storage/recovery.md).
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

// `words` follow `restore`.
int run_topic_restore(std::span<const std::string> words);

}  // namespace highwater::tools
