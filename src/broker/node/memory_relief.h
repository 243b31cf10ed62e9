// Carries the memory pressure of the process to the caches, sessions and pools of one core (docs/cluster/memory.md).
#pragma once

#include "common/io/task.h"

namespace highwater::engine {
class ReplicaManager;
}
namespace highwater::server {
struct Doors;
class Server;
}  // namespace highwater::server

namespace highwater::node {

// Runs until its task is destroyed, which must happen before the arguments are. Returns at once without a limit.
io::Task<void> relieve_memory(const server::Doors& doors, engine::ReplicaManager& replicas, server::Server& server);

}  // namespace highwater::node
