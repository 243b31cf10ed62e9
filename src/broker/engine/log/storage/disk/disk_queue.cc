#include "broker/engine/log/storage/disk/disk_queue.h"

#include <utility>

namespace highwater::engine {

namespace {

constexpr Duration load_report_interval = Duration::from_ms(10);

}  // namespace

DiskQueue::Ticket::Ticket(DiskQueue& queue, std::uint64_t bytes) : queue_(queue) {
  const std::lock_guard lock(queue_.shared_->mutex_);
  id_ = queue_.shared_->scheduler_.add(queue_.reactor_.now(), queue_.owner_, bytes);
}

DiskQueue::Ticket::~Ticket() {
  queue_.waiting_.erase(id_);
  queue_.reactor_.request_turn_end(queue_);
  const std::lock_guard lock(queue_.shared_->mutex_);
  queue_.shared_->scheduler_.remove(queue_.reactor_.now(), id_);
}

io::Future<disk::Route> DiskQueue::Ticket::wait() {
  auto [promise, future] = queue_.reactor_.make_future<disk::Route>();
  granted_ = std::move(promise);
  queue_.waiting_.emplace(id_, this);
  queue_.reactor_.request_turn_end(queue_);
  return std::move(future);
}

void DiskQueue::Ticket::resize(std::uint64_t bytes) {
  queue_.reactor_.request_turn_end(queue_);
  const std::lock_guard lock(queue_.shared_->mutex_);
  queue_.shared_->scheduler_.resize(queue_.reactor_.now(), id_, bytes);
}

DiskQueue::DiskQueue(io::Reactor& reactor, std::shared_ptr<SharedScheduler> shared)
    : reactor_(reactor), shared_(std::move(shared)), tasks_(reactor.ready()) {
  const std::lock_guard lock(shared_->mutex_);
  owner_ = shared_->queues_.size();
  shared_->queues_.push_back(this);
}

DiskQueue::~DiskQueue() {
  const std::lock_guard lock(shared_->mutex_);
  shared_->queues_[owner_] = nullptr;
}

void DiskQueue::note_durable(std::uint64_t bytes, Duration latency) {
  finished_.add(bytes, latency);
  if (reactor_.now() >= report_at_) reactor_.request_turn_end(*this);
}

io::Future<io::Done> DiskQueue::admit_background(std::uint64_t bytes) {
  const Instant now = reactor_.now();
  const std::lock_guard lock(shared_->mutex_);
  const Instant due = shared_->scheduler_.admit_background(now, bytes);
  return due <= now ? io::Future<io::Done>::ready({}) : reactor_.sleep_until(due);
}

void DiskQueue::at_turn_end() {
  const Instant now = reactor_.now();
  report_at_ = now + load_report_interval;
  Instant due;
  {
    const std::lock_guard lock(shared_->mutex_);
    disk::Scheduler& scheduler = shared_->scheduler_;
    scheduler.observe(now, std::exchange(finished_, {}));
    has_backlog_ = scheduler.has_backlog();
    const disk::Round round = scheduler.next_round(now);
    if (!round.grants.empty()) send_grants(round.grants);
    due = round.ask_again;
  }
  if (due >= timer_) return;
  timer_ = due;
  tasks_.spawn(ask_again_at(due));
}

// With the mutex, which keeps the other queues and their reactors alive.
void DiskQueue::send_grants(const std::vector<disk::Grant>& grants) {
  std::map<std::size_t, std::vector<disk::Grant>> by_owner;
  for (const disk::Grant& grant : grants) by_owner[grant.owner].push_back(grant);
  for (auto& [owner, own] : by_owner) {
    DiskQueue* const queue = shared_->queues_[owner];
    if (queue == this) {
      receive(own);
    } else if (queue != nullptr) {
      queue->reactor_.post([weak = std::weak_ptr(queue->self_), sent = std::move(own)] {
        if (const auto alive = weak.lock()) (*alive)->receive(sent);
      });
    }
  }
}

void DiskQueue::receive(const std::vector<disk::Grant>& grants) {
  for (const disk::Grant& grant : grants)
    if (const auto ticket = waiting_.extract(grant.id)) ticket.mapped()->granted_.complete(grant.route);
}

io::Task<void> DiskQueue::ask_again_at(Instant due) {
  co_await reactor_.sleep_until(due);
  if (timer_ != due) co_return;
  timer_ = Instant::never();
  reactor_.request_turn_end(*this);
}

}  // namespace highwater::engine
