// The job that reads all partitions of the global tables. Their topics are their changelogs.
#pragma once

#include "streams/runtime/job_runner.h"

namespace highwater::streams {

// Its task stays open after it, for the workers' last commits.
std::unique_ptr<Job> create_global_updater(Instance& instance, JobRunner& runner);

}  // namespace highwater::streams
