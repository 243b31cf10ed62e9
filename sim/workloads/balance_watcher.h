// The client that checks a cluster with highwater.auto.balance=full.
#pragma once

#include <memory>

#include "workloads/workload.h"

namespace highwater::sim {

std::unique_ptr<io::sim::Program> make_balance_watcher(io::sim::Process& process, Workload& workload, Random random);

}
