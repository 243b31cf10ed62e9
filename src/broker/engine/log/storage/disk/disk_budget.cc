#include "broker/engine/log/storage/disk/disk_budget.h"

#include "broker/machines/tiering/metadata_records.h"
#include "common/protocol/api/internal_topics.h"

namespace highwater::engine {

void DiskBudget::set_floors(const replica::SpaceFloors& floors) {
  producers_.store(floors.producers, relaxed);
  followers_.store(floors.followers, relaxed);
  rewrites_.store(floors.rewrites, relaxed);
  coordinators_.store(floors.coordinators, relaxed);
}

void DiskBudget::begin_growth(std::int64_t bytes) {
  is_growing_.store(true, relaxed);
  // The floors first, so that no writer is refused in between.
  for (std::atomic<std::int64_t>* value : {&producers_, &followers_, &rewrites_, &free_})
    value->fetch_sub(bytes, relaxed);
  for (DiskBudget* other = next_on_disk_; other != this; other = other->next_on_disk_)
    other->free_.fetch_sub(bytes, relaxed);
}

void DiskBudget::charge(std::size_t bytes) {
  for (DiskBudget* one = next_on_disk_;; one = one->next_on_disk_) {
    if (one->is_near_full()) one->free_.fetch_sub(static_cast<std::int64_t>(bytes), relaxed);
    if (one == this) return;
  }
}

std::int64_t DiskBudget::usable_bytes(std::int64_t measured) const {
  if (refuses_producers()) return 0;
  if (is_growing_.load(relaxed)) measured = std::min(measured, free_bytes());  // it may lack a part of the growth
  return std::max<std::int64_t>(measured - std::max<std::int64_t>(producers_.load(relaxed), 0), 0);
}

std::size_t DiskBudget::join_eviction() {
  const std::scoped_lock lock(eviction_mutex_);
  return eviction_.join();
}

void DiskBudget::offer_for_eviction(std::size_t member, std::vector<replica::EvictionOrder::Segment> segments,
                                    Instant now) {
  const std::scoped_lock lock(eviction_mutex_);
  eviction_.offer(member, std::move(segments), now);
}

std::size_t DiskBudget::share_of_eviction(std::size_t member, Instant now) {
  const std::scoped_lock lock(eviction_mutex_);
  return eviction_.share_of(member, shortage(), now);
}

bool DiskBudget::refuses_from_reserve(Write write, std::string_view topic) const {
  // Local segments are removed only when their uploads are recorded there.
  if (topic == tiering::metadata_topic) return false;
  if (write == Write::marker || api::is_internal_topic(topic)) return free_bytes() <= coordinators_.load(relaxed);
  return write == Write::produced || free_bytes() <= followers_.load(relaxed);
}

io::Task<void> wait_before_deleting(io::Reactor& reactor, const DiskActivity& disk, Duration delay) {
  constexpr Duration check_interval = Duration::from_seconds(1);
  const Instant due = reactor.now() + delay;
  while (disk.budget != nullptr && reactor.now() + check_interval < due) {
    if (is_reclaiming(disk)) co_return;
    co_await reactor.sleep_until(reactor.now() + check_interval);
  }
  co_await reactor.sleep_until(due);
}

}  // namespace highwater::engine
