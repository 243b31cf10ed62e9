// The temporary files of sorts. They have no name, so they vanish also after a crash.
#pragma once

#include "sql/pull/external_sort.h"
#include "sql/runtime/settings.h"

namespace highwater::sql {

// For files in the state directory. Their calls block.
SpillOpener spill_opener(const ServerSettings& settings);

}  // namespace highwater::sql
