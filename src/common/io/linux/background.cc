#include "common/io/linux/background.h"

#include <chrono>

#include "common/foundation/base/allocator.h"
#include "common/io/linux/idle_threads.h"
#include "common/io/linux/start_thread.h"

namespace highwater::io {

namespace {

// Waking a thread costs more than a few reads from the page cache.
constexpr std::size_t jobs_per_helper = 32;
constexpr std::size_t helpers_max = 7;

}  // namespace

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
    queue_.push_back(std::move(job));
    if (helpers_.size() < helpers_max && queue_.size() >= jobs_per_helper * (helpers_.size() + 1) && needs_help())
      add_helper();
  }
  changed_.notify_one();
}

void Background::add_helper() {
  pthread_t helper{};
  if (io::start_thread(helper, &Background::enter_helper, this)) helpers_.push_back(helper);
}

void Background::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_one();
  help_needed_.notify_all();
  if (std::exchange(started_, false)) pthread_join(thread_, nullptr);
  for (const pthread_t helper : std::exchange(helpers_, {})) pthread_join(helper, nullptr);
}

void* Background::enter(void* self) {
  static_cast<Background*>(self)->loop();
  return nullptr;
}

void* Background::enter_helper(void* self) {
  static_cast<Background*>(self)->help();
  return nullptr;
}

bool Background::may_begin() const {
  return !queue_.empty() && !is_blocked_ && (running_ == 0 || queue_.front()->order() != Job::Order::exclusive);
}

bool Background::needs_help() const {
  return queue_.size() >= jobs_per_helper && may_begin() && queue_.front()->order() != Job::Order::exclusive;
}

void Background::run_next(std::unique_lock<std::mutex>& lock) {
  std::unique_ptr<Job> job = std::move(queue_.front());
  queue_.pop_front();
  const bool blocks = job->order() != Job::Order::shared;
  is_blocked_ = blocks;
  ++running_;
  const bool has_more = needs_help();
  lock.unlock();
  if (has_more) help_needed_.notify_one();
  job->run();
  inbox_->post([job = std::move(job)] { job->finish(); });
  lock.lock();
  --running_;
  if (blocks) is_blocked_ = false;
}

void Background::loop() {
  pthread_setname_np(pthread_self(), name_);
  disable_thread_cache();
  std::unique_lock lock(mutex_);
  for (;;) {
    changed_.wait(lock, [this] { return may_begin() || (stopping_ && queue_.empty()); });
    if (queue_.empty()) return;
    run_next(lock);
  }
}

void Background::help() {
  constexpr std::chrono::milliseconds idle_max(thread_idle_max.ms());
  pthread_setname_np(pthread_self(), name_);
  disable_thread_cache();
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    if (needs_help()) {
      run_next(lock);
      changed_.notify_one();  // the first thread may wait for the end of that job
    } else if (help_needed_.wait_for(lock, idle_max) == std::cv_status::timeout && !stopping_ && !needs_help()) {
      std::erase(helpers_, pthread_self());
      pthread_detach(pthread_self());
      return;
    }
  }
}

}  // namespace highwater::io
