#include "common/io/linux/reactor_thread.h"

#include <pthread.h>

#include <latch>

#include "common/io/linux/start_thread.h"

namespace highwater::io {

void* ReactorThread::enter(void* self) {
  const auto* thread = static_cast<ReactorThread*>(self);
  pthread_setname_np(pthread_self(), thread->name_);
  thread->reactor_->run();
  return nullptr;
}

std::unique_ptr<ReactorThread> ReactorThread::start(std::unique_ptr<LinuxReactor> reactor, const char* name) {
  std::unique_ptr<ReactorThread> started(new ReactorThread(std::move(reactor), name));
  const bool runs = start_thread(started->thread_, enter, started.get());
  if (!runs) started->thread_ = 0;
  return runs ? std::move(started) : nullptr;
}

ReactorThread::~ReactorThread() {
  if (thread_ == 0) return;
  reactor_->stop();
  pthread_join(thread_, nullptr);
}

void ReactorThread::call(std::move_only_function<void()> work) {
  std::latch done(1);
  reactor_->post([&work, &done] {
    work();
    done.count_down();
  });
  done.wait();
}

bool ReactorThread::is_current() const { return pthread_equal(thread_, pthread_self()) != 0; }

}  // namespace highwater::io
