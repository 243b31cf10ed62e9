#include "common/http/server/thread_pool.h"

#include <condition_variable>
#include <deque>
#include <list>
#include <map>
#include <mutex>
#include <system_error>
#include <thread>
#include <vector>

#include "common/http/server/usage.h"

namespace highwater::http {

struct ThreadPool::State {
  struct User {
    std::size_t active = 0;  // jobs in `queue` or running; from 1 to user_threads_max
    std::list<Job> held;     // empty unless `active` is at its maximum
  };
  using Users = std::map<std::string, User>;
  struct Entry {
    Job job;
    Users::iterator user;  // users.end() for none
  };

  std::size_t capacity() const { return threads_max + waiting + spare; }

  // `count` is `waiting` or `spare`.
  bool raise(std::size_t& count) {
    const std::lock_guard lock(mutex);
    if (joining || count >= WaitScope::per_pool_max) return false;
    ++count;
    start_thread_if_needed(active);  // if that fails, the queue waits for a running job
    changed.notify_one();
    return true;
  }

  void lower(std::size_t& count) {
    const std::lock_guard lock(mutex);
    --count;
  }

  void work() {
    of_this_thread = this;
    std::unique_lock lock(mutex);
    for (;;) {
      changed.wait(lock, [this] { return joining || (!queue.empty() && running < capacity()); });
      if (queue.empty()) return;
      Entry entry = std::move(queue.front());
      queue.pop_front();
      ++running;
      lock.unlock();
      entry.job();
      entry.job = nullptr;
      lock.lock();
      finish(entry.user);
    }
  }

  void finish(Users::iterator user) {
    --running;
    --unfinished;
    if (user != users.end() && !user->second.held.empty()) {
      queue.push_back({std::move(user->second.held.front()), user});
      return user->second.held.pop_front();
    }
    --active;
    if (user != users.end() && --user->second.active == 0) users.erase(user);
  }

  bool start_thread_if_needed(std::size_t jobs) {
    if (jobs <= threads.size() || threads.size() >= capacity()) return true;
    try {
      threads.emplace_back([this] { work(); });
    } catch (const std::system_error&) {
      return false;
    }
    return true;
  }

  static inline thread_local State* of_this_thread = nullptr;

  std::size_t threads_max, queued_max, user_threads_max, user_queued_max;
  std::mutex mutex;
  std::condition_variable changed;
  std::deque<Entry> queue;
  Users users;
  std::size_t active = 0;      // jobs in `queue` or running
  std::size_t unfinished = 0;  // these and the held ones
  std::size_t running = 0;
  std::size_t waiting = 0;  // of the running jobs, in a WaitScope
  std::size_t spare = 0;
  bool joining = false;
  std::vector<std::jthread> threads;
};

ThreadPool::ThreadPool(std::size_t threads_max, std::size_t queued_max, std::size_t user_percent)
    : state_(new State{threads_max, queued_max, user_share(threads_max, user_percent),
                       queued_max == 0 ? 0 : user_share(queued_max, user_percent)}) {}

ThreadPool::~ThreadPool() { join(); }

Result<void, Rejection> ThreadPool::submit(Job job, const std::string& user) {
  State& state = *state_;
  std::unique_lock lock(state.mutex);
  if (state.joining || state.unfinished >= state.threads_max + state.queued_max)
    return std::unexpected(server_overloaded());
  auto own = state.users.find(user);
  if (own != state.users.end() && own->second.active >= state.user_threads_max) {
    if (own->second.held.size() >= state.user_queued_max) return std::unexpected(user_overloaded());
    own->second.held.push_back(std::move(job));
    ++state.unfinished;
    return {};
  }
  if (!state.start_thread_if_needed(state.active + 1)) return std::unexpected(server_overloaded());
  if (!user.empty()) {
    own = state.users.try_emplace(user).first;
    ++own->second.active;
  }
  ++state.active;
  ++state.unfinished;
  state.queue.push_back({std::move(job), own});
  lock.unlock();
  state.changed.notify_one();
  return {};
}

void ThreadPool::join() {
  {
    const std::lock_guard lock(state_->mutex);
    state_->joining = true;
  }
  state_->changed.notify_all();
  state_->threads.clear();
}

SpareThreads ThreadPool::spare_threads() const {
  return [weak = std::weak_ptr(state_)]() -> std::shared_ptr<void> {
    const std::shared_ptr<State> state = weak.lock();
    if (!state || !state->raise(state->spare)) return nullptr;
    return {state.get(), [state](void*) { state->lower(state->spare); }};
  };
}

WaitScope::WaitScope() : pool_(ThreadPool::State::of_this_thread) {
  if (pool_ != nullptr && !pool_->raise(pool_->waiting)) pool_ = nullptr;
}

WaitScope::~WaitScope() {
  if (pool_ != nullptr) pool_->lower(pool_->waiting);
}

}  // namespace highwater::http
