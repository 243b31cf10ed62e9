// `promote --dry-run`: whether a switch is safe now. It reads the mirror's report and the source, and changes nothing.
#pragma once

#include "mirror/cli/listing.h"

namespace highwater::mirror_cli {

// Returns 0 if it is. An empty selection stands for all topics.
Result<int> rehearse_promotion(const Invocation& call, const Mirror& mirror, const mirroring::TopicNames& selection);

}  // namespace highwater::mirror_cli
