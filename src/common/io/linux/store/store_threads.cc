#include "common/io/linux/store/store_threads.h"

#include <fmt/core.h>
#include <pthread.h>

#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <optional>
#include <vector>

#include "common/io/linux/idle_threads.h"
#include "common/io/linux/start_thread.h"

namespace highwater::io {

// Outlives the reactor if a thread hangs.
struct StoreThreads::Shared : std::enable_shared_from_this<Shared> {
  struct Job {
    std::uint64_t id;  // 0: nobody waits
    std::move_only_function<void()> work;
  };
  struct Queue {
    StoreLane lane;
    const char* thread_name;
    std::size_t threads_max = 1;
    std::size_t threads = 0;
    std::deque<Job> jobs;
    IdleThreads idle;
  };
  struct Start {
    std::shared_ptr<Shared> shared;
    Queue* queue;
  };

  Queue& queue(StoreLane lane) { return queues[static_cast<std::size_t>(lane)]; }

  // False if the lane has no thread and the system allows none.
  bool push(Queue& queue, Job job) {
    std::unique_lock lock(mutex);
    if (queue.idle.empty() && queue.threads < queue.threads_max) add_thread(queue);
    if (queue.threads == 0) return false;
    queue.jobs.push_back(std::move(job));
    queue.idle.wake_one(std::move(lock));
    return true;
  }

  void add_thread(Queue& queue) {
    auto* start = new Start{shared_from_this(), &queue};
    pthread_t thread{};
    if (!start_thread(thread, enter, start)) return delete start;
    threads.push_back(thread);
    ++queue.threads;
    ++running;
  }

  static void* enter(void* argument) {
    const std::unique_ptr<Start> start(static_cast<Start*>(argument));
    pthread_setname_np(pthread_self(), start->queue->thread_name);
    start->shared->serve(*start->queue);
    return nullptr;
  }

  void serve(Queue& queue) {
    std::unique_lock lock(mutex);
    for (bool is_needed = true; !stop.stop_requested() || !queue.jobs.empty();) {
      if (queue.jobs.empty()) {
        // The last thread of a lane stays, for clean_up().
        if (!is_needed && queue.threads > 1) return retire(queue, std::move(lock));
        is_needed = queue.idle.wait(lock, queue.threads);
        continue;
      }
      is_needed = true;
      Job job = std::move(queue.jobs.front());
      queue.jobs.pop_front();
      activity->begin(queue.lane, job.id);
      lock.unlock();
      if (!stop.stop_requested()) job.work();
      activity->end();  // first, so that an abandoned upload can still be aborted
      job.work = nullptr;
      if (job.id != 0) report(job.id);
      lock.lock();
    }
    --running;
    thread_ended.notify_all();
  }

  // Each thread that ends early joins the one before it, and the destructor joins the last.
  void retire(Queue& queue, std::unique_lock<std::mutex> lock) {
    --queue.threads;
    --running;
    const std::optional<pthread_t> previous = std::exchange(retired, pthread_self());
    if (previous) std::erase(threads, *previous);
    lock.unlock();
    if (previous) pthread_join(*previous, nullptr);
  }

  void report(std::uint64_t id) {
    const std::scoped_lock lock(owner_mutex);
    if (owner == nullptr) return;
    owner->reactor_.post([self = shared_from_this(), id] {
      if (self->owner != nullptr) self->owner->finish(id);
    });
  }

  const std::shared_ptr<StoreActivity> activity = std::make_shared<StoreActivity>();

  std::mutex owner_mutex;
  StoreThreads* owner = nullptr;  // written on the reactor, under `owner_mutex`

