// The routes that move replicas, and the task that follows them: it carries out a balancing plan batch by batch, and
// removes the throttle of a reassignment when that has ended. It acts as the user who started the work. Thread-safe.
#pragma once

#include <highwater/maintenance.h>
#include <highwater/runtime.h>

#include <mutex>
#include <optional>
#include <string>

#include "console/api.h"

namespace highwater::console {

class Balancing {
 public:
  // `api` must outlive this.
  Balancing(Api& api, const kafka::Runtime& runtime);

  // Moves that have begun go on in the cluster.
  void stop() { task_.stop(); }

 private:
  struct Status {
    std::string state = "idle";  // or running, stopping, stopped, done, failed
    std::string error;
    kafka::RebalanceProgress progress;

    bool is_active() const { return state == "running" || state == "stopping"; }
  };

  // The user in whose name work goes on after her request.
  struct Operator {
    explicit Operator(const Call& call);

    kafka::Admin admin;
    Caller caller;
    kafka::Task renewal;
  };

  Reply post_plan(Call& call);
  Reply stop_plan(Call& call);
  Reply get_progress(Call& call);
  Reply post_reassignments(Call& call);
  Status status();
  kafka::Milliseconds step();
  void advance_plan(kafka::Rebalance& rebalance);
  void remove_throttle(kafka::Admin& user);

  std::mutex work_mutex_;  // held during requests to the cluster; taken before status_mutex_
  std::optional<kafka::Rebalance> rebalance_;
  std::optional<Operator> plan_user_;      // set together with rebalance_
  std::optional<Operator> throttle_user_;  // set while a throttle is still to be removed
  Instant next_step_;                      // none runs earlier
  Instant throttled_at_;

  std::mutex status_mutex_;
  Status status_;

  kafka::Task task_;  // last: its step uses all of the above
};

}  // namespace highwater::console
