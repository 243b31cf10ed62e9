#include "common/io/linux/identity/blocking_worker.h"

#include "common/foundation/base/allocator.h"
#include "common/io/linux/start_thread.h"

namespace highwater::io {

// Lives in the awaiting coroutine, which may be destroyed at any time, and its reactor after it.
struct BlockingWorker::Waiter {
  BlockingWorker& worker;
  Reactor& reactor;
  Promise<Done> promise;
  std::uint64_t job = 0;
  std::shared_ptr<Waiter*> handle = std::make_shared<Waiter*>(this);  // cleared under the mutex

  ~Waiter() {
    const std::lock_guard lock(worker.mutex_);
    *handle = nullptr;
    worker.queue_.erase(job);
  }
};

BlockingWorker::~BlockingWorker() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  if (thread_) pthread_join(*thread_, nullptr);
}

Task<void> BlockingWorker::run(Reactor& reactor, Work work) {
  auto [promise, done] = reactor.make_future<Done>();
  Waiter waiter{*this, reactor, std::move(promise)};
  waiter.job = enqueue([this, handle = waiter.handle, work = std::move(work)]() mutable {
    work();
    const std::lock_guard lock(mutex_);
    if (*handle == nullptr) return;
    (*handle)->reactor.post([handle] {
      if (*handle != nullptr) (*handle)->promise.complete({});
    });
  });
  co_await std::move(done);
}

std::uint64_t BlockingWorker::enqueue(Work work) {
  const std::lock_guard lock(mutex_);
  if (!thread_ && !start_thread()) {
    work();  // the system allows no further thread: slower, but done
    return 0;
  }
  queue_.emplace(++last_job_, std::move(work));
  changed_.notify_one();
  return last_job_;
}

bool BlockingWorker::start_thread() {
  const auto enter = [](void* self) -> void* {
    static_cast<BlockingWorker*>(self)->loop();
    return nullptr;
  };
  pthread_t thread{};
  if (io::start_thread(thread, enter, this)) thread_ = thread;
  return thread_.has_value();
}

void BlockingWorker::loop() {
  pthread_setname_np(pthread_self(), name_);
  disable_thread_cache();
  for (;;) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return stopping_ || !queue_.empty(); });
    if (stopping_) return;
    auto job = queue_.extract(queue_.begin());
    lock.unlock();
    job.mapped()();
  }
}

}  // namespace highwater::io
