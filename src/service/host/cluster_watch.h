// Notices that a cluster is gone: neither its bootstrap servers nor the brokers that the runtime's clients know have
// responded for three seconds. It does not log in, so it does not depend on an identity provider.
#pragma once

#include <highwater/client.h>
#include <highwater/runtime.h>

#include <functional>
#include <memory>

namespace highwater::services {

class ClusterWatch {
 public:
  // `on_gone` is called at most once, on the watch's own thread, and never after its destruction.
  static kafka::Result<std::unique_ptr<ClusterWatch>> start(const kafka::Config& config, const kafka::Runtime& runtime,
                                                            std::function<void()> on_gone);
  virtual ~ClusterWatch() = default;
};

}  // namespace highwater::services
