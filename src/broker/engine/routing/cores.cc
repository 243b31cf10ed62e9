#include "broker/engine/routing/cores.h"

namespace highwater::engine {

namespace {

// With fewer cores, the partitions would lose too large a share of them.
constexpr std::size_t reserves_first_from = 8;

}  // namespace

std::size_t detail::CallSlots::put(std::unique_ptr<Entry> entry) {
  if (free_.empty()) {
    entries_.push_back(std::move(entry));
    return entries_.size() - 1;
  }
  const std::size_t slot = free_.back();
  free_.pop_back();
  entries_[slot] = std::move(entry);
  return slot;
}

std::unique_ptr<detail::CallSlots::Entry> detail::CallSlots::take(std::size_t slot) {
  HW_CHECK(slot < entries_.size() && entries_[slot] != nullptr);
  free_.push_back(slot);
  return std::move(entries_[slot]);
}

Cores::Cores(std::vector<io::Reactor*> reactors) : first_owner_(reactors.size() >= reserves_first_from ? 1 : 0) {
  HW_CHECK(!reactors.empty());
  for (io::Reactor* reactor : reactors)
    cores_.push_back({reactor, std::make_unique<detail::CallSlots>(), std::make_unique<std::atomic<std::uint64_t>>(0)});
}

void Cores::post(CoreIndex core, std::move_only_function<void()> work, Wake wake) {
  cores_[core].messages->fetch_add(1, std::memory_order_relaxed);
  if (wake == Wake::no) return reactor(core).post_without_wake(std::move(work));
  reactor(core).post(std::move(work));
}

std::size_t Cores::spread(const TopicPartition& partition, std::size_t ways) {
  // Neighbouring partitions of one topic land on different cores, and topics do not all begin on core 0.
  std::uint64_t mixed = UuidHash{}(partition.topic_id);
  mixed ^= mixed >> 32;
  return (mixed + static_cast<std::uint32_t>(partition.index)) % ways;
}

}  // namespace highwater::engine
