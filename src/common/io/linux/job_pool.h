// Runs the jobs of one core's loop side by side, in any order. Threads start on demand, and all but one end when idle.
// As with Background, the loop runs a job itself if the system allows no thread, or after stop().
#pragma once

#include <pthread.h>

#include <cstddef>
#include <deque>
#include <memory>
#include <mutex>
#include <vector>

#include "common/io/linux/background.h"
#include "common/io/linux/idle_threads.h"

namespace highwater::io {

class JobPool {
 public:
  // `niceness` is added to that of the loop's thread.
  JobPool(Inbox& inbox, const char* name, std::size_t threads_max, int niceness = 0)
      : inbox_(&inbox), name_(name), threads_max_(threads_max), niceness_(niceness) {}
  ~JobPool() { stop(); }
  JobPool(const JobPool&) = delete;
  JobPool& operator=(const JobPool&) = delete;

  void submit(std::unique_ptr<Job> job);
  // Jobs that have not finished. The caller limits them.
  std::size_t under_way() const { return under_way_; }
  // Runs what is queued to the end, then joins.
  void stop();

 private:
  static void* enter(void* self);
  void work();
  void run(std::unique_ptr<Job> job);

  Inbox* inbox_;
  const char* name_;
  std::size_t threads_max_;
  int niceness_;
  std::size_t under_way_ = 0;
  std::mutex mutex_;  // guards the rest; IdleThreads needs this type
  std::deque<std::unique_ptr<Job>> queue_;
  std::vector<pthread_t> threads_;
  IdleThreads idle_;
  bool is_stopping_ = false;
};

}  // namespace highwater::io
