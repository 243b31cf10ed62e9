#include "common/http/server/thread_pool.h"

#include <algorithm>
#include <deque>
#include <list>
#include <map>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "common/http/server/usage.h"
#include "common/io/linux/idle_threads.h"
#include "common/io/linux/signal_stack.h"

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
    std::unique_lock lock(mutex);
    if (joining || count >= WaitScope::per_pool_max) return false;
    ++count;
    start_thread_if_needed(active);  // if that fails, the queue waits for a running job
    idle.wake_one(std::move(lock));
    return true;
  }

  void lower(std::size_t& count) {
    const std::lock_guard lock(mutex);
    --count;
  }

  void work() {
    const io::SignalStack signal_stack;
    of_this_thread = this;
    std::unique_lock lock(mutex);
    for (bool is_needed = true; !joining || !queue.empty();) {
      if (!joining && (queue.empty() || running >= capacity())) {
        if (!is_needed && threads.size() > std::max<std::size_t>(active, 1)) return retire(std::move(lock));
        is_needed = idle.wait(lock, threads.size());
        continue;
      }
      is_needed = true;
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

  // Each thread that ends early joins the one before it, and join() joins the last.
  void retire(std::unique_lock<std::mutex> lock) {
    const auto own = std::ranges::find(threads, std::this_thread::get_id(), &std::jthread::get_id);
    const std::jthread previous = std::exchange(retired, std::move(*own));
    threads.erase(own);
    lock.unlock();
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
  io::IdleThreads idle;
  std::deque<Entry> queue;
  Users users;
  std::size_t active = 0;      // jobs in `queue` or running
  std::size_t unfinished = 0;  // these and the held ones
  std::size_t running = 0;
  std::size_t waiting = 0;  // of the running jobs, in a WaitScope
  std::size_t spare = 0;
  bool joining = false;
  std::vector<std::jthread> threads;
  std::jthread retired;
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
  state.idle.wake_one(std::move(lock));
  return {};
}

void ThreadPool::join() {
  {
    const std::lock_guard lock(state_->mutex);
    state_->joining = true;
    state_->idle.wake_all();
  }
  state_->threads.clear();
  state_->retired = {};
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
