// What the handles, clients and tasks of one Runtime share. Thread-safe.
#pragma once

#include <highwater/runtime.h>

#include <atomic>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "client/cluster/cluster.h"
#include "common/io/linux/reactor_thread.h"

namespace highwater::io {
class Resolver;
}

namespace highwater::kafka {

class TaskPool;

// With its own resolver if `resolver` is null.
Result<std::unique_ptr<io::ReactorThread>> start_event_loop(std::shared_ptr<io::Resolver> resolver);

struct SharedLoop {
  struct KnownCluster {
    std::vector<io::Address> bootstrap;
    std::weak_ptr<client::SharedCluster> shared;
  };

  // On the loop. Null for options without an identity.
  std::shared_ptr<client::SharedCluster> cluster_for(const client::ClusterOptions& options);
  // On the loop, after a client has left.
  void forget_unused_clusters();

  std::atomic<std::size_t> clients = 0;
  std::map<std::string, KnownCluster> clusters;  // by identity
  std::unique_ptr<io::ReactorThread> thread;
};

class RuntimeBody {
 public:
  static Result<std::shared_ptr<RuntimeBody>> start(const RuntimeOptions& options);
  static const std::shared_ptr<RuntimeBody>& of(const Runtime& runtime) { return runtime.body_; }
  RuntimeBody(const RuntimeBody&) = delete;
  RuntimeBody& operator=(const RuntimeBody&) = delete;

  const std::shared_ptr<TaskPool>& pool() const { return pool_; }
  SharedLoop& least_used_loop();
  bool is_on_a_loop() const;
  std::size_t clients() const;
  std::span<SharedLoop> loops() { return loops_; }

  // Clients without a client.id get the program's name. Only services ask for that, because quotas apply by client id.
  std::atomic<bool> names_clients = false;

 private:
  explicit RuntimeBody(std::size_t loops) : loops_(loops) {}
  ~RuntimeBody();
  static void destroy(RuntimeBody* body);

  std::vector<SharedLoop> loops_;
  std::shared_ptr<TaskPool> pool_;  // wakers keep the object, but not its threads
};

}  // namespace highwater::kafka
