// Starts the threads of this layer, which leave signals to the program's own threads.
#pragma once

#include <pthread.h>
#include <signal.h>

#include <initializer_list>
#include <utility>

#include "common/io/linux/signal_stack.h"

namespace highwater::io {

// False if the system has no thread left. The signals of faults stay unblocked, or the kernel would end the process
// without running their handler.
inline bool start_thread(pthread_t& thread, void* (*function)(void*), void* argument) {
  using Call = std::pair<void* (*)(void*), void*>;
  const auto enter = [](void* passed) {
    const Call call = *static_cast<Call*>(passed);
    delete static_cast<Call*>(passed);
    const SignalStack stack;
    return call.first(call.second);
  };
  auto* const call = new Call(function, argument);
  sigset_t blocked;
  sigset_t before;
  sigfillset(&blocked);
  for (const int fault : {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP}) sigdelset(&blocked, fault);
  pthread_sigmask(SIG_SETMASK, &blocked, &before);
  const bool started = pthread_create(&thread, nullptr, enter, call) == 0;
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  if (!started) delete call;
  return started;
}

}  // namespace highwater::io
