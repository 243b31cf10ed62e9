// The routes that move replicas, and the thread that follows them: it carries out a balancing plan batch by batch, and
// removes the throttle of a reassignment when that has ended. It acts as the user who started the work. Thread-safe.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>

#include "client/balance/execution.h"
#include "services/console/api.h"

namespace highwater::console {

class Balancing {
 public:
  // `api` must outlive this.
  explicit Balancing(Api& api);

  // For a thread of its own. Returns after stop().
  void run();
  // Moves that have begun go on in the cluster.
  void stop();

 private:
  struct Status {
    std::string state = "idle";  // or running, stopping, stopped, done, failed
    std::string error;
    balance::Progress progress;

    bool is_active() const { return state == "running" || state == "stopping"; }
  };

  Reply post_plan(Call& call);
  Reply stop_plan(Call& call);
  Reply get_progress(Call& call);
  Reply post_reassignments(Call& call);
  Status status();
  void advance_plan();
  void remove_throttle();

  std::mutex work_mutex_;  // held during requests to the cluster; taken before status_mutex_
  AdminPtr plan_user_;
  std::unique_ptr<balance::Execution> execution_;
  AdminPtr throttle_user_;
  Instant throttled_at_;

  std::mutex status_mutex_;
  Status status_;
  bool is_stopping_ = false;
  std::condition_variable stopping_;
};

}  // namespace highwater::console
