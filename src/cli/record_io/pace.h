// Sends at most so many records a second, evenly. Kafka: ThroughputThrottler.
#pragma once

#include <cstdint>

#include "common/io/reactor.h"

namespace highwater::tools {

class Pace {
 public:
  // A rate that is not above 0 is none.
  Pace(io::Reactor& reactor, double rate) : reactor_(&reactor), rate_(rate), start_(reactor.now()) {}

  // After each record, until the next one may go.
  io::Task<void> wait();

 private:
  io::Reactor* reactor_;
  double rate_;
  Instant start_;
  std::uint64_t sent_ = 0;
};

}  // namespace highwater::tools
