#include "broker/engine/remote/storage/object_cache.h"

#include <algorithm>
#include <utility>

namespace highwater::engine {
namespace {

constexpr std::uint64_t entry_overhead = 256;
constexpr Duration expiry_interval = Duration::from_seconds(5);
// After this, the reader for which a part was prefetched counts as gone.
constexpr Duration unread_retention = Duration::from_seconds(30);

std::uint64_t charge(const CachedPart& part) { return part.memory_bytes + entry_overhead; }

}  // namespace

ObjectCache::ObjectCache(io::Reactor& reactor, std::uint64_t budget, Duration retention)
    : reactor_(reactor), budget_(budget), retention_(retention), tasks_(reactor.ready()) {}

io::Future<ObjectCache::Outcome> ObjectCache::get(const CacheKey& key, Source source) {
  if (const auto found = entries_.find(key); found != entries_.end()) {
    ++hits_;
    CachedPart part = found->second->part;
    erase(found->second);
    insert({key, part, reactor_.now(), true});
    return io::Future<Outcome>::ready(std::move(part));
  }
  ++misses_;
  std::shared_ptr<Load>& load = loads_[key];
  if (load == nullptr) {
    load = std::make_shared<Load>(key, std::move(source));
    waiting_.push_back(load);
  }
  auto [promise, future] = reactor_.make_future<Outcome>();
  std::erase_if(load->waiters, [](const io::Promise<Outcome>& waiter) { return !waiter.wanted(); });
  load->waiters.push_back(std::move(promise));
  start_waiting_loads();
  return std::move(future);
}

void ObjectCache::prefetch(const CacheKey& key, Source source) {
  if (!waiting_.empty() || loading_bytes_ + unread_.bytes + source.memory_bytes > budget_ / 2) return;
  if (entries_.contains(key) || loads_.contains(key)) return;
  auto load = std::make_shared<Load>(key, std::move(source));
  loads_[key] = load;
  tasks_.spawn(run(std::move(load)));
}

void ObjectCache::forget(const TopicPartition& partition, const Uuid& segment) {
  const CacheKey first{partition, segment, 0};
  const CacheKey last{partition, segment, UINT64_MAX};
  loads_.erase(loads_.lower_bound(first), loads_.upper_bound(last));
  for (auto at = entries_.lower_bound(first); at != entries_.end() && at->first <= last;) erase((at++)->second);
}

void ObjectCache::start_waiting_loads() {
  while (!waiting_.empty()) {
    const Load& next = *waiting_.front();
    const bool is_wanted = std::ranges::any_of(next.waiters, &io::Promise<Outcome>::wanted);
    if (is_wanted && loading_bytes_ > 0 && loading_bytes_ + next.source.memory_bytes > budget_ / 2) return;
    std::shared_ptr<Load> load = std::move(waiting_.front());
    waiting_.pop_front();
    if (is_wanted) {
      tasks_.spawn(run(std::move(load)));
    } else {
      unregister(*load);
    }
  }
}

io::Task<void> ObjectCache::run(std::shared_ptr<Load> load) {
  loading_bytes_ += load->source.memory_bytes;
  evict();
  const Outcome outcome = co_await load->source.load();
  loading_bytes_ -= load->source.memory_bytes;
  if (unregister(*load) && outcome && charge(*outcome) <= budget_) {
    insert({load->key, *outcome, reactor_.now(), !load->waiters.empty()});
    evict();
  }
  for (io::Promise<Outcome>& waiter : load->waiters) waiter.complete(outcome);
  // Behind a hanging store, each of the waiting loads would otherwise add a time-out for those after it.
  if (!outcome && outcome.error().kind == io::ObjectError::Kind::unavailable) {
    const io::ObjectError error{.text = "an earlier read failed: " + outcome.error().text};
    for (const std::shared_ptr<Load>& waiting : std::exchange(waiting_, {})) {
      unregister(*waiting);
      for (io::Promise<Outcome>& waiter : waiting->waiters) waiter.complete(std::unexpected(error));
    }
  }
  start_waiting_loads();
}

// False if the load was forgotten.
bool ObjectCache::unregister(const Load& load) {
  const auto found = loads_.find(load.key);
  if (found == loads_.end() || found->second.get() != &load) return false;
  loads_.erase(found);
  return true;
}

void ObjectCache::insert(Entry entry) {
  Entries& entries = entry.was_read ? read_ : unread_;
  entries.bytes += charge(entry.part);
  const auto inserted = entries.order.insert(entries.order.end(), std::move(entry));
  entries_[inserted->key] = inserted;
  if (!std::exchange(is_expiring_, true)) tasks_.spawn(expire());
}

void ObjectCache::erase(std::list<Entry>::iterator entry) {
  Entries& entries = entry->was_read ? read_ : unread_;
  entries.bytes -= charge(entry->part);
  entries_.erase(entry->key);
  entries.order.erase(entry);
}

void ObjectCache::evict() {
  for (Entries* entries : {&read_, &unread_})
    while (!entries->order.empty() && cached_bytes() + loading_bytes_ > budget_) erase(entries->order.begin());
}

io::Task<void> ObjectCache::expire() {
  const auto drop_older = [this](Entries& entries, Duration age) {
    while (!entries.order.empty() && reactor_.now() - entries.order.front().used >= age) erase(entries.order.begin());
  };
  while (!entries_.empty()) {
    co_await reactor_.sleep_until(reactor_.now() + expiry_interval);
    drop_older(read_, retention_);
    drop_older(unread_, std::min(retention_, unread_retention));
  }
  is_expiring_ = false;
}

}  // namespace highwater::engine
