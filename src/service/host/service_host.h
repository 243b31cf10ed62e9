// Runs one service: builds its Context from the settings, starts it and stops it.
#pragma once

#include <functional>

#include "service/host/cluster_watch.h"
#include "service/host/service.h"

namespace highwater::services {

struct Launch {
  Properties properties;
  std::string invoked_as;
  std::vector<std::string> extra_files;
  LogSink* log = &silent_log_sink();
  std::function<void()> on_failure;       // after Context::fail(), on any thread
  std::optional<kafka::Runtime> runtime;  // nothing: the service opens its own
};

struct StartError {
  bool is_bad_configuration = false;
  std::vector<std::string> messages;
};

class ServiceHost {
 public:
  static Result<std::unique_ptr<ServiceHost>, StartError> start(const ServiceSpec& spec, Launch launch);
  // Stops the service.
  virtual ~ServiceHost() = default;

  // Reloads certificates and the password file, and expires logins. Call it about once a second.
  virtual void maintain() = 0;
  // As /readyz, so it waits for the cluster.
  virtual bool is_ready() = 0;
  // The clusters that a complete stop needs.
  virtual std::vector<NeededCluster> clusters() const = 0;
};

}  // namespace highwater::services
