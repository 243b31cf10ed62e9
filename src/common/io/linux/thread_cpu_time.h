// The CPU time that a thread has used since it started.
#pragma once

#include <pthread.h>

#include <ctime>

#include "common/foundation/base/time.h"

namespace highwater::io {

// The thread must not have been joined. 0 if it has ended.
inline Duration thread_cpu_time(pthread_t thread) {
  clockid_t clock{};
  timespec used{};
  if (pthread_getcpuclockid(thread, &clock) == 0) clock_gettime(clock, &used);
  return Duration::from_seconds(used.tv_sec) + Duration{used.tv_nsec};
}

}  // namespace highwater::io
