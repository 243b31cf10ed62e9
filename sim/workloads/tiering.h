// The settings and clients of scenarios with tiered storage.
#pragma once

#include <memory>

#include "client/admin/topics.h"
#include "common/machines/configs/topic_settings.h"
#include "workloads/workload.h"

namespace highwater::sim {

inline constexpr Duration store_timeout = Duration::from_seconds(4);

// The node's settings; the scenario's own win.
void draw_tiering_settings(const Workload& workload, configs::ConfigMap& changes, Random& draws);
// In a tiered scenario, the topic keeps next to nothing on its brokers, unless it is compacted. Draws nothing
// otherwise.
void make_tiered(const Scenario& scenario, client::admin::NewTopic& topic, Random& draws);

// Moves the writers' and transactors' partitions to other brokers, and elects their first replicas.
std::unique_ptr<io::sim::Program> make_reassigner(io::sim::Process& process, Workload& workload, Random random);
// Disables and enables tiering of a log that it writes itself.
std::unique_ptr<io::sim::Program> make_switcher(io::sim::Process& process, Workload& workload, Random random);
// In a healed world: waits until the store agrees with __remote_log_metadata.
std::unique_ptr<io::sim::Program> make_store_auditor(io::sim::Process& process, Workload& workload, Random random);

}  // namespace highwater::sim
