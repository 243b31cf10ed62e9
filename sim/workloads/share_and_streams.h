// The clients of a share group and of a streams group, and the node settings that they need.
#pragma once

#include <memory>

#include "common/machines/configs/topic_settings.h"
#include "workloads/workload.h"

namespace highwater::sim {

inline constexpr const char* share_group = "queue";

// Short sessions and locks, so that many of them end within a run.
void draw_share_settings(Workload& workload, configs::ConfigMap& changes, Random& draws);
void draw_streams_settings(Workload& workload, configs::ConfigMap& changes, Random& draws);

// Works through the writers' topics as a share consumer; closes, crashes or stalls, and comes again.
std::unique_ptr<io::sim::Program> make_share_worker(io::sim::Process& process, Workload& workload, Random random);
// Configures the share group, and in the end waits until no record is left.
std::unique_ptr<io::sim::Program> make_share_observer(io::sim::Process& process, Workload& workload, Random random);
// Sends the heartbeats of a Kafka Streams thread; leaves, crashes or stalls, and comes again.
std::unique_ptr<io::sim::Program> make_streams_member(io::sim::Process& process, Workload& workload, Random random);
// In the end waits until every task has one owner, and the coordinator describes it so.
std::unique_ptr<io::sim::Program> make_streams_observer(io::sim::Process& process, Workload& workload, Random random);

}  // namespace highwater::sim
