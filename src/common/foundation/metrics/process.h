// What the kernel knows about this process. These calls may block. Unreadable values are omitted.
#pragma once

#include "common/foundation/metrics/text_writer.h"

namespace highwater::metrics {

// `who` is RUSAGE_SELF or RUSAGE_THREAD. Does not block.
double cpu_seconds(int who);
void write_process_metrics(TextWriter& out);

// Writes nothing with another allocator than jemalloc.
void write_allocator_metrics(TextWriter& out);

}  // namespace highwater::metrics
