#include "io/linux/background.h"

#include "foundation/base/check.h"
#include "io/linux/start_thread.h"

namespace highwater::io {

bool Background::full() {
  const std::lock_guard lock(mutex_);
  return queue_.size() >= limit_;
}

bool Background::start_thread() {
  started_ = io::start_thread(thread_, &Background::enter, this);
  return started_;
}

void Background::submit(std::unique_ptr<Job> job) {
  ++submitted_;
  if (stopping_) return job->run();
  if (!started_ && !start_thread()) {
    job->run();
    return inbox_->post([job = std::move(job)] { job->finish(); });
  }
  {
    const std::lock_guard lock(mutex_);
    HW_CHECK(queue_.size() < limit_);
    queue_.push_back(std::move(job));
  }
  changed_.notify_one();
}

void Background::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  if (std::exchange(started_, false)) pthread_join(thread_, nullptr);
}

void* Background::enter(void* self) {
  static_cast<Background*>(self)->loop();
  return nullptr;
}

void Background::loop() {
  pthread_setname_np(pthread_self(), name_);
  std::unique_lock lock(mutex_);
  for (;;) {
    changed_.wait(lock, [this] { return stopping_ || !queue_.empty(); });
    if (queue_.empty()) return;
    std::unique_ptr<Job> job = std::move(queue_.front());
    queue_.pop_front();
    lock.unlock();
    job->run();
    inbox_->post([job = std::move(job)] { job->finish(); });
    lock.lock();
  }
}

}  // namespace highwater::io
