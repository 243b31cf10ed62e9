// The metrics of the connectors and tasks that run on a worker.
#pragma once

#include "common/foundation/metrics/text_writer.h"
#include "connect/runtime/cluster/local_jobs.h"

namespace highwater::connect {

// Each series has `common`, and its connector.
void write_job_metrics(metrics::TextWriter& out, const metrics::Labels& common, const LocalJobs& jobs);

}  // namespace highwater::connect
