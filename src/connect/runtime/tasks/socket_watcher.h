// Wakes idle tasks when their sockets become readable, with one thread for all of them. Thread-safe.
#pragma once

#include <pthread.h>

#include <functional>
#include <map>
#include <mutex>

#include "common/io/linux/descriptor.h"

namespace highwater::connect {

class SocketWatcher {
 public:
  ~SocketWatcher();

  // Calls `wake` once, on the watcher's thread. Closing the socket ends the watch. False if the kernel refuses.
  bool watch(int socket, std::function<void()> wake);

 private:
  bool start();
  void run();

  std::mutex mutex_;
  std::map<int, std::function<void()>> wakers_;  // by socket; that of a closed one stays until its number is reused
  io::Descriptor epoll_;                         // both are valid while the thread runs, which the first watch starts
  io::Descriptor stop_;
  pthread_t thread_{};
  bool is_running_ = false;
};

}  // namespace highwater::connect
