#include "broker/engine/replication/replica_manager/append_calls.h"

#include <algorithm>
#include <utility>

namespace highwater::engine {

namespace {

std::size_t slot_of(std::uint64_t number) { return number & (append_calls_max - 1); }

}  // namespace

AppendCall::~AppendCall() {
  if (registry_ != nullptr) registry_->remove(*this);
}

void AppendCall::on_deadline() { registry_->listener_.on_append_expired(*this); }

AppendCalls::~AppendCalls() {
  for (const Slot& slot : slots_) {
    if (slot.call == nullptr) continue;
    slot.call->registry_ = nullptr;
    slot.call->withdraw();
    slot.call->waiter().on_given_up();
  }
}

void AppendCalls::add(AppendCall& call) {
  std::size_t index = first_free_;
  if (index == none) {
    index = slots_.size();
    slots_.emplace_back();
  } else {
    first_free_ = slots_[index].next_free;
    if (first_free_ == none) last_free_ = none;
  }
  Slot& slot = slots_[index];
  slot.call = &call;
  ++size_;
  call.number_ = (slot.taken++ << ticket_slot_bits | index) & (~std::uint64_t{0} >> ticket_part_bits);
  call.registry_ = this;
}

AppendCall* AppendCalls::find(replica::TicketId ticket) const {
  const std::uint64_t number = ticket >> ticket_part_bits;
  const std::size_t index = slot_of(number);
  if (index >= slots_.size()) return nullptr;
  AppendCall* call = slots_[index].call;
  return call != nullptr && call->number_ == number ? call : nullptr;
}

bool AppendCalls::has_open_part(const TopicPartition& partition) const {
  const auto is_open = [&](const AppendCall::Part& part) { return part.open && part.id == partition; };
  return std::ranges::any_of(
      slots_, [&](const Slot& slot) { return slot.call != nullptr && std::ranges::any_of(slot.call->parts, is_open); });
}

void AppendCalls::remove(AppendCall& call) {
  const std::size_t index = slot_of(call.number_);
  Slot& slot = slots_[index];
  slot.call = nullptr;
  --size_;
  slot.next_free = none;
  (last_free_ == none ? first_free_ : slots_[last_free_].next_free) = index;
  last_free_ = index;
  call.registry_ = nullptr;
  call.withdraw();
}

}  // namespace highwater::engine
