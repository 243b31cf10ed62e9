// A worker's place in its cluster. One thread calls poll() and the functions that change something.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "common/foundation/base/log.h"
#include "connect/runtime/config/worker_config.h"
#include "connect/runtime/storage/config_store.h"

namespace highwater::connect {

struct ClusterView {
  std::int32_t generation = 0;
  bool is_leader = false;
  std::string leader_url;                      // empty while this worker is not in the group
  std::map<std::string, std::string> workers;  // URLs by worker id
  Jobs jobs;                                   // of this worker
  Jobs waiting;                                // on the leader: for a worker that left
};

// The jobs of the config topic up to an offset.
struct ConfiguredJobs {
  Jobs jobs;
  std::int64_t offset = -1;
};

class Membership {
 public:
  virtual ~Membership() = default;
  // Waits for up to `limit`, and returns the current view. The jobs that it lacks must be among `stopping` in the
  // following calls until they have ended: no other worker gets them meanwhile.
  virtual Result<std::shared_ptr<const ClusterView>> poll(kafka::Milliseconds limit, const ConfiguredJobs& configured,
                                                          const Jobs& stopping) = 0;
  // Ends the current or next poll(). For any thread.
  virtual void wake() = 0;
  virtual void leave() {}
};

// Connects at the first poll().
Result<std::unique_ptr<Membership>> make_group_membership(const WorkerConfig& config, const kafka::Runtime& runtime,
                                                          const ConfigStore& configs, const Logger& log);
std::unique_ptr<Membership> make_standalone_membership(const WorkerConfig& config);

}  // namespace highwater::connect
