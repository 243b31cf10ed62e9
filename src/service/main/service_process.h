// A process that runs services until a signal arrives. Create it before any thread.
//
// If their clusters are gone after that signal, the process exits without completing the stop, whose commits and
// requests would only time out one after another. That loses nothing, since every service must survive a crash.
#pragma once

#include <atomic>
#include <list>

#include "common/io/linux/memory_governor.h"
#include "common/program/daemon/log_writer.h"
#include "common/program/daemon/signals.h"
#include "common/program/daemon/supervisor.h"
#include "service/host/cluster_watch.h"
#include "service/host/service_host.h"

namespace highwater::services {

inline constexpr int bad_configuration_status = 78;

class ServiceProcess final : private program::SignalListener {
 public:
  explicit ServiceProcess(const program::LogOptions& log);
  // Stops the services in reverse order.
  ~ServiceProcess();

  // Prints the errors, and returns 0 or the exit status for them.
  int start(const ServiceSpec& spec, Launch launch);
  // Until each has passed the check of /readyz. False if a signal or a failure comes first.
  bool wait_until_ready();
  // Returns the exit status after a signal, or when all services have failed.
  int run();
  void print(std::string_view text) { log_.write_plain(text); }

 private:
  struct Hosted {
    std::atomic<bool> has_failed = false;
    std::unique_ptr<ServiceHost> host;
  };

  void on_stop_signal(int number) override;
  void on_quit() override {}
  void watch_clusters();
  [[noreturn]] void exit_without(const std::string& servers);

  program::Supervisor supervisor_;
  program::LogWriter log_;
  io::MemoryGovernor governor_{Logger(log_, "highwater.MemoryGovernor")};
  std::atomic<int> stop_signal_ = 0;
  std::atomic<int> exit_status_ = 0;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<NeededCluster> clusters_;  // under mutex_, as is the next
  std::unique_ptr<ClusterWatch> watch_;
  kafka::Result<kafka::Runtime> runtime_ = kafka::Runtime::open();  // on failure, each service tries and reports it
  std::list<Hosted> services_;
  program::SignalWatch signals_;
};

// Prints "highwater VERB: MESSAGE" on stderr.
void print_error(std::string_view verb, std::string_view message);

}  // namespace highwater::services
