// One client's place on an event loop, with its client::Cluster there, and how the program's threads use it. The loop
// is the client's own, or belongs to a Runtime and outlives the client.
//
// The owner destroys what it has put on the loop with call(), and then this object. Its functions that wait are
// blocking scopes.
#pragma once

#include <highwater/runtime.h>

#include <functional>
#include <memory>
#include <optional>
#include <semaphore>
#include <utility>

#include "client/cluster/cluster.h"
#include "common/io/linux/reactor_thread.h"
#include "common/io/task.h"

namespace highwater::kafka {

struct SharedLoop;

class Loop {
 public:
  using Work = std::move_only_function<void()>;

  // Without a runtime, it starts a thread. With one, the cluster shares metadata and connections with the clients of
  // the same ClusterOptions::identity.
  static Result<std::unique_ptr<Loop>> attach(client::ClusterOptions cluster, const Runtime* runtime);
  ~Loop();
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;

  io::LinuxReactor& reactor() { return thread_->reactor(); }
  // To be used on the loop only.
  client::Cluster& cluster() { return *cluster_; }
  // Whether the caller is this loop or another one of the same runtime, and so must not wait.
  bool is_current() const;

  // Runs `work` on the loop later, unless this object is gone by then. Never waits.
  void post(Work work);
  // Runs `work` on the loop and waits for its end.
  void call(Work work);
  // Runs a task there and waits for its result. Not from a loop.
  template <class T>
  T wait(io::Task<T> task) {
    std::optional<T> result;
    run(store(std::move(task), result));
    return std::move(*result);
  }

 private:
  Loop() = default;

  template <class T>
  static io::Task<void> store(io::Task<T> task, std::optional<T>& result) {
    result.emplace(co_await std::move(task));
  }
  void run(io::Task<void> task);

  std::shared_ptr<RuntimeBody> runtime_;  // either this, with its loop,
  SharedLoop* shared_ = nullptr;
  std::unique_ptr<io::ReactorThread> own_thread_;  // or this
  io::ReactorThread* thread_ = nullptr;
  std::shared_ptr<bool> is_attached_ = std::make_shared<bool>(true);  // these three live on the loop
  std::unique_ptr<client::Cluster> cluster_;
  std::unique_ptr<io::TaskGroup> tasks_;
};

}  // namespace highwater::kafka
