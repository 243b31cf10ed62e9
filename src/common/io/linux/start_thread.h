// Starts the threads of this layer, which leave signals to the program's own threads.
#pragma once

#include <pthread.h>
#include <signal.h>

#include <initializer_list>

namespace highwater::io {

// False if the system has no thread left. The signals of faults stay unblocked, or the kernel would end the process
// without running their handler.
inline bool start_thread(pthread_t& thread, void* (*function)(void*), void* argument) {
  sigset_t blocked;
  sigset_t before;
  sigfillset(&blocked);
  for (const int fault : {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP}) sigdelset(&blocked, fault);
  pthread_sigmask(SIG_SETMASK, &blocked, &before);
  const bool started = pthread_create(&thread, nullptr, function, argument) == 0;
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return started;
}

}  // namespace highwater::io