  std::mutex mutex;  // guards the rest
  std::stop_source stop;
  std::array<Queue, 3> queues{
      {{StoreLane::read, "store-read"}, {StoreLane::write, "store-write"}, {StoreLane::compute, "store-compute"}}};
  std::vector<pthread_t> threads;  // those that serve, and `retired`
  std::optional<pthread_t> retired;
  std::size_t running = 0;
  std::condition_variable thread_ended;
};

StoreThreads::StoreThreads(Reactor& reactor, Duration timeout, const std::string& advice,
                           std::array<std::size_t, 3> threads)
    : reactor_(reactor),
      timeout_(timeout),
      timeout_text_(fmt::format("timed out after {} ms without progress{}", timeout.ms(), advice)),
      shared_(std::make_shared<Shared>()),
      expiry_(reactor.ready()) {
  shared_->owner = this;
  for (std::size_t lane = 0; lane < threads.size(); ++lane) shared_->queues[lane].threads_max = threads[lane];
}

// A request to S3 notices the stop within 100 ms. Waiting for it keeps it out of the libraries' exit handlers.
StoreThreads::~StoreThreads() {
  {
    const std::scoped_lock lock(shared_->owner_mutex);
    shared_->owner = nullptr;
  }
  std::unique_lock lock(shared_->mutex);
  shared_->stop.request_stop();
  for (Shared::Queue& queue : shared_->queues) queue.idle.wake_all();
  const bool have_ended =
      shared_->thread_ended.wait_for(lock, std::chrono::milliseconds(300), [this] { return shared_->running == 0; });
  lock.unlock();
  for (const pthread_t thread : shared_->threads) {
    if (have_ended) {
      pthread_join(thread, nullptr);
    } else {
      pthread_detach(thread);
    }
  }
}

void StoreThreads::clean_up(StoreLane lane, std::move_only_function<void()> work) {
  shared_->push(shared_->queue(lane), {0, std::move(work)});
}

std::stop_token StoreThreads::cancellation() const { return shared_->stop.get_token(); }

std::shared_ptr<StoreActivity> StoreThreads::activity() const { return shared_->activity; }

void StoreThreads::submit(StoreLane lane, std::move_only_function<void()> work, Completion complete) {
  const std::uint64_t id = ++last_id_;
  if (requests_.size() >= requests_max) return complete("too many requests are waiting for the object store");
  if (!shared_->push(shared_->queue(lane), {id, std::move(work)}))
    return complete("cannot create a thread; raise the process limit (ulimit -u, or pids of the container)");
  const Instant deadline = reactor_.now() + timeout_;
  deadlines_.emplace(deadline, id);
  requests_.emplace(id, Request{lane, deadline, std::move(complete)});
  if (expiry_.size() == 0) expiry_.spawn(expire());
}

void StoreThreads::finish(std::uint64_t id) {
  auto request = requests_.extract(id);
  if (!request) return;
  deadlines_.erase({request.mapped().deadline, id});
  request.mapped().complete(nullptr);
}

void StoreThreads::abandon(std::uint64_t id, const char* reason) {
  auto request = requests_.extract(id);
  if (!request) return;
  deadlines_.erase({request.mapped().deadline, id});
  {
    const std::scoped_lock lock(shared_->mutex);
    std::erase_if(shared_->queue(request.mapped().lane).jobs, [&](const Shared::Job& job) { return job.id == id; });
  }
  shared_->activity->abandon(id);
  request.mapped().complete(reason);
}

// A new request's deadline is after all others, so it need not end the sleep.
Task<void> StoreThreads::expire() {
  while (!deadlines_.empty()) {
    if (const Instant deadline = deadlines_.begin()->first; deadline > reactor_.now()) {
      co_await reactor_.sleep_until(deadline);
      continue;
    }
    const std::uint64_t id = deadlines_.extract(deadlines_.begin()).value().second;
    Request& request = requests_.at(id);
    request.deadline = shared_->activity->last_progress(request.lane, id) + timeout_;
    deadlines_.emplace(request.deadline, id);
    if (request.deadline <= reactor_.now()) abandon(id, timeout_text_.c_str());
  }
}

}  // namespace highwater::io
