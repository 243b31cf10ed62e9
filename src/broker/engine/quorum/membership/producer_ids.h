// Allocates producer ids on one core, from blocks of 1000 that it prefetches from the controller. An id is never
// reused, even after a crash. Kafka: RPCProducerIdManager.
#pragma once

#include <cstdint>
#include <memory>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"
#include "common/io/future.h"

namespace highwater::api {
enum class ErrorCode : std::int16_t;
}
namespace highwater::io {
class Reactor;
}

namespace highwater::engine {

class ControllerChannel;

struct ProducerIdOwner {
  NodeId broker = no_node;
  BrokerEpoch epoch = -1;
};

class ProducerIds {
 public:
  ProducerIds(io::Reactor& own, ControllerChannel& channel);
  ~ProducerIds();
  ProducerIds(const ProducerIds&) = delete;
  ProducerIds& operator=(const ProducerIds&) = delete;

  // Call after each registration. Until then next() returns COORDINATOR_LOAD_IN_PROGRESS.
  void set_owner(ProducerIdOwner owner);
  io::Future<Result<ProducerId, api::ErrorCode>> next();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace highwater::engine
