// Limits how many logs a node compacts at the same time to log.cleaner.threads, whichever cores own the logs. Kafka has
// that many threads for all its logs. Owned by core 0 (rule S1).
#pragma once

#include <cstddef>
#include <vector>

#include "broker/engine/routing/cores.h"

namespace highwater::engine {

class CleanerSlots {
 public:
  // Sets the number of slots; zero counts as one. A lower limit does not interrupt running passes.
  void allow(std::size_t count);
  // Replies when the caller has a slot, dirtiest log first. The caller releases it with end().
  void begin(double dirty_ratio, Reply<io::Done> reply);
  void end();

 private:
  struct Waiter {
    double dirty_ratio;
    Reply<io::Done> reply;
  };
  void grant();

  std::size_t allowed_ = 1;
  std::size_t taken_ = 0;
  std::vector<Waiter> waiters_;
};

// Calls the CleanerSlots on core 0 from any core. One per core.
class CleanerSlotsProxy {
 public:
  CleanerSlotsProxy(Cores& cores, CoreIndex self, CleanerSlots& slots) : cores_(cores), self_(self), slots_(slots) {}

  // All cores receive the same settings, so only core 0 applies them.
  void allow(std::size_t count) {
    if (self_ == 0) slots_.allow(count);
  }
  io::Future<io::Done> begin(double dirty_ratio) {
    return cores_.call<io::Done>(self_, 0, [&target = slots_, dirty_ratio](Reply<io::Done> reply) {
      target.begin(dirty_ratio, std::move(reply));
    });
  }
  void end() {
    cores_.post(0, [&target = slots_] { target.end(); });
  }

 private:
  Cores& cores_;
  CoreIndex self_;
  CleanerSlots& slots_;
};

}  // namespace highwater::engine
