// A reactor on a thread of its own. Everything that lives there is made and destroyed by call(). Signals are blocked on
// that thread: they belong to the others.
#pragma once

#include <functional>
#include <memory>

#include "common/io/linux/linux_reactor.h"

namespace highwater::io {

class ReactorThread {
 public:
  // `name` is what the operating system shows: at most 15 characters. Null when the system allows no further thread.
  static std::unique_ptr<ReactorThread> start(std::unique_ptr<LinuxReactor> reactor, const char* name);
  // Stops the reactor and joins the thread. Whatever lives there must be gone.
  ~ReactorThread();
  ReactorThread(const ReactorThread&) = delete;
  ReactorThread& operator=(const ReactorThread&) = delete;

  LinuxReactor& reactor() { return *reactor_; }
  // Runs `work` there and waits for its end. Not from that thread.
  void call(std::move_only_function<void()> work);
  bool is_current() const;

 private:
  ReactorThread(std::unique_ptr<LinuxReactor> reactor, const char* name) : reactor_(std::move(reactor)), name_(name) {}
  static void* enter(void* self);

  std::unique_ptr<LinuxReactor> reactor_;
  const char* name_;
  unsigned long thread_ = 0;  // pthread_t
};

}  // namespace highwater::io
