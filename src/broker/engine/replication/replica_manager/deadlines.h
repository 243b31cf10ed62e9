// The deadlines of many requests on one reactor timer. Equal deadlines fire in insertion order (rule L5). Requests of
// the same loop iteration usually share a deadline, so setting or withdrawing one is a linked-list operation.
#pragma once

#include <cstddef>
#include <map>
#include <vector>

#include "common/foundation/base/time.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

// Embedded in its request. The destructor withdraws it.
class Deadline {
 public:
  virtual void on_deadline() = 0;
  void withdraw();

 protected:
  Deadline() = default;
  ~Deadline() { withdraw(); }
  Deadline(const Deadline&) = delete;
  Deadline& operator=(const Deadline&) = delete;

 private:
  friend class Deadlines;
  // The deadlines of one instant, in insertion order.
  struct Bucket {
    Deadline* first = nullptr;
    Deadline* last = nullptr;
  };

  class Deadlines* set_in_ = nullptr;
  Bucket* bucket_ = nullptr;
  Instant at_;
  Deadline* previous_ = nullptr;
  Deadline* next_ = nullptr;
};

// Outlives the deadlines that are set in it.
class Deadlines {
 public:
  explicit Deadlines(io::Reactor& reactor) : reactor_(reactor), tasks_(reactor.ready()) {}

  // Calls deadline.on_deadline() once, when it has passed.
  void set(Instant at, Deadline& deadline);
  std::size_t timers() const { return tasks_.size(); }

 private:
  friend class Deadline;
  void remove(Deadline& deadline);
  void arm(Instant at);
  io::Task<void> wait_until(Instant deadline);

  io::Reactor& reactor_;
  std::map<Instant, Deadline::Bucket> waiting_;
  Deadline* newest_ = nullptr;  // the most recent one, unless it was withdrawn
  std::vector<Instant> armed_;  // of the running timers, the earliest last
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
