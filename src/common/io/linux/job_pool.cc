#include "common/io/linux/job_pool.h"

#include <sys/resource.h>

#include <utility>

#include "common/foundation/base/allocator.h"
#include "common/io/linux/start_thread.h"

namespace highwater::io {

void JobPool::submit(std::unique_ptr<Job> job) {
  std::unique_lock lock(mutex_);
  if (is_stopping_) return job->run();
  ++under_way_;
  pthread_t thread{};
  if (idle_.empty() && threads_.size() < threads_max_ && start_thread(thread, &JobPool::enter, this))
    threads_.push_back(thread);
  if (threads_.empty()) return run(std::move(job));
  queue_.push_back(std::move(job));
  idle_.wake_one(std::move(lock));
}

void JobPool::stop() {
  std::unique_lock lock(mutex_);
  is_stopping_ = true;
  idle_.wake_all();
  const std::vector<pthread_t> threads = std::exchange(threads_, {});
  lock.unlock();
  for (const pthread_t thread : threads) pthread_join(thread, nullptr);
}

void* JobPool::enter(void* self) {
  static_cast<JobPool*>(self)->work();
  return nullptr;
}

void JobPool::run(std::unique_ptr<Job> job) {
  job->run();
  inbox_->post([this, job = std::move(job)] {
    --under_way_;
    job->finish();
  });
}

void JobPool::work() {
  pthread_setname_np(pthread_self(), name_);
  disable_thread_cache();
  // On Linux this concerns only the calling thread.
  if (niceness_ != 0) ::setpriority(PRIO_PROCESS, 0, ::getpriority(PRIO_PROCESS, 0) + niceness_);
  std::unique_lock lock(mutex_);
  while (!queue_.empty() || !is_stopping_) {
    if (!queue_.empty()) {
      std::unique_ptr<Job> job = std::move(queue_.front());
      queue_.pop_front();
      lock.unlock();
      run(std::move(job));
      lock.lock();
    } else if (!idle_.wait(lock, threads_.size()) && threads_.size() > 1) {
      std::erase(threads_, pthread_self());
      pthread_detach(pthread_self());
      return;
    }
  }
}

}  // namespace highwater::io
